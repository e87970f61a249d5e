# Every permission that lockstep gets. It creates nothing, and needs no provider. A test holds these
# policies to the calls that lockstep makes.

locals {
  jobs = ["check", "rotate"]

  # A job works on all Regions, so both policies cover them.
  secrets = "arn:${var.partition}:secretsmanager:*:${var.account_id}:secret"
  read    = ["secretsmanager:DescribeSecret", "secretsmanager:GetSecretValue"]
  write   = concat(local.read, ["secretsmanager:PutSecretValue"])

  account_ids = distinct(var.deployments[*].account_id)
  # Pod Identity tags its sessions, and the tags pass on to the next role.
  assume_role = ["sts:AssumeRole", "sts:TagSession"]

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
    for job in local.jobs : job => {
      Sid      = "UseAccounts"
      Effect   = "Allow"
      Action   = local.assume_role
      Resource = [for id in local.account_ids : "arn:${var.partition}:iam::${id}:role${var.iam_path}${var.name}-${job}"]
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

  # AWS makes the calls to EC2 with the credentials of whoever creates an HSM.
  start_cold_clusters = {
    Sid    = "StartColdClusters"
    Effect = "Allow"
    Action = [
      "cloudhsm:CreateHsm",
      "ec2:AuthorizeSecurityGroupEgress",
      "ec2:AuthorizeSecurityGroupIngress",
      "ec2:CreateNetworkInterface",
      "ec2:CreateSecurityGroup",
      "ec2:DeleteNetworkInterface",
      "ec2:DescribeNetworkInterfaces",
      "ec2:DescribeSecurityGroups",
      "ec2:DescribeSubnets",
      "ec2:RevokeSecurityGroupEgress",
    ]
    Resource  = ["*"]
    Condition = { StringEquals = { "aws:RequestedRegion" = [var.region] } }
  }

  trust_ecs = {
    Effect    = "Allow"
    Action    = ["sts:AssumeRole"]
    Principal = { Service = "ecs-tasks.amazonaws.com" }
    Condition = { StringEquals = { "aws:SourceAccount" = var.account_id } }
  }

  trust_pod = {
    for job in local.jobs : job => {
      Effect    = "Allow"
      Action    = local.assume_role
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

  callers = {
    for job in local.jobs : job => concat(
      [
        for place in var.deployments :
        "arn:${var.partition}:iam::${place.account_id}:role${var.iam_path}${var.name}-${job}-${place.region}"
      ],
      var.operator_role_arns,
    )
  }

  # The principals are accounts, and the condition names the roles. A role as the principal would
  # have to exist first, and would lose the trust if it were created again.
  trust_callers = {
    for job, arns in local.callers : job => {
      Effect    = "Allow"
      Action    = local.assume_role
      Principal = { AWS = distinct([for arn in arns : "arn:${var.partition}:iam::${split(":", arn)[4]}:root"]) }
      Condition = { ArnLike = { "aws:PrincipalArn" = arns } }
    }
  }

  # The statements of each document. A statement without resources has nothing to allow.
  documents = {
    job_policies  = { for job, all in local.statements : job => [for one in all : one if length(one.Resource) > 0] }
    job_trust     = { for job in local.jobs : job => [try(local.trust_pod[job], local.trust_ecs)] }
    account_trust = { for job, statement in local.trust_callers : job => [statement] }
    cold_start    = [local.start_cold_clusters]
  }
}
