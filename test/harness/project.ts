import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

/** Returns the absolute path of a file in this package, such as `fixtures/fleets/drill.yaml`. */
export function projectPath(...parts: readonly string[]): string {
  return join(fileURLToPath(new URL('../../../', import.meta.url)), ...parts)
}
