# One Region, for the Helm chart on EKS, with IAM Identity Center. Copy this folder for each Region, and
# edit the locals. Move the lockstep.yaml beside this file over deploy/lockstep.yaml, and edit that.

locals {
  # These are the same in every copy. Regions may share an account.
  accounts = {
    us-east-1  = "111122223333"
    eu-west-1  = "444455556666"
    eu-north-1 = "777788889999"
  }
  permission_set = "HsmOperator"
  # A role in each account that you can assume without Identity Center, which depends on one Region.
  emergency_role = "BreakGlass"
  # The subnets of the pods and of your hosts, in all Regions.
  hsm_client_cidrs = ["10.0.8.0/24", "10.1.8.0/24"]

  # These differ.
  region      = "us-east-1"
  cluster_ids = ["cluster-aaaaaaaaaaa"]
  # Null in a Region without EKS, which then runs no jobs.
  eks_cluster = "apps"
  # Whether this Region has no HSMs, so that a failover must create them.
  is_cold = false
  # Of the Regions that share an account, only one creates its roles. Apply that one first.
  create_account_roles = true

  account_id  = local.accounts[local.region]
  account_ids = distinct(values(local.accounts))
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

  secret_names     = ["lockstep/payments", "hsm-admin/payments", "hsm/payments"]
  cluster_ids      = local.cluster_ids
  hsm_client_cidrs = local.hsm_client_cidrs
  emails           = ["oncall@example.com"]
  eks              = local.eks_cluster == null ? null : { cluster_name = local.eks_cluster }
  allow_cold_start = local.is_cold

  create_account_roles = local.create_account_roles
  deployments          = [for region, id in local.accounts : { account_id = id, region = region }]
  # The roles of a permission set end in 16 random characters. A * there would also match HsmOperator_ReadOnly.
  operator_role_arns = flatten([
    for id in local.account_ids : [
      "arn:aws:iam::${id}:role/aws-reserved/sso.amazonaws.com/*AWSReservedSSO_${local.permission_set}_????????????????",
      "arn:aws:iam::${id}:role/${local.emergency_role}",
    ]
  ])

  # The Kubernetes recipes of docs/applications.md need this policy, and the access entry below.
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
  count = local.eks_cluster == null ? 0 : 1

  # The provider requires a name even if the count is 0.
  cluster_name      = coalesce(local.eks_cluster, "none")
  principal_arn     = module.lockstep.account_role_arns.rotate
  kubernetes_groups = ["lockstep"]
}

output "repository_url" {
  description = "Give this to push-image.sh."
  value       = module.lockstep.repository_url
}

output "role_arn" {
  description = "Put this into lockstep.yaml as role-arn."
  value       = module.lockstep.account_role_arns.rotate
}

output "operator_policy" {
  description = "All that the permission set and the emergency role need for lockstep."
  value = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect   = "Allow"
      Action   = ["sts:AssumeRole", "sts:TagSession"]
      Resource = [for id in local.account_ids : "arn:aws:iam::${id}:role/lockstep-rotate"]
    }]
  })
}
