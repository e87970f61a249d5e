variable "name" {
  description = "The name of the cluster and the log group, and the beginning of all other names."
  type        = string
}

variable "jobs" {
  description = "The root module's variable ecs, which has its type and validation."
  type        = any
}

variable "create_cluster" {
  description = "Whether the jobs need a cluster, because they have no cluster_arn."
  type        = bool
}

variable "region" {
  description = "The provider's Region."
  type        = string
}

variable "task_role_arns" {
  description = "The roles of the containers, for check and rotate."
  type        = map(string)
}

variable "topic_arn" {
  description = "The topic that gets the alarms."
  type        = string
}

variable "iam_path" {
  description = "The path of the roles that start the tasks."
  type        = string
}

variable "permissions_boundary_arn" {
  description = "Their permissions boundary, or null."
  type        = string
}

variable "tags" {
  description = "Tags for every resource that takes them."
  type        = map(string)
}
