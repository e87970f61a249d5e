# Every permission that lockstep gets. It creates nothing, and needs no provider. A test holds these
# policies to the calls that lockstep makes.

locals {
  jobs = ["check", "rotate"]

  # A job works on all Regions, so both policies cover them.
  secrets = "arn:${var.partition}:secretsmanager:*:${var.account_id}:secret"
  read    = ["secretsmanager:DescribeSecret", "secretsmanager:GetSecretValue"]
  write   = concat(local.read, ["secretsmanager:PutSecretValue"])

  account_ids = distinct(var.deployments[*].account_id)
  # A session passes its tags and its source identity on to the next role, and AWS refuses that role
  # unless both sides allow it. Pod Identity sets tags, and a company's sign-in may set either.
  assume_role = ["sts:AssumeRole", "sts:TagSession", "sts:SetSourceIdentity"]

  find_clusters = {
    Sid      = "FindClusters"
    Effect   = "Allow"
    Action   = ["cloudhsm:DescribeClusters", "cloudhsm:DescribeBackups", "account:ListRegions"]
    Resource = ["*"]
  }

  # Only Secrets Manager can use this, and only for a secret that the role may read or write.
  use_own_keys = {
    Sid       = "UseOwnKeys"
    Effect    = "Allow"
    Action    = ["kms:Decrypt", "kms:GenerateDataKey"]
    Resource  = ["arn:${var.partition}:kms:*:${var.account_id}:key/*"]
    Condition = { StringLike = { "kms:ViaService" = "secretsmanager.*.amazonaws.com" } }
  }

  use_accounts = {
    for role in ["check", "rotate", "recovery"] : role => {
      Sid      = "UseRole${title(role)}"
      Effect   = "Allow"
      Action   = local.assume_role
      Resource = [for id in local.account_ids : "arn:${var.partition}:iam::${id}:role${var.iam_path}${var.name}-${role}"]
    }
  }

  statements = {
    check = [
      local.find_clusters,
      { Sid = "RememberRefusals", Effect = "Allow", Action = local.write, Resource = ["${local.secrets}:lockstep/*"] },
      { Sid = "ReadSecrets", Effect = "Allow", Action = local.read, Resource = ["${local.secrets}:hsm/*"] },
      { Sid = "ReadOtherSecrets", Effect = "Allow", Action = local.read, Resource = var.other_secret_arns },
      {
        Sid      = "DescribeAdminSecrets"
        Effect   = "Allow"
        Action   = ["secretsmanager:DescribeSecret"]
        Resource = ["${local.secrets}:hsm-admin/*"]
      },
      # This holds even if other_secret_arns is too wide.
      {
        Sid       = "ProtectAdminSecrets"
        Effect    = "Deny"
        NotAction = ["secretsmanager:DescribeSecret"]
        Resource  = ["arn:${var.partition}:secretsmanager:*:*:secret:hsm-admin/*"]
      },
      local.use_own_keys,
      local.use_accounts.check,
    ]

    rotate = [
      local.find_clusters,
      {
        Sid      = "WriteSecrets"
        Effect   = "Allow"
        Action   = local.write
        Resource = [for prefix in ["lockstep", "hsm", "hsm-admin"] : "${local.secrets}:${prefix}/*"]
      },
      { Sid = "WriteOtherSecrets", Effect = "Allow", Action = local.write, Resource = var.other_secret_arns },
      {
        Sid      = "Notify"
        Effect   = "Allow"
        Action   = ["sns:Publish"]
        Resource = ["arn:${var.partition}:sns:*:${var.account_id}:${var.name}"]
      },
      {
        Sid       = "UseTopicKeys"
        Effect    = "Allow"
        Action    = ["kms:Decrypt", "kms:GenerateDataKey*"]
        Resource  = var.encrypts_topic ? local.use_own_keys.Resource : []
        Condition = { StringLike = { "kms:ViaService" = "sns.*.amazonaws.com" } }
      },
      local.use_own_keys,
      local.use_accounts.rotate,
    ]
  }

  # What the runbook asks of a person, beyond what a rotation may do.
  recovery = [
    {
      Sid      = "CopyBackups"
      Effect   = "Allow"
      Action   = ["cloudhsm:CopyBackupToRegion", "cloudhsm:ListTags", "cloudhsm:TagResource", "cloudhsm:UntagResource"]
      Resource = ["*"]
    },
    {
      Sid      = "PromoteReplicas"
      Effect   = "Allow"
      Action   = ["secretsmanager:StopReplicationToReplica"]
      Resource = concat(["${local.secrets}:hsm/*"], var.other_secret_arns)
    },
    {
      Sid      = "ReadAuditLogs"
      Effect   = "Allow"
      Action   = ["logs:FilterLogEvents"]
      Resource = ["arn:${var.partition}:logs:${var.region}:${var.account_id}:log-group:/aws/cloudhsm/*"]
    },
    { Sid = "ReadCloudTrail", Effect = "Allow", Action = ["cloudtrail:LookupEvents"], Resource = ["*"] },
    # AWS makes the calls to EC2 with the credentials of whoever creates a cluster or an HSM.
    # Source: AWS CloudHSM User Guide, "Identity and access management", the policy for power users.
    {
      Sid    = "StartColdClusters"
      Effect = "Allow"
      Action = [
        "cloudhsm:CreateCluster",
        "cloudhsm:CreateHsm",
        "cloudhsm:DeleteHsm",
        "ec2:AuthorizeSecurityGroupEgress",
        "ec2:AuthorizeSecurityGroupIngress",
        "ec2:CreateNetworkInterface",
        "ec2:CreateSecurityGroup",
        "ec2:CreateTags",
        "ec2:DeleteNetworkInterface",
        "ec2:DescribeNetworkInterfaceAttribute",
        "ec2:DescribeNetworkInterfaces",
        "ec2:DescribeSecurityGroups",
        "ec2:DescribeSubnets",
        "ec2:DescribeVpcs",
        "ec2:DetachNetworkInterface",
        "ec2:RevokeSecurityGroupEgress",
      ]
      Resource  = var.allow_cold_start ? ["*"] : []
      Condition = { StringEquals = { "aws:RequestedRegion" = [var.region] } }
    },
    # An account's first cluster creates the role with which CloudHSM writes audit logs.
    {
      Sid      = "CreateServiceRole"
      Effect   = "Allow"
      Action   = ["iam:CreateServiceLinkedRole"]
      Resource = var.allow_cold_start ? ["arn:${var.partition}:iam::${var.account_id}:role/aws-service-role/cloudhsm.amazonaws.com/*"] : []
    },
  ]

  trust_ecs = {
    Effect    = "Allow"
    Action    = ["sts:AssumeRole"]
    Principal = { Service = "ecs-tasks.amazonaws.com" }
    Condition = { StringEquals = { "aws:SourceAccount" = var.account_id } }
  }

  trust_pod = {
    for job in local.jobs : job => {
      Effect    = "Allow"
      Action    = ["sts:AssumeRole", "sts:TagSession"]
      Principal = { Service = "pods.eks.amazonaws.com" }
      Condition = {
        StringEquals = {
          "aws:RequestTag/eks-cluster-name"           = var.eks.cluster_name
          "aws:RequestTag/kubernetes-namespace"       = var.eks.namespace
          "aws:RequestTag/kubernetes-service-account" = "lockstep-${job}"
        }
      }
    } if var.eks != null
  }

  job_callers = {
    for job in local.jobs : job => [
      for place in var.deployments :
      "arn:${var.partition}:iam::${place.account_id}:role${var.iam_path}${var.name}-${job}-${place.region}"
    ]
  }

  callers = {
    check    = concat(local.job_callers.check, var.operator_role_arns, var.checker_role_arns)
    rotate   = concat(local.job_callers.rotate, var.operator_role_arns, var.host_role_arns)
    recovery = var.operator_role_arns
  }

  # The principals are accounts, and the condition names the roles. A role as the principal would
  # have to exist first, and would lose the trust if it were created again.
  trust_callers = {
    for role, arns in local.callers : role => [{
      Effect    = "Allow"
      Action    = local.assume_role
      Principal = { AWS = distinct([for arn in arns : "arn:${var.partition}:iam::${split(":", arn)[4]}:root"]) }
      Condition = { ArnLike = { "aws:PrincipalArn" = arns } }
    }] if length(arns) > 0
  }

  # This holds even if operator_role_arns matches a job's role, or a role that a job can assume.
  refuse_jobs = {
    Effect    = "Deny"
    Action    = ["sts:AssumeRole"]
    Principal = { AWS = "*" }
    Condition = {
      ArnLike = {
        "aws:PrincipalArn" = concat(
          [for job in local.jobs : "arn:${var.partition}:iam::*:role${var.iam_path}${var.name}-${job}*"],
          var.host_role_arns,
        )
      }
    }
  }

  # The statements of each document. A statement without resources has nothing to allow.
  documents = {
    job_policies = { for job, all in local.statements : job => [for one in all : one if length(one.Resource) > 0] }
    recovery     = [for one in local.recovery : one if length(one.Resource) > 0]
    job_trust    = { for job in local.jobs : job => [try(local.trust_pod[job], local.trust_ecs)] }
    account_trust = merge(local.trust_callers, {
      recovery = concat(lookup(local.trust_callers, "recovery", []), [local.refuse_jobs])
    })
    caller_policies = {
      checker  = [local.use_accounts.check]
      host     = [local.use_accounts.rotate]
      operator = values(local.use_accounts)
    }
  }
}
