import { chmodSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect } from '@jest/globals'
import { testWith } from '../../helpers/has-program.js'
import { projectPath } from '../../helpers/lockstep.js'
import { tempFolders } from '../../helpers/temp-folder.js'
import { onTerminal } from '../../helpers/terminal.js'

const newFolder = tempFolders()

/** How each shell starts without a user's settings, and loads the completion. */
const SHELLS = [
  ['bash', ['--norc', '--noprofile'], 'source <(lockstep completion bash)'],
  ['zsh', ['-f'], 'autoload -U compinit; compinit -u; source <(lockstep completion zsh)'],
  ['fish', ['--no-config'], 'lockstep completion fish | source'],
] as const

/** What is typed, with Tabs, and the arguments that lockstep then gets. */
const TYPED = [
  ['lockstep rot\tstar\t--admin-p\t', ['rotate', 'start', '--admin-password']],
  [
    'lockstep rotate start --store fi\tcred\t--rollout all\t',
    ['rotate', 'start', '--store', 'file:credentials.age', '--rollout', 'all-at-once'],
  ],
  [
    'lockstep rotate resume --rotation r-\t--new-password=CU:a=gen\t',
    ['rotate', 'resume', '--rotation', 'r-20260301-031500-k7q2', '--new-password=CU:a=generate'],
  ],
  [
    'lockstep rotate start --approver-key alice=a\t',
    ['rotate', 'start', '--approver-key', 'alice=alice key.pem'],
  ],
  ['lockstep approve cred\t', ['approve', 'credentials.age']],
] as const

describe('a shell completes what is typed', () => {
  for (const [shell, args, setUp] of SHELLS) {
    testWith(shell)(shell, async () => {
      const home = await newFolder()
      for (const folder of ['bin', 'state/rotations'])
        mkdirSync(join(home, folder), { recursive: true })
      for (const file of [
        'credentials.age',
        'alice key.pem',
        'state/rotations/r-20260301-031500-k7q2.jsonl',
      ]) {
        writeFileSync(join(home, file), '')
      }
      // lockstep answers the Tabs, and otherwise only prints its arguments.
      const program = join(home, 'bin/lockstep')
      writeFileSync(
        program,
        `#!/bin/sh
case $1 in completion | __complete) exec '${process.execPath}' '${projectPath('bin/run.js')}' "$@" ;; esac
printf 'given'; printf '<%s>' "$@"; echo
`,
      )
      chmodSync(program, 0o755)
      const { screen } = await onTerminal(
        shell,
        args,
        {
          cwd: home,
          env: {
            HOME: home,
            PATH: `${home}/bin:${process.env['PATH']}`,
            LOCKSTEP_STATE_DIR: join(home, 'state'),
          },
        },
        [[/[$#%>] /, [setUp, ...TYPED.map(([typed]) => typed), 'exit'].join('\r')]],
      )
      const given = [...screen.matchAll(/given((?:<[^>]*>)+)/g)].map(([, words = '']) =>
        words.slice(1, -1).split('><'),
      )
      expect(given).toEqual(TYPED.map(([, words]) => words))
    })
  }
})
