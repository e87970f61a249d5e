import type {
  NotificationsNotice,
  NotificationsProblem,
} from '../../common/problems/notifications.js'
import type { Notices, Rows } from './row.js'

export const NOTIFICATIONS_ROWS: Rows<NotificationsProblem> = {}

export const NOTIFICATIONS_NOTICES: Notices<NotificationsNotice> = {}
