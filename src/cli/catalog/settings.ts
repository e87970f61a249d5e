import type { SettingsNotice, SettingsProblem } from '../../common/problems/settings.js'
import type { Notices, Rows } from './row.js'

export const SETTINGS_ROWS: Rows<SettingsProblem> = {}

export const SETTINGS_NOTICES: Notices<SettingsNotice> = {}
