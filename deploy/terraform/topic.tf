# Alarms go to this topic, and so do lockstep's notifications if lockstep.yaml has "notify: [sns:NAME]".
resource "aws_sns_topic" "this" {
  name              = var.name
  kms_master_key_id = var.topic_kms_key_arn
  tags              = var.tags
}

resource "aws_sns_topic_policy" "this" {
  arn = aws_sns_topic.this.arn
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [
      {
        Sid       = "Alarms"
        Effect    = "Allow"
        Principal = { Service = "cloudwatch.amazonaws.com" }
        Action    = "sns:Publish"
        Resource  = aws_sns_topic.this.arn
        Condition = { StringEquals = { "aws:SourceAccount" = local.account_id } }
      },
      # AWS doesn't support a condition for EventBridge here.
      {
        Sid       = "FailedJobs"
        Effect    = "Allow"
        Principal = { Service = "events.amazonaws.com" }
        Action    = "sns:Publish"
        Resource  = aws_sns_topic.this.arn
      },
    ]
  })
}

resource "aws_sns_topic_subscription" "email" {
  for_each = local.create.emails

  topic_arn = aws_sns_topic.this.arn
  protocol  = "email"
  endpoint  = each.key
}

locals {
  # The pager gets the alarms that aren't named as warnings, and lockstep's critical notifications.
  pager_filter_policy = jsonencode({
    "$or" = [
      { NewStateValue = ["ALARM"], AlarmName = [{ anything-but = { prefix = "${var.name}-warning-" } }] },
      { severity = ["critical"] },
    ]
  })
}

resource "aws_sns_topic_subscription" "pager" {
  count = local.create.pagers

  topic_arn              = aws_sns_topic.this.arn
  protocol               = "https"
  endpoint               = local.pager_urls[count.index]
  endpoint_auto_confirms = true
  filter_policy_scope    = "MessageBody"
  filter_policy          = local.pager_filter_policy
}
