locals {
  job_roles     = local.create.ecs_jobs || local.create.eks_jobs ? local.jobs : []
  account_roles = toset(["check", "rotate", "recovery"])
}

module "policies" {
  source = "./modules/policies"

  name               = var.name
  partition          = local.partition
  account_id         = local.account_id
  region             = local.region
  iam_path           = var.iam_path
  other_secret_arns  = var.other_secret_arns
  encrypts_topic     = var.topic_kms_key_arn != null
  deployments        = var.deployments
  operator_role_arns = var.operator_role_arns
  checker_role_arns  = var.checker_role_arns
  host_role_arns     = var.host_role_arns
  allow_cold_start   = var.allow_cold_start
  eks                = var.eks
}

resource "aws_iam_policy" "job" {
  for_each = local.jobs

  name   = "${var.name}-${each.key}-${local.region}"
  path   = var.iam_path
  policy = module.policies.job_policies[each.key]
  tags   = var.tags

  lifecycle {
    precondition {
      condition     = length(var.deployments) == 0 || contains(var.deployments, { account_id = local.account_id, region = local.region })
      error_message = "The provider is signed in to ${local.account_id} in ${local.region}, which deployments doesn't list."
    }
  }
}

# This is what the runbook needs beyond the policy for rotations. No job gets it.
resource "aws_iam_policy" "recovery" {
  name   = "${var.name}-recovery-${local.region}"
  path   = var.iam_path
  policy = module.policies.recovery_policy
  tags   = var.tags
}

resource "aws_iam_policy" "hook" {
  for_each = local.create.hook_policies

  name   = "${var.name}-hook-${each.key}-${local.region}"
  path   = var.iam_path
  policy = var.hook_policies[each.key]
  tags   = var.tags
}

# The roles with which this Region's jobs start.

resource "aws_iam_role" "job" {
  for_each = local.job_roles

  name                 = "${var.name}-${each.key}-${local.region}"
  path                 = var.iam_path
  assume_role_policy   = module.policies.job_trust[each.key]
  permissions_boundary = var.permissions_boundary_arn
  tags                 = var.tags
}

resource "aws_iam_role_policy_attachment" "job" {
  for_each = local.job_roles

  role       = aws_iam_role.job[each.key].name
  policy_arn = aws_iam_policy.job[each.key].arn
}

resource "aws_iam_role_policy_attachment" "job_hook" {
  for_each = length(local.job_roles) > 0 ? local.create.hook_policies : []

  role       = aws_iam_role.job["rotate"].name
  policy_arn = aws_iam_policy.hook[each.key].arn
}

# The roles through which all jobs and people use this account.

resource "aws_iam_role" "account" {
  for_each = local.create.account_roles ? local.account_roles : []

  name                 = "${var.name}-${each.key}"
  path                 = var.iam_path
  assume_role_policy   = module.policies.account_trust[each.key]
  permissions_boundary = var.permissions_boundary_arn
  tags                 = var.tags
}

resource "aws_iam_role_policy_attachment" "account" {
  for_each = local.create.account_roles ? { check = "check", rotate = "rotate", recovery = "rotate" } : {}

  role       = aws_iam_role.account[each.key].name
  policy_arn = aws_iam_policy.job[each.value].arn
}

# Each Region attaches the following policies, also if another Region has created the account's roles.

resource "aws_iam_role_policy_attachment" "account_hook" {
  for_each = {
    for pair in setproduct(["rotate", "recovery"], local.create.hook_policies) :
    join(" ", pair) => { role = pair[0], hook = pair[1] } if local.create.attachments
  }

  role       = "${var.name}-${each.value.role}"
  policy_arn = aws_iam_policy.hook[each.value.hook].arn
  depends_on = [aws_iam_role.account]
}

resource "aws_iam_role_policy_attachment" "account_recovery" {
  count = local.create.attachments ? 1 : 0

  role       = "${var.name}-recovery"
  policy_arn = aws_iam_policy.recovery.arn
  depends_on = [aws_iam_role.account]
}
