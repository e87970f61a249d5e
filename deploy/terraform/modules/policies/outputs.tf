output "job_policies" {
  description = "What each job may do, in JSON."
  value       = { for job, list in local.documents.job_policies : job => jsonencode({ Version = "2012-10-17", Statement = list }) }
}

output "job_trust" {
  description = "Who may assume the role with which each job starts, in JSON."
  value       = { for job, list in local.documents.job_trust : job => jsonencode({ Version = "2012-10-17", Statement = list }) }
}

output "account_trust" {
  description = "Who may assume each of the account's roles, in JSON."
  value       = { for role, list in local.documents.account_trust : role => jsonencode({ Version = "2012-10-17", Statement = list }) }
}

output "caller_policies" {
  description = "What each kind of caller needs to assume those roles, in JSON."
  value       = { for caller, list in local.documents.caller_policies : caller => jsonencode({ Version = "2012-10-17", Statement = list }) }
}

output "recovery_policy" {
  description = "What the runbook needs beyond the policy for rotations, in JSON."
  value       = jsonencode({ Version = "2012-10-17", Statement = local.documents.recovery })
}
