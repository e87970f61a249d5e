# A root of another team, for terraform.test.ts. Its inputs are sensitive, and unknown in the first plan.

provider "aws" {
  region = "us-east-1"
}

variable "network" {
  default = "first"
}

variable "cluster_ids" {
  type    = list(string)
  default = ["cluster-aaaaaaaaaaa", "cluster-ccccccccccc"]
}

resource "terraform_data" "network" {
  input = var.network
}

resource "terraform_data" "late" {
  for_each = merge(zipmap(var.cluster_ids, var.cluster_ids), {
    account = "123456789012"
    cidr    = "10.0.8.0/27"
    hour    = "3"
    image   = "123456789012.dkr.ecr.us-east-1.amazonaws.com/lockstep:1"
    name    = "apps"
    pager   = "https://127.0.0.1:1/key"
    role    = "arn:aws:iam::444455556666:role/signer"
  })

  input = each.value
}

resource "aws_ecs_cluster" "own" {
  name = "own"
}

resource "aws_kms_key" "own" {
  for_each = toset(["admin", "others"])

  description = each.key
}

resource "aws_secretsmanager_secret" "client_key" {
  name = "client-key"
}

locals {
  late = { for name, data in terraform_data.late : name => sensitive(data.output) }
}

module "lockstep" {
  source     = "../terraform"
  depends_on = [terraform_data.network]

  secret_names        = sensitive(["hsm/payments", "hsm-admin/payments"])
  secrets_kms_key_arn = sensitive(aws_kms_key.own["others"].arn)
  admin_kms_key_arn   = sensitive(aws_kms_key.own["admin"].arn)
  topic_kms_key_arn   = sensitive(aws_kms_key.own["others"].arn)
  cluster_ids         = [for id in var.cluster_ids : local.late[id]]
  hsm_client_cidrs    = [local.late.cidr, "10.1.8.0/27"]
  emails              = [sensitive("team@example.com")]
  deployments         = [{ account_id = local.late.account, region = "us-east-1" }]
  operator_role_arns  = [local.late.role]
  allow_cold_start    = local.late.name == "apps"

  secret_policies = {
    "hsm/payments" = jsonencode({
      Statement = [{ Sid = "Signer", Effect = "Allow", Principal = { AWS = local.late.role }, Action = "secretsmanager:GetSecretValue", Resource = "*" }]
    })
  }
  hook_policies = sensitive({
    signer = jsonencode({ Version = "2012-10-17", Statement = [{ Effect = "Allow", Action = "iam:GetRole", Resource = local.late.role }] })
  })

  ecs = {
    image              = local.late.image
    settings           = sensitive(file("../lockstep.yaml"))
    ca_certificate     = sensitive(file("../customerCA.crt"))
    client_tls         = { certificate = file("../customerCA.crt"), key_secret_arn = sensitive(aws_secretsmanager_secret.client_key.arn) }
    subnet_ids         = ["subnet-${local.late.name}"]
    security_group_ids = ["sg-${local.late.name}"]
    slot               = sensitive(1)
    rotate_hour        = local.late.hour
    cluster_arn        = sensitive(aws_ecs_cluster.own.arn)
  }
}

# moto has no Pod Identity, and confirms no pager, so this one is only planned.
module "planned" {
  source = "../terraform"

  eks              = { cluster_name = local.late.name }
  pager_url        = local.late.pager
  cold_cluster_ids = [local.late[var.cluster_ids[0]]]
}
