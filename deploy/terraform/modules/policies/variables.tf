# The root module describes and validates most of these.

variable "name" {
  description = "The beginning of the roles' names, and the topic's name."
  type        = string
  default     = "lockstep"
}

variable "partition" {
  description = "The partition of all ARNs."
  type        = string
  default     = "aws"
}

variable "account_id" {
  description = "The account that gets the policies."
  type        = string
}

variable "region" {
  description = "The Region in which cold clusters may be started."
  type        = string
}

variable "iam_path" {
  description = "The path of the roles in every account."
  type        = string
  default     = "/"
}

variable "other_secret_arns" {
  description = "The applications' secrets that aren't under hsm/."
  type        = list(string)
  default     = []
}

variable "encrypts_topic" {
  description = "Whether the topics have a key of your own."
  type        = bool
  default     = false
}

variable "deployments" {
  description = "The places whose jobs use each other's accounts."
  type        = list(object({ account_id = string, region = string }))
  default     = []
}

variable "operator_role_arns" {
  description = "The people who may assume every role of this account."
  type        = list(string)
  default     = []
}

variable "checker_role_arns" {
  description = "The people who may only check."
  type        = list(string)
  default     = []
}

variable "host_role_arns" {
  description = "The hosts that run both jobs."
  type        = list(string)
  default     = []
}

variable "allow_cold_start" {
  description = "Whether people may start cold clusters in this Region."
  type        = bool
  default     = true
}

variable "eks" {
  description = "Where the jobs' pods run, or null if the jobs run on ECS."
  type        = object({ cluster_name = string, namespace = string })
  default     = null
}
