# One Region, for the Helm chart on EKS, with IAM Identity Center. docs/production-eks.md has the steps.

locals {
  # These are the same in every copy. Regions may share an account.
  accounts = {
    us-east-1  = "111122223333"
    eu-west-1  = "444455556666"
    eu-north-1 = "777788889999"
  }
  # The permission sets of the people who rotate and fail over, and of those who may only check.
  permission_sets = { operator = "HsmOperator", checker = "HsmChecker" }
  # A role in each account that you can assume without Identity Center, which depends on one Region.
  emergency_role = "BreakGlass"
  # The subnets of the pods and of your hosts, in all Regions.
  hsm_client_cidrs = ["10.0.8.0/24", "10.1.8.0/24"]
  secret_names     = ["lockstep/payments", "hsm-admin/payments", "hsm/payments"]
  emails           = ["hsm-team@example.com"]

  # These differ.
  region      = "us-east-1"
  cluster_ids = ["cluster-aaaaaaaaaaa"]
  # The clusters that have never had an HSM.
  cold_cluster_ids = []
  # Null in a Region without EKS, which then runs no jobs.
  eks_cluster = "apps"
  # Of the Regions that share an account, only one creates its roles. Apply that one first.
  create_account_roles = true
}

locals {
  account_id  = local.accounts[local.region]
  account_ids = distinct(values(local.accounts))

  # The roles of a permission set end in 16 random characters. A * there would also match HsmOperator_ReadOnly.
  people = {
    for kind, name in local.permission_sets : kind => [
      for id in local.account_ids : "arn:aws:iam::${id}:role/aws-reserved/sso.amazonaws.com/*AWSReservedSSO_${name}_????????????????"
    ]
  }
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
  allowed_account_ids = [local.account_id]
}

module "lockstep" {
  source = "../.."

  secret_names     = local.secret_names
  cluster_ids      = local.cluster_ids
  cold_cluster_ids = local.cold_cluster_ids
  hsm_client_cidrs = local.hsm_client_cidrs
  emails           = local.emails
  pager_url        = var.pager_url
  eks              = local.eks_cluster == null ? null : { cluster_name = local.eks_cluster }

  create_account_roles = local.create_account_roles
  deployments          = [for region, id in local.accounts : { account_id = id, region = region }]
  operator_role_arns   = concat(local.people.operator, [for id in local.account_ids : "arn:aws:iam::${id}:role/${local.emergency_role}"])
  checker_role_arns    = local.people.checker

  # The Kubernetes recipes of docs/applications.md need this policy, and the access entries below.
  hook_policies = local.eks_cluster == null ? {} : {
    eks = jsonencode({
      Version = "2012-10-17"
      Statement = [{
        Effect   = "Allow"
        Action   = "eks:DescribeCluster"
        Resource = "arn:aws:eks:${local.region}:${local.account_id}:cluster/${local.eks_cluster}"
      }]
    })
  }
}

resource "aws_eks_access_entry" "hooks" {
  for_each = toset(local.eks_cluster == null ? [] : ["rotate", "recovery"])

  # The provider requires a name even if there is no entry.
  cluster_name      = coalesce(local.eks_cluster, "none")
  principal_arn     = module.lockstep.account_role_arns[each.key]
  kubernetes_groups = ["lockstep"]
}

output "repository_url" {
  description = "Give this to push-image.sh."
  value       = module.lockstep.repository_url
}

output "operator_policy" {
  description = "Give this to the people who rotate and fail over."
  value       = module.lockstep.caller_policies.operator
}

output "checker_policy" {
  description = "Give this to the people who may only check."
  value       = module.lockstep.caller_policies.checker
}
