variable "names" {
  description = "The names of the empty secrets."
  type        = set(string)
}

variable "kms_key_arn" {
  description = "Their key, or null for the one that AWS manages."
  type        = string
}

variable "admin_kms_key_arn" {
  description = "The same for the secrets under hsm-admin/."
  type        = string
}

variable "policies" {
  description = "Policy documents in JSON, by the name of the secret that gets their statements."
  type        = map(string)
}

variable "tags" {
  description = "Their tags."
  type        = map(string)
}
