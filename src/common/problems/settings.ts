/** The problems of the values of settings. */
export type SettingsProblem = never

/** The notices of the values of settings. */
export type SettingsNotice = never
