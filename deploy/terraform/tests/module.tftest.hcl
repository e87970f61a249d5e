# These need no AWS account. Run them with "tofu test" or "terraform test".

mock_provider "aws" {
  mock_data "aws_caller_identity" {
    defaults = { account_id = "111122223333" }
  }
  mock_data "aws_partition" {
    defaults = { partition = "aws" }
  }
  mock_data "aws_cloudwatch_log_groups" {
    defaults = { log_group_names = ["/aws/cloudhsm/cluster-aaaaaaaaaaa"] }
  }
  mock_resource "aws_iam_role" {
    defaults = { arn = "arn:aws:iam::111122223333:role/mock" }
  }
  mock_resource "aws_iam_policy" {
    defaults = { arn = "arn:aws:iam::111122223333:policy/mock" }
  }
  mock_resource "aws_sns_topic" {
    defaults = { arn = "arn:aws:sns:us-east-1:111122223333:mock", region = "us-east-1" }
  }
  mock_resource "aws_ecs_cluster" {
    defaults = { arn = "arn:aws:ecs:us-east-1:111122223333:cluster/mock" }
  }
  mock_resource "aws_ecs_task_definition" {
    defaults = { arn = "arn:aws:ecs:us-east-1:111122223333:task-definition/mock:1" }
  }
}

run "pod_identity_in_several_accounts" {
  command = plan

  variables {
    name                     = "hsm"
    iam_path                 = "/keys/"
    permissions_boundary_arn = "arn:aws:iam::111122223333:policy/boundary"
    eks                      = { cluster_name = "apps" }
    allow_cold_start         = true
    pager_url                = "https://pager.example.com"
    hook_policies            = { mine = "{\"Version\": \"2012-10-17\", \"Statement\": []}" }
    deployments = [
      { account_id = "111122223333", region = "us-east-1" },
      { account_id = "444455556666", region = "eu-west-1" },
    ]
  }

  assert {
    condition     = aws_eks_pod_identity_association.job["rotate"].service_account == "lockstep-rotate"
    error_message = "The association must name the chart's service account."
  }

  assert {
    condition     = !strcontains(aws_iam_role.job["rotate"].assume_role_policy, "lockstep-check")
    error_message = "The check's pod must not get the rotation's role."
  }

  assert {
    condition     = strcontains(aws_iam_role.account["rotate"].assume_role_policy, "\"arn:aws:iam::444455556666:role/keys/hsm-rotate-eu-west-1\"")
    error_message = "The account's role must trust the other account's job, with the name and the path."
  }

  assert {
    condition     = strcontains(aws_iam_policy.job["check"].policy, "\"arn:aws:iam::444455556666:role/keys/hsm-check\"")
    error_message = "The check must be able to assume the other account's role."
  }

  assert {
    condition     = alltrue([for role in concat(values(aws_iam_role.job), values(aws_iam_role.account)) : role.permissions_boundary != null])
    error_message = "Every role must have the boundary."
  }

  assert {
    condition     = [for one in aws_iam_role_policy_attachment.account_hook : one.role] == ["hsm-recovery", "hsm-rotate"]
    error_message = "Hooks act as the account's role, also in a failover, so both roles need their policies."
  }
}

run "a_cold_cluster_has_no_alarm" {
  command = plan

  variables {
    cluster_ids      = ["cluster-aaaaaaaaaaa"]
    cold_cluster_ids = ["cluster-ccccccccccc"]
    hsm_client_cidrs = ["10.0.8.0/27", "10.1.8.0/27"]
  }

  assert {
    condition     = one(aws_cloudwatch_metric_alarm.login_refused).alarm_name == "lockstep-login-refused-cluster-aaaaaaaaaaa" && length(aws_vpc_security_group_ingress_rule.hsm) == 2
    error_message = "Both clusters must let the clients in, and only the first can have an alarm."
  }

  assert {
    condition     = jsondecode(output.pager_filter_policy)["$or"][0].AlarmName[0].anything-but.prefix == "lockstep-warning-"
    error_message = "The pager must get every alarm but the warnings."
  }
}

run "an_encrypted_topic_needs_its_key" {
  command = plan

  variables {
    topic_kms_key_arn = "arn:aws:kms:us-east-1:111122223333:key/topic"
  }

  assert {
    condition     = [for job in ["check", "rotate"] : strcontains(aws_iam_policy.job[job].policy, "sns.*.amazonaws.com")] == [false, true]
    error_message = "Only rotations notify, so only they may use a key through SNS."
  }
}

run "schedules_and_alarms_follow_the_interval" {
  command = plan

  module {
    source = "./modules/ecs-jobs"
  }

  variables {
    name                     = "lockstep"
    region                   = "us-east-1"
    create_cluster           = true
    task_role_arns           = { check = "arn:aws:iam::111122223333:role/check", rotate = "arn:aws:iam::111122223333:role/rotate" }
    topic_arn                = "arn:aws:sns:us-east-1:111122223333:lockstep"
    iam_path                 = "/"
    permissions_boundary_arn = null
    tags                     = {}
    jobs = {
      slot                   = 3
      check_interval_minutes = 10
      rotate_hour            = null
      image                  = "example.com/lockstep:1"
      settings               = "families:"
      ca_certificate         = "none"
      subnet_ids             = ["subnet-0aaa"]
      security_group_ids     = ["sg-0aaa"]
      client_tls             = null
      cluster_arn            = []
      cpu                    = 1024
      memory                 = 4096
      environment            = {}
      log_retention_days     = 400
      log_kms_key_arn        = null
    }
  }

  assert {
    condition     = [for schedule in aws_scheduler_schedule.job : schedule.schedule_expression if schedule.state == "ENABLED"] == ["cron(4,14,24,34,44,54 * * * ? *)"]
    error_message = "Without rotate_hour, only the check must be scheduled, in its slot's minutes."
  }

  assert {
    condition = {
      for name, alarm in aws_cloudwatch_metric_alarm.check : name => one(alarm.metric_query).period * alarm.evaluation_periods / 60
    } == { warning-check-missing = 30, warning-not-ready = 20, warning-failed-over = 20, not-working = 20, stopped = 40, warning-keys = 20 }
    error_message = "The minutes that each alarm looks at must follow from the interval."
  }
}

run "the_wrong_account_is_refused" {
  command = plan

  variables {
    deployments = [{ account_id = "444455556666", region = "us-east-1" }]
  }

  expect_failures = [aws_iam_policy.job]
}

run "values_that_would_open_too_much_are_refused" {
  command = plan

  variables {
    deployments        = [{ account_id = "111122223333", region = "us-east-1" }]
    secret_names       = ["prod/admin"]
    hsm_client_cidrs   = ["10.0.0.0/8"]
    operator_role_arns = ["arn:aws:iam::111122223333:role/AWSReservedSSO_Hsm_*"]
  }

  expect_failures = [var.secret_names, var.hsm_client_cidrs, var.operator_role_arns]
}

run "values_that_would_silently_do_nothing_are_refused" {
  command = plan

  variables {
    topic_kms_key_arn = "alias/aws/sns"
    secret_policies   = { "hsm/typo" = "{\"Statement\": []}" }
    checker_role_arns = ["arn:aws:iam::111122223333:role/WithoutDeployments"]
  }

  expect_failures = [var.topic_kms_key_arn, var.secret_policies, var.checker_role_arns]
}
