import { fileURLToPath } from 'node:url'

/**
 * Returns the absolute path of something in this package, such as `templates/runbook.md`.
 * This file runs in `dist/src/core`.
 */
export function packagePath(path: string): string {
  return fileURLToPath(new URL(`../../../${path}`, import.meta.url))
}
