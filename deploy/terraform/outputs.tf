output "secret_arns" {
  description = "The ARN of each of secret_names, for the applications that read them."
  value       = module.secrets.arns
}

output "repository_url" {
  description = "The repository to which push-image.sh pushes, or null."
  value       = one(aws_ecr_repository.this[*].repository_url)
}

output "topic_arn" {
  description = "The topic that gets alarms and notifications."
  value       = aws_sns_topic.this.arn
}

output "pager_filter_policy" {
  description = "For a subscription of your own: the filter on the message body that passes only what a person must act on."
  value       = local.pager_filter_policy
}

output "policy_arns" {
  description = "The policies check, rotate and recovery, for roles of your own. People who fail over need the last two."
  value = merge(
    { for job, policy in aws_iam_policy.job : job => policy.arn },
    { recovery = aws_iam_policy.recovery.arn },
  )
}

output "policy_documents" {
  description = "The same policies in JSON, for a permission set."
  value       = merge(module.policies.job_policies, { recovery = module.policies.recovery_policy })
}

output "job_role_arns" {
  description = "With ecs or eks: the roles check and rotate, with which this Region's jobs start."
  value       = { for job, role in aws_iam_role.job : job => role.arn }
}

output "account_role_arns" {
  description = "With deployments: this account's roles check, rotate and recovery. Put rotate into lockstep.yaml as role-arn."
  value = {
    for role in local.account_roles :
    role => local.create.account_roles ? aws_iam_role.account[role].arn : "arn:${local.partition}:iam::${local.account_id}:role${var.iam_path}${var.name}-${role}"
    if local.create.attachments
  }
}

output "caller_policies" {
  description = "With deployments: the policies operator, checker and host in JSON. Each is all that such a role needs for lockstep."
  value       = module.policies.caller_policies
}

output "run_task" {
  description = "With ecs: the input of \"aws ecs run-task --cli-input-json\" that starts a task in the jobs' network."
  value       = one(module.ecs_jobs[*].run_task)
}
