data "aws_caller_identity" "this" {}
data "aws_partition" "this" {}

locals {
  account_id  = data.aws_caller_identity.this.account_id
  partition   = data.aws_partition.this.partition
  cluster_arn = one(flatten([aws_ecs_cluster.this[*].arn, var.jobs.cluster_arn]))

  jobs = toset(["check", "rotate"])
  commands = {
    # CloudWatch Logs turns the output into metrics.
    check = ["lockstep", "check", "--role-name", "${var.name}-check", "--format", "emf"]
    # ECS has no time limit, and a run that hangs would keep its leases forever.
    rotate = ["timeout", "--foreground", "--kill-after=10m", "6h", "lockstep", "rotate", "start", "--all", "--due", "--yes"]
  }

  environment = merge(
    var.jobs.environment,
    { LOCKSTEP_SETTINGS = var.jobs.settings, LOCKSTEP_CA_CERTIFICATE = var.jobs.ca_certificate },
    var.jobs.client_tls == null ? {} : { LOCKSTEP_CLIENT_CERTIFICATE = var.jobs.client_tls.certificate },
  )
  # The secret with the key for mutual TLS, or none. ECS reads it, so Terraform never sees the key.
  key_secret_arns = var.jobs.client_tls[*].key_secret_arn

  # Checks that run at the same moment would each cost a refused login, so every slot has minutes of its own.
  interval      = var.jobs.check_interval_minutes
  check_minutes = range([0, 12, 24, 6, 18][var.jobs.slot - 1] % local.interval, 60, local.interval)
  rotate_minute = [3, 15, 27, 39, 51][var.jobs.slot - 1]

  schedules = {
    check  = "cron(${join(",", local.check_minutes)} * * * ? *)"
    rotate = "cron(${local.rotate_minute} ${coalesce(var.jobs.rotate_hour, 0)} * * ? *)"
  }
}

resource "aws_ecs_cluster" "this" {
  count = var.create_cluster ? 1 : 0

  name = var.name
  tags = var.tags
}

# These logs are the record of past rotations, so they outlast the module.
resource "aws_cloudwatch_log_group" "this" {
  name              = var.name
  retention_in_days = var.jobs.log_retention_days
  kms_key_id        = var.jobs.log_kms_key_arn
  skip_destroy      = true
  tags              = var.tags
}

resource "aws_ecs_task_definition" "job" {
  for_each = local.jobs

  family                   = "${var.name}-${each.key}"
  requires_compatibilities = ["FARGATE"]
  network_mode             = "awsvpc"
  cpu                      = var.jobs.cpu
  memory                   = var.jobs.memory
  task_role_arn            = var.task_role_arns[each.key]
  execution_role_arn       = aws_iam_role.execution.arn
  tags                     = var.tags

  container_definitions = jsonencode([{
    name        = "lockstep"
    image       = var.jobs.image
    essential   = true
    command     = local.commands[each.key]
    environment = [for name, value in local.environment : { name = name, value = value }]
    secrets     = [for arn in local.key_secret_arns : { name = "LOCKSTEP_CLIENT_KEY", valueFrom = arn }]
    # After SIGTERM, lockstep undoes or finishes its stage. Fargate allows no more time than this.
    stopTimeout            = 120
    readonlyRootFilesystem = true
    mountPoints            = [{ sourceVolume = "scratch", containerPath = "/scratch" }]
    logConfiguration = {
      logDriver = "awslogs"
      options = {
        awslogs-group         = aws_cloudwatch_log_group.this.name
        awslogs-region        = var.region
        awslogs-stream-prefix = each.key
      }
    }
  }])

  volume {
    name = "scratch"
  }
}

resource "aws_scheduler_schedule" "job" {
  for_each = local.jobs

  name                = "${var.name}-${each.key}"
  schedule_expression = local.schedules[each.key]
  state               = each.key == "rotate" && var.jobs.rotate_hour == null ? "DISABLED" : "ENABLED"

  flexible_time_window {
    mode = "OFF"
  }

  target {
    arn      = local.cluster_arn
    role_arn = aws_iam_role.scheduler.arn

    # A later start would fall into another Region's slot.
    retry_policy {
      maximum_event_age_in_seconds = 120
      maximum_retry_attempts       = 3
    }

    ecs_parameters {
      task_definition_arn = aws_ecs_task_definition.job[each.key].arn
      launch_type         = "FARGATE"

      network_configuration {
        subnets         = var.jobs.subnet_ids
        security_groups = var.jobs.security_group_ids
      }
    }
  }
}
