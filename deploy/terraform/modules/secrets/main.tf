locals {
  # If you remove the module's block, prevent_destroy goes with it, and only AWS can still refuse.
  keep_passwords = {
    Sid       = "KeepPasswords"
    Effect    = "Deny"
    Principal = "*"
    Action    = "secretsmanager:DeleteSecret"
    Resource  = "*"
  }

  further_statements = { for name, policy in var.policies : name => jsondecode(policy).Statement }
}

# Never add an aws_secretsmanager_secret_version: an apply could then overwrite a password, and the
# password would be in Terraform's state.
resource "aws_secretsmanager_secret" "this" {
  for_each = var.names

  name                    = each.key
  kms_key_id              = startswith(each.key, "hsm-admin/") ? var.admin_kms_key_arn : var.kms_key_arn
  recovery_window_in_days = 30
  tags                    = var.tags

  # The policy is an argument here, because a resource of its own would be destroyed first.
  policy = jsonencode({
    Version   = "2012-10-17"
    Statement = flatten([local.keep_passwords, lookup(local.further_statements, each.key, [])])
  })

  lifecycle {
    prevent_destroy = true
  }
}
