# These are two roles, because a person who may run only the check can pass the execution role to a
# task. If that role could start the rotation's task, this person would become the HSMs' admin.

locals {
  trust = {
    for service in ["ecs-tasks", "scheduler"] : service => jsonencode({
      Version = "2012-10-17"
      Statement = [{
        Effect    = "Allow"
        Action    = "sts:AssumeRole"
        Principal = { Service = "${service}.amazonaws.com" }
        Condition = { StringEquals = { "aws:SourceAccount" = local.account_id } }
      }]
    })
  }

  # The image's repository if that is in ECR, and otherwise the module's own.
  repository = try(
    regex("^(?P<account>\\d{12})\\.dkr\\.ecr(?:-fips)?\\.(?P<region>[^.]+)\\.[^/]+/(?P<name>[^:@]+)", var.jobs.image),
    { account = local.account_id, region = var.region, name = var.name },
  )

  read_client_key = flatten([
    for arn in local.key_secret_arns : [
      { Effect = "Allow", Action = "secretsmanager:GetSecretValue", Resource = arn },
      {
        Effect    = "Allow"
        Action    = "kms:Decrypt"
        Resource  = "*"
        Condition = { StringEquals = { "kms:EncryptionContext:SecretARN" = arn } }
      },
    ]
  ])
}

# ECS pulls the image, reads the key and writes the logs with this role. The containers don't get it.
resource "aws_iam_role" "execution" {
  name                 = "${var.name}-execution-${var.region}"
  path                 = var.iam_path
  assume_role_policy   = local.trust["ecs-tasks"]
  permissions_boundary = var.permissions_boundary_arn
  tags                 = var.tags
}

resource "aws_iam_role_policy" "execution" {
  name = "execution"
  role = aws_iam_role.execution.name
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = concat(local.read_client_key, [
      { Effect = "Allow", Action = "ecr:GetAuthorizationToken", Resource = "*" },
      {
        Effect   = "Allow"
        Action   = ["ecr:BatchCheckLayerAvailability", "ecr:BatchGetImage", "ecr:GetDownloadUrlForLayer"]
        Resource = "arn:${local.partition}:ecr:${local.repository.region}:${local.repository.account}:repository/${local.repository.name}"
      },
      {
        Effect   = "Allow"
        Action   = ["logs:CreateLogStream", "logs:PutLogEvents"]
        Resource = "${aws_cloudwatch_log_group.this.arn}:*"
      },
    ])
  })
}

resource "aws_iam_role" "scheduler" {
  name                 = "${var.name}-scheduler-${var.region}"
  path                 = var.iam_path
  assume_role_policy   = local.trust["scheduler"]
  permissions_boundary = var.permissions_boundary_arn
  tags                 = var.tags
}

resource "aws_iam_role_policy" "scheduler" {
  name = "scheduler"
  role = aws_iam_role.scheduler.name
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [
      {
        Effect    = "Allow"
        Action    = "ecs:RunTask"
        Resource  = [for task in aws_ecs_task_definition.job : task.arn]
        Condition = { ArnEquals = { "ecs:cluster" = local.cluster_arn } }
      },
      {
        Effect    = "Allow"
        Action    = "iam:PassRole"
        Resource  = concat(values(var.task_role_arns), [aws_iam_role.execution.arn])
        Condition = { StringEquals = { "iam:PassedToService" = "ecs-tasks.amazonaws.com" } }
      },
    ]
  })
}
