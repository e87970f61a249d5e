# One Region, for jobs on hosts of your own. docs/production-systemd.md has the steps.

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
  # The instance roles and the subnets of those hosts, in all Regions.
  host_role_arns   = ["arn:aws:iam::111122223333:role/HsmHost"]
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
  host_role_arns       = local.host_role_arns

  create_repository = false
  # If your hooks call AWS: their policies in JSON, each under a name.
  hook_policies = {}
}

output "host_policy" {
  description = "Give this to the hosts' instance roles."
  value       = module.lockstep.caller_policies.host
}

output "operator_policy" {
  description = "Give this to the people who rotate and fail over."
  value       = module.lockstep.caller_policies.operator
}

output "checker_policy" {
  description = "Give this to the people who may only check."
  value       = module.lockstep.caller_policies.checker
}
