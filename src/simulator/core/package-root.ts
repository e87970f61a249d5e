import { fileURLToPath } from 'node:url'

/** Returns the folder that has `package.json`. This file runs in `dist/src/simulator/core`. */
export function packageRoot(): string {
  return fileURLToPath(new URL('../../../..', import.meta.url))
}
