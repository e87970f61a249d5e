import { EXIT, type ExitCode } from '../exit-codes.js'
import { GENERAL_ROWS, ROTATION_ROWS } from './catalog.js'

interface Entry {
  readonly meaning: string
  readonly exitCode?: ExitCode
  readonly exitCodes?: Readonly<Record<string, ExitCode>>
}

/** It only carries another code, which is the one that scripts see. */
const CARRIER = 'EXTERNAL'

/** The text of `docs/errors.md`, which the build writes. */
export const errorReference = (): string => `# Error codes

<!-- The build writes this page from src/cli/catalog. -->

An error ends with its code, and [the JSON](scripts.md#read-the-json) has it in \`error.code\`.
If you don't know a code, [act on the exit code](scripts.md#act-on-the-exit-code). \`UNEXPECTED\` is a bug in lockstep, and exits with 1.

## Codes of a rotation

"3 or 4" means 3 before the new password is stored, and 4 after that. Once the rotation has ended, all of these exit with 6.

${tableOf(ROTATION_ROWS)}

## Codes of any command

If one of these pauses a rotation, the exit code is 4, unless it's 5 here.
\`users sync\` exits with 6 instead of 3 if other destinations can get the user.

${tableOf(GENERAL_ROWS)}
`

const tableOf = (rows: Readonly<Record<string, Entry>>): string => {
  const lines = Object.entries(rows)
    .filter(([code]) => code !== CARRIER)
    .map(
      ([code, entry]) => `| \`${code}\` | ${exitCodesOf(entry).join(' or ')} | ${entry.meaning} |`,
    )
  return ['| Code | Exit code | Meaning |', '|---|---|---|', ...lines.sort()].join('\n')
}

const exitCodesOf = ({ exitCode, exitCodes = {} }: Entry): readonly ExitCode[] => {
  if (exitCode === undefined) return [EXIT.refused, EXIT.paused]
  return [...new Set([exitCode, ...Object.values(exitCodes)])].sort((a, b) => a - b)
}
