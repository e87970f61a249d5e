/**
 * Values of flags by their long names, as `lockstep.yaml` has them. Nothing secret: a SECRET says where a
 * password comes from.
 */
export type Settings = Readonly<Record<string, Setting>>

export type Setting = string | number | boolean | readonly string[]
