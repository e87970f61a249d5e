# One Region, with the jobs on ECS. docs/production-ecs.md has the steps.

locals {
  # These are the same in every copy. Each Region may have an account of its own.
  accounts = {
    us-east-1 = "111122223333"
    eu-west-1 = "111122223333"
  }
  # The roles of the people who rotate and fail over, and of those who may only check. Include a role
  # for emergencies, whose sign-in depends on no single Region.
  operator_role_arns = ["arn:aws:iam::111122223333:role/HsmOperator", "arn:aws:iam::111122223333:role/BreakGlass"]
  checker_role_arns  = []
  # The subnets of the jobs and of your hosts, in all Regions.
  hsm_client_cidrs = ["10.0.8.0/27", "10.1.8.0/27"]
  secret_names     = ["lockstep/payments", "hsm-admin/payments", "hsm/payments/app_crypto"]
  emails           = ["hsm-team@example.com"]

  # These differ.
  region      = "us-east-1"
  cluster_ids = ["cluster-aaaaaaaaaaa"]
  # The clusters that have never had an HSM.
  cold_cluster_ids = []
  # Of the Regions that share an account, only one creates its roles. Apply that one first.
  create_account_roles = true
  # Give each Region another number from 1 to 5.
  slot   = 1
  vpc_id = "vpc-0aaa"
  # Private subnets that reach every Region's HSMs, and AWS's APIs.
  subnet_ids = ["subnet-0aaa", "subnet-0bbb"]

  # The line that push-image.sh prints for this Region. Until you set it, there are no jobs.
  image = null
  # If your clusters enforce mutual TLS: { certificate = file("client.crt"), key_secret_arn = "ARN" }
  client_tls = null
  # The hour, in UTC, of the daily job that rotates what is due. Set it once you have watched a first one.
  rotate_hour = null
}

variable "pager_url" {
  description = "Your pager's HTTPS endpoint for SNS."
  type        = string
  default     = null
  sensitive   = true
}

terraform {
  required_version = ">= 1.9"

  required_providers {
    aws = {
      source  = "hashicorp/aws"
      version = "~> 6.0"
    }
  }

  # Add a backend in this Region, so that you can apply while any other is lost.
}

provider "aws" {
  region              = local.region
  allowed_account_ids = [local.accounts[local.region]]
}

module "lockstep" {
  source = "../.."

  secret_names     = local.secret_names
  cluster_ids      = local.cluster_ids
  cold_cluster_ids = local.cold_cluster_ids
  hsm_client_cidrs = local.hsm_client_cidrs
  emails           = local.emails
  pager_url        = var.pager_url

  create_account_roles = local.create_account_roles
  deployments          = [for region, id in local.accounts : { account_id = id, region = region }]
  operator_role_arns   = local.operator_role_arns
  checker_role_arns    = local.checker_role_arns

  ecs = local.image == null ? null : {
    image              = local.image
    settings           = file("${path.module}/../../../lockstep.yaml")
    ca_certificate     = file("${path.module}/../../../customerCA.crt")
    client_tls         = local.client_tls
    subnet_ids         = local.subnet_ids
    security_group_ids = [aws_security_group.jobs.id]
    slot               = local.slot
    rotate_hour        = local.rotate_hour
  }

  # This is for the ECS recipe of docs/applications.md.
  hook_policies = {
    signer = jsonencode({
      Version = "2012-10-17"
      Statement = [
        {
          Effect   = "Allow"
          Action   = ["ecs:DescribeServices", "ecs:ListTagsForResource", "ecs:TagResource", "ecs:UntagResource", "ecs:UpdateService"]
          Resource = "arn:aws:ecs:${local.region}:${local.accounts[local.region]}:service/apps/signer"
        },
        { Effect = "Allow", Action = ["ecs:DescribeTasks", "ecs:ListTasks"], Resource = "*" },
      ]
    })
  }
}

resource "aws_security_group" "jobs" {
  name        = "lockstep"
  description = "The jobs of lockstep"
  vpc_id      = local.vpc_id
}

resource "aws_vpc_security_group_egress_rule" "jobs" {
  for_each = { https = 443, hsms = 2223 }

  security_group_id = aws_security_group.jobs.id
  description       = each.key
  cidr_ipv4         = "0.0.0.0/0"
  ip_protocol       = "tcp"
  from_port         = each.value
  to_port           = each.value
}

output "repository_url" {
  description = "Give this to push-image.sh."
  value       = module.lockstep.repository_url
}

output "run_task" {
  description = "Give this to \"aws ecs run-task --cli-input-json\"."
  value       = module.lockstep.run_task
}

output "operator_policy" {
  description = "Give this to the people who rotate and fail over."
  value       = module.lockstep.caller_policies.operator
}

output "checker_policy" {
  description = "Give this to the people who may only check."
  value       = module.lockstep.caller_policies.checker
}
