# Lets lockstep reach each cluster, and watches its audit log. The clusters themselves stay yours.

# An ID may not be known until the apply, so the resources here are counted. They all take their ID from
# this one. If the list shifts, Terraform therefore deletes the old ones before it creates the new ones.
resource "terraform_data" "cluster" {
  count = local.create.clusters

  triggers_replace = concat(var.cluster_ids, var.cold_cluster_ids)[count.index]
}

locals {
  cluster_ids = terraform_data.cluster[*].triggers_replace
}

data "aws_cloudhsm_v2_cluster" "this" {
  count = local.create.clusters

  cluster_id = local.cluster_ids[count.index]
}

# A rule can't name a security group of another Region, so this names addresses. As a list, they don't
# collide with a rule of your own for the same range.
resource "aws_ec2_managed_prefix_list" "clients" {
  count = min(local.create.clusters, 1)

  name           = "${var.name}-clients"
  address_family = "IPv4"
  max_entries    = max(length(var.hsm_client_cidrs), 1)
  tags           = var.tags

  dynamic "entry" {
    for_each = nonsensitive(sensitive(var.hsm_client_cidrs))

    content {
      cidr = entry.value
    }
  }
}

resource "aws_vpc_security_group_ingress_rule" "hsm" {
  count = local.create.clusters

  security_group_id = data.aws_cloudhsm_v2_cluster.this[count.index].security_group_id
  prefix_list_id    = aws_ec2_managed_prefix_list.clients[0].id
  ip_protocol       = "tcp"
  from_port         = 2223
  to_port           = 2223
  tags              = var.tags

  # A cluster keeps its group, so a lookup that depends_on has put off is no reason to replace the rule.
  lifecycle {
    ignore_changes       = [security_group_id]
    replace_triggered_by = [terraform_data.cluster[count.index]]
  }
}

data "aws_cloudwatch_log_groups" "audit" {
  count = local.create.audit_alarms

  log_group_name_prefix = "/aws/cloudhsm/${local.cluster_ids[count.index]}"
}

resource "aws_cloudwatch_log_metric_filter" "refused_logins" {
  count = local.create.audit_alarms

  name           = "${var.name}-refused-logins"
  log_group_name = "/aws/cloudhsm/${local.cluster_ids[count.index]}"
  pattern        = "RET_USER_LOGIN_FAILURE"

  metric_transformation {
    namespace = "Lockstep"
    name      = "RefusedLogins-${local.cluster_ids[count.index]}"
    value     = "1"
  }

  lifecycle {
    precondition {
      condition     = length(data.aws_cloudwatch_log_groups.audit[count.index].log_group_names) > 0
      error_message = "AWS has no audit log for cluster_ids[${count.index}]. If that cluster has never had an HSM, move it to cold_cluster_ids."
    }
  }
}

# About five refusals lock a user, so this rings at the first.
# That includes a typo, and a check that logs in just as a rotation begins. The metric is only a
# count, so the alarm can't name the user or the HSM.
resource "aws_cloudwatch_metric_alarm" "login_refused" {
  count = local.create.audit_alarms

  alarm_name          = "${var.name}-login-refused-${local.cluster_ids[count.index]}"
  alarm_description   = "An HSM has refused a login, and about five refusals lock a user. Search the log group /aws/cloudhsm/${local.cluster_ids[count.index]} for RET_USER_LOGIN_FAILURE, and run: lockstep check"
  namespace           = "Lockstep"
  metric_name         = aws_cloudwatch_log_metric_filter.refused_logins[count.index].metric_transformation[0].name
  statistic           = "Sum"
  period              = 60
  evaluation_periods  = 1
  comparison_operator = "GreaterThanOrEqualToThreshold"
  threshold           = 1
  treat_missing_data  = "notBreaching"
  alarm_actions       = [aws_sns_topic.this.arn]
  tags                = var.tags
}
