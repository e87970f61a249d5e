variable "name" {
  description = "The name of the topic, repository, ECS cluster and log group, and the beginning of all other names except those of secrets. Use the same in every Region."
  type        = string
  default     = "lockstep"
  nullable    = false

  validation {
    condition     = can(regex("^[a-z][a-z0-9-]{1,31}$", var.name))
    error_message = "The name must have 2 to 32 lowercase letters, digits and hyphens."
  }
}

variable "tags" {
  description = "Tags for every resource that takes them."
  type        = map(string)
  default     = {}
  nullable    = false
}

# Secrets

variable "secret_names" {
  description = "The empty secrets to create: each family's state, its admin's password, and the applications' secret. Leave out those that exist."
  type        = set(string)
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for name in var.secret_names : can(regex("^(lockstep|hsm|hsm-admin)/[\\w/+=.@-]+$", name))])
    error_message = "Each name must begin with lockstep/, hsm/ or hsm-admin/, because the policies rely on that."
  }
}

variable "secret_policies" {
  description = "Your own statements for a secret's policy, as a policy document in JSON under that secret's name. A secret has only one policy, so an apply removes statements that were added in any other way."
  type        = map(string)
  default     = {}
  nullable    = false

  validation {
    condition     = length(setsubtract(keys(var.secret_policies), var.secret_names)) == 0
    error_message = "Each key must be one of secret_names."
  }

  validation {
    condition     = alltrue([for policy in values(var.secret_policies) : can(jsondecode(policy).Statement)])
    error_message = "Each value must be a policy document in JSON, with a Statement."
  }
}

variable "other_secret_arns" {
  description = "The applications' secrets that aren't under hsm/, as arn:aws:secretsmanager:*:ACCOUNT:secret:NAME-??????."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for arn in var.other_secret_arns : can(regex("^arn:[\\w-]+:secretsmanager:\\*:\\d{12}:secret:\\S+$", arn))])
    error_message = "Each ARN must have * as its Region, because a job works on all Regions."
  }
}

variable "secrets_kms_key_arn" {
  description = "Your own key for the new secrets, in this account and Region. By default they use the key that AWS manages."
  type        = string
  default     = null
}

variable "admin_kms_key_arn" {
  description = "A second key for the secrets under hsm-admin/, so that applications need no access to the key of the admin's password."
  type        = string
  default     = null
}

# Clusters

locals {
  cluster_id_pattern = "^cluster-[2-7a-zA-Z]{11,16}$"
}

variable "cluster_ids" {
  description = "The CloudHSM clusters in this account and Region. Each gets an alarm for refused logins, and lets hsm_client_cidrs in."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for id in var.cluster_ids : can(regex(local.cluster_id_pattern, id))])
    error_message = "Each ID must look like cluster-aaaaaaaaaaa, without a Region."
  }
}

variable "cold_cluster_ids" {
  description = "The clusters that have never had an HSM. They let hsm_client_cidrs in, but have no audit log for an alarm yet."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for id in var.cold_cluster_ids : can(regex(local.cluster_id_pattern, id)) && !contains(var.cluster_ids, id)])
    error_message = "Each ID must look like cluster-aaaaaaaaaaa, and must not be in cluster_ids too."
  }
}

variable "hsm_client_cidrs" {
  description = "The IPv4 ranges in which lockstep runs, in all Regions. Keep them small: without mutual TLS, a host that reaches an HSM can erase it without a login."
  type        = set(string)
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for range in var.hsm_client_cidrs : can(cidrnetmask(range)) && can(regex("/(1[6-9]|2\\d|3[0-2])$", range))])
    error_message = "Each range must be from /16 to /32, such as 10.0.8.0/27."
  }
}

# Alarms and notifications

variable "emails" {
  description = "The addresses that get every alarm and notification, once they have confirmed."
  type        = set(string)
  default     = []
  nullable    = false
}

variable "pager_url" {
  description = "An HTTPS endpoint for SNS that gets only what a person must act on now."
  type        = any # a string: see main.tf
  default     = []
  nullable    = false
  sensitive   = true

  validation {
    condition     = alltrue([for url in flatten([var.pager_url]) : can(regex("^https://", url))])
    error_message = "The pager_url must begin with https://."
  }
}

variable "topic_kms_key_arn" {
  description = "Your own key for the topic. Its policy must allow cloudwatch.amazonaws.com and events.amazonaws.com, or no alarm arrives."
  type        = string
  default     = null

  validation {
    condition     = !can(regex("alias/aws/", var.topic_kms_key_arn))
    error_message = "The topic_kms_key_arn must be a key of your own. CloudWatch can't publish with one that AWS manages, so no alarm would arrive."
  }
}

# Roles

variable "iam_path" {
  description = "The path of the roles and policies. Use the same in every account."
  type        = string
  default     = "/"
  nullable    = false

  validation {
    condition     = can(regex("^/([\\w+=,.@-]+/)*$", var.iam_path))
    error_message = "The path must begin and end with a slash."
  }
}

variable "permissions_boundary_arn" {
  description = "The permissions boundary of every role."
  type        = string
  default     = null
}

