locals {
  period = local.interval * 60

  # These queries find new families by themselves. With GROUP BY, CloudWatch notifies for each one by name.
  # The pager doesn't get an alarm whose name begins with "warning-". With "ignore", an alarm keeps its
  # state while the checks can't tell.
  alarms = {
    warning-not-ready = {
      description = "A family wasn't ready in two checks in a row. To see why, run: lockstep check"
      query       = "SELECT MIN(\"NeedsAttention\") FROM SCHEMA(\"Lockstep\", \"Family\") GROUP BY \"Family\" ORDER BY MIN() DESC"
      period      = local.period
      periods     = 2
      operator    = "GreaterThanOrEqualToThreshold"
      missing     = "ignore"
    }
    warning-keys = {
      description = "A family's keys differed, or couldn't be listed, in two checks in a row. To see which, run: lockstep check"
      query       = "SELECT MIN(\"KeysDiffer\") FROM SCHEMA(\"Lockstep\", \"Family\") GROUP BY \"Family\" ORDER BY MIN() DESC"
      period      = local.period
      periods     = 2
      operator    = "GreaterThanOrEqualToThreshold"
      missing     = "ignore"
    }
    # This still rings while a lost Region keeps the family from being ready.
    not-working = {
      description = "A Region refuses its current password. To see what to do, run: lockstep check"
      query       = "SELECT MIN(\"RegionWorks\") FROM SCHEMA(\"Lockstep\", \"Family\", \"Region\") GROUP BY \"Family\", \"Region\" ORDER BY MIN() ASC"
      period      = 2 * local.period
      periods     = 1
      operator    = "LessThanThreshold"
      missing     = "ignore"
    }
    # The alarm warning-not-ready leaves a running change alone, even one whose hook hangs.
    stopped = {
      description = "A change has kept a Region's applications stopped for 30 minutes. To see what to do, run: lockstep status"
      query       = "SELECT MIN(\"RegionStopped\") FROM SCHEMA(\"Lockstep\", \"Family\", \"Region\") GROUP BY \"Family\", \"Region\" ORDER BY MIN() DESC"
      period      = local.period
      periods     = ceil(30 / local.interval) + 1
      operator    = "GreaterThanOrEqualToThreshold"
      missing     = "ignore"
    }
    # Such a query sees only three hours, so the check reports the failover's age.
    warning-failed-over = {
      description = "A family has been failed over for a day, so its rotations are on hold. To see whether you can fail back, run: lockstep status"
      query       = "SELECT MAX(\"FailoverAge\") FROM SCHEMA(\"Lockstep\", \"Family\") GROUP BY \"Family\" ORDER BY MAX() DESC"
      period      = 2 * local.period
      periods     = 1
      operator    = "GreaterThanOrEqualToThreshold"
      threshold   = 24 * 3600
      missing     = "ignore"
    }
    warning-check-missing = {
      description = "Three checks in a row haven't reported. Read the log group \"${var.name}\", and the stopped tasks of the ECS cluster."
      query       = "SELECT COUNT(\"Ready\") FROM SCHEMA(\"Lockstep\", \"Family\")"
      period      = local.period
      periods     = 3
      operator    = "LessThanThreshold"
      missing     = "breaching"
    }
  }
}

resource "aws_cloudwatch_metric_alarm" "check" {
  for_each = local.alarms

  alarm_name          = "${var.name}-${each.key}"
  alarm_description   = each.value.description
  evaluation_periods  = each.value.periods
  comparison_operator = each.value.operator
  threshold           = lookup(each.value, "threshold", 1)
  treat_missing_data  = each.value.missing
  alarm_actions       = [var.topic_arn]
  ok_actions          = [var.topic_arn]
  tags                = var.tags

  metric_query {
    id          = "checks"
    expression  = each.value.query
    period      = each.value.period
    return_data = true
  }
}

# A job that is killed, can't start or can't sign in sends no notification itself.
# Exit code 5 means that another Region's job was quicker.
resource "aws_cloudwatch_event_rule" "job_failed" {
  name = "${var.name}-job-failed"
  tags = var.tags

  event_pattern = jsonencode({
    source      = ["aws.ecs"]
    detail-type = ["ECS Task State Change"]
    detail = {
      group      = ["family:${aws_ecs_task_definition.job["rotate"].family}"]
      lastStatus = ["STOPPED"]
      "$or" = [
        { containers = { exitCode = [{ anything-but = [0, 5] }] } },
        { stopCode = ["TaskFailedToStart"] },
      ]
    }
  })
}

resource "aws_cloudwatch_event_target" "job_failed" {
  rule      = aws_cloudwatch_event_rule.job_failed.name
  target_id = "topic"
  arn       = var.topic_arn

  input_transformer {
    input_paths    = { task = "$.detail.taskArn", reason = "$.detail.stoppedReason" }
    input_template = <<-JSON
      {"text": "The rotation's job has failed. Read the log group ${var.name}, and run: lockstep status", "severity": "critical", "task": <task>, "reason": <reason>}
    JSON
  }
}
