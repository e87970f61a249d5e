/** The problems of notifications. */
export type NotificationsProblem = never

/** The notices of notifications. */
export type NotificationsNotice = never
