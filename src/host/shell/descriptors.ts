import { type SpawnOptions, type StdioOptions, spawn } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'

/**
 * The file descriptors of the utilities' terminals. node-pty doesn't close them on exec, so an
 * application that a hook starts could type into an admin's session. A number that is no longer in
 * use does no harm here. Descriptors belong to the process, so all families share this set.
 */
export const terminalDescriptors = new Set<number>()

/** Node can't close a descriptor for a child, so the child gets /dev/null in its place. */
export const spawnWithoutTerminals = (
  program: string,
  args: readonly string[],
  standard: Extract<StdioOptions, unknown[]>,
  options: SpawnOptions,
) => {
  const nothing = openSync('/dev/null', 'r')
  const length = Math.max(standard.length - 1, ...terminalDescriptors) + 1
  const stdio = Array.from(
    { length },
    (_, fd) => standard[fd] ?? (terminalDescriptors.has(fd) ? nothing : 'ignore'),
  )
  try {
    return spawn(program, args, { ...options, stdio })
  } finally {
    closeSync(nothing)
  }
}