variable "hook_policies" {
  description = "What your hooks may do, as policy documents in JSON, each under a name. The roles for rotations and for recovery get them."
  type        = map(string)
  default     = {}
  nullable    = false
}

variable "allow_cold_start" {
  description = "Whether the policy for recovery may create clusters, open security groups, and create and delete HSMs in this Region. The runbook needs that to start a cold Region, and to recover deleted keys from a backup."
  type        = bool
  default     = true
  nullable    = false
}

# The account's roles

variable "deployments" {
  description = "Every place where this module is applied, including this one. Each account then gets the roles NAME-check and NAME-rotate for all jobs, and NAME-recovery for people."
  type        = list(object({ account_id = string, region = string }))
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for place in var.deployments : can(regex("^\\d{12} [a-z]+(-[a-z]+)+-\\d+$", "${place.account_id} ${place.region}"))])
    error_message = "Each account_id must have 12 digits, in quotes, and each region must look like eu-west-1."
  }
}

locals {
  role_arn_pattern = "^arn:[\\w-]+:iam::\\d{12}:role/\\S*[^*]$"
}

variable "operator_role_arns" {
  description = "The roles of the people who may assume all three roles. For a permission set of IAM Identity Center, end the ARN in 16 question marks."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for arn in var.operator_role_arns : can(regex(local.role_arn_pattern, arn)) && length(var.deployments) > 0])
    error_message = "This needs deployments, and each ARN must be that of a role in one account. It can't end in *, which would also match other roles."
  }
}

variable "checker_role_arns" {
  description = "The roles of the people who may assume only NAME-check. That role can't get the admin's password. But it reads and writes the state, which has the users' passwords."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for arn in var.checker_role_arns : can(regex(local.role_arn_pattern, arn)) && length(var.deployments) > 0])
    error_message = "This needs deployments, and each ARN must be that of a role in one account. It can't end in *, which would also match other roles."
  }
}

variable "host_role_arns" {
  description = "The roles of your own hosts that run the jobs. They may assume NAME-rotate, and never NAME-recovery, even if operator_role_arns names them too."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for arn in var.host_role_arns : can(regex(local.role_arn_pattern, arn)) && length(var.deployments) > 0])
    error_message = "This needs deployments, and each ARN must be that of a role in one account. It can't end in *, which would also match other roles."
  }
}

variable "create_account_roles" {
  description = "With deployments: whether to create those three roles. Roles are global, so set it to false in an account's second Region."
  type        = bool
  default     = true
  nullable    = false
}

# Jobs

variable "create_repository" {
  description = "Whether to create an ECR repository for the jobs' image, so that this Region needs no other to start a job."
  type        = bool
  default     = true
  nullable    = false
}

variable "ecs" {
  description = "Runs the jobs on Fargate, with alarms. README.md describes the attributes."
  type = object({
    image                  = string
    settings               = string
    ca_certificate         = string
    subnet_ids             = set(string)
    security_group_ids     = set(string)
    slot                   = number
    check_interval_minutes = optional(number, 30)
    rotate_hour            = optional(number)
    client_tls             = optional(object({ certificate = string, key_secret_arn = string }))
    cluster_arn            = optional(any, []) # a string: see main.tf
    cpu                    = optional(number, 1024)
    memory                 = optional(number, 4096)
    environment            = optional(map(string), {})
    log_retention_days     = optional(number, 400)
    log_kms_key_arn        = optional(string)
  })
  default = null

  validation {
    condition     = var.ecs == null ? true : contains([1, 2, 3, 4, 5], var.ecs.slot)
    error_message = "The slot must be from 1 to 5."
  }

  validation {
    condition     = var.ecs == null ? true : contains([10, 30, 60], var.ecs.check_interval_minutes)
    error_message = "The check_interval_minutes must be 10, 30 or 60."
  }

  validation {
    condition     = var.ecs == null ? true : contains(range(24), coalesce(var.ecs.rotate_hour, 0))
    error_message = "The rotate_hour must be from 0 to 23, or null."
  }

  validation {
    condition     = var.ecs == null ? true : can(regex("(?m)^families:|\"families\"", var.ecs.settings))
    error_message = "The settings must be the text of lockstep.yaml, as file() returns it."
  }

  validation {
    condition     = var.ecs == null ? true : strcontains(var.ecs.ca_certificate, "CERTIFICATE-----") && !strcontains(var.ecs.ca_certificate, "PRIVATE KEY")
    error_message = "The ca_certificate must be the text of customerCA.crt, without a private key."
  }

  validation {
    condition     = !can(regex("PRIVATE KEY", jsonencode(var.ecs.client_tls)))
    error_message = "The client_tls shows in the task definition, so it must not contain the key. Put the key into the secret of key_secret_arn."
  }
}

variable "eks" {
  description = "Gives the service accounts of the Helm chart their roles, with EKS Pod Identity."
  type = object({
    cluster_name = string
    namespace    = optional(string, "lockstep")
  })
  default = null

  validation {
    condition     = var.eks == null || var.ecs == null
    error_message = "Set either ecs or eks. Two sets of jobs in one Region would check at the same moment."
  }
}
