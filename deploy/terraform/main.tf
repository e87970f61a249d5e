# lockstep's secrets, roles, jobs and alarms in one account and Region, for all families.

data "aws_caller_identity" "this" {}
data "aws_partition" "this" {}

locals {
  account_id = data.aws_caller_identity.this.account_id
  partition  = data.aws_partition.this.partition
  # The Region is part of names. With depends_on, a data source wouldn't be known in the plan, and
  # Terraform would replace all that has such a name.
  region = aws_sns_topic.this.region

  jobs = toset(["check", "rotate"])

  # A plan can't tell whether an unknown string is null, but it can count it. So an optional string that
  # decides about a resource has [] as its default, and becomes a list here.
  pager_urls       = flatten([var.pager_url])
  ecs_cluster_arns = flatten(var.ecs[*].cluster_arn)

  # Every count and for_each comes from here. None depends on an ID, an ARN or a lookup, which a plan
  # may not know.
  instances = {
    secrets       = var.secret_names
    clusters      = length(var.cluster_ids) + length(var.cold_cluster_ids)
    audit_alarms  = length(var.cluster_ids)
    emails        = var.emails
    pagers        = length(local.pager_urls)
    hook_policies = toset(keys(var.hook_policies))
    account_roles = length(var.deployments) > 0 && var.create_account_roles
    attachments   = length(var.deployments) > 0
    repository    = var.create_repository
    ecs_jobs      = var.ecs != null
    ecs_cluster   = length(local.ecs_cluster_arns) == 0
    eks_jobs      = var.eks != null
  }
  # Nor may they be sensitive. Older versions of nonsensitive() refuse a value that isn't.
  create = { for what, value in local.instances : what => nonsensitive(sensitive(value)) }
}

# The secrets have a module of their own, so that one "removed" block can hand them over.
module "secrets" {
  source = "./modules/secrets"

  names             = local.create.secrets
  policies          = var.secret_policies
  kms_key_arn       = var.secrets_kms_key_arn
  admin_kms_key_arn = var.admin_kms_key_arn == null ? var.secrets_kms_key_arn : var.admin_kms_key_arn
  tags              = var.tags
}

resource "aws_ecr_repository" "this" {
  count = local.create.repository ? 1 : 0

  name                 = var.name
  image_tag_mutability = "IMMUTABLE"
  force_delete         = true
  tags                 = var.tags

  image_scanning_configuration {
    scan_on_push = true
  }
}

module "ecs_jobs" {
  source = "./modules/ecs-jobs"
  count  = local.create.ecs_jobs ? 1 : 0

  name                     = var.name
  jobs                     = var.ecs
  create_cluster           = local.create.ecs_cluster
  region                   = local.region
  task_role_arns           = { for job, role in aws_iam_role.job : job => role.arn }
  topic_arn                = aws_sns_topic.this.arn
  iam_path                 = var.iam_path
  permissions_boundary_arn = var.permissions_boundary_arn
  tags                     = var.tags
}

# The chart's service accounts have these names, whatever the release is called.
resource "aws_eks_pod_identity_association" "job" {
  for_each = local.create.eks_jobs ? local.jobs : []

  cluster_name    = var.eks.cluster_name
  namespace       = var.eks.namespace
  service_account = "lockstep-${each.key}"
  role_arn        = aws_iam_role.job[each.key].arn
  tags            = var.tags
}
