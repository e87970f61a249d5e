import { expect, test } from '@jest/globals'
import { spawn } from '@lydell/node-pty'
import { ADMIN_PASSWORD, cmuFamily, OLD_PASSWORD, testFamily } from '../../helpers/families.js'
import { sharedFleet } from '../../helpers/shared-fleet.js'
import { NEW_PASSWORD, type Workplace } from '../../helpers/workplace.js'

const SIZES = { source: 2, destination: 2, third: 1 }
const fleet = sharedFleet({ cli: testFamily('clibook', SIZES), cmu: cmuFamily('cmubook', SIZES) })

/**
 * Starts a utility, types each line at its prompt, and answers its questions. @returns the screen
 */
const type = (
  [program = '', ...args]: string[],
  lines: string[],
  password: string,
  { folder, env }: Workplace,
) =>
  new Promise<string>((resolve) => {
    const path = env[program === 'cloudhsm-cli' ? 'LOCKSTEP_CLOUDHSM_CLI' : 'LOCKSTEP_CMU'] ?? ''
    const terminal = spawn(path, args, { cwd: folder, env, cols: 200 })
    let [screen, answered, line] = ['', 0, '']
    const passwordFor = (typed: string) =>
      /^login.* admin/.test(typed) ? ADMIN_PASSWORD : password
    const answerTo = (question: string): string | undefined => {
      if (/password: ?$/.test(question)) return passwordFor(line)
      if (/\(y\/n\)\? ?$/.test(question)) return 'y'
      if (/\(R\/I\/A\): ?$/.test(question)) return 'A'
      if (!/\n[\w.@ -]+> ?$/.test(question)) return undefined
      line = lines.shift() ?? 'quit'
      return line
    }
    terminal.onData((piece) => {
      screen += piece
      const answer = answerTo(screen.slice(answered).replace(/^(?=aws-cloudhsm)/, '\n'))
      if (answer === undefined) return
      answered = screen.length
      terminal.write(`${answer}\r`)
    })
    terminal.onExit(() => resolve(screen))
  })

/** Runs the code blocks, knowing only the passwords. @returns the screens */
const followRunbook = async (
  runbook: string,
  password: string,
  place: Workplace,
): Promise<string> => {
  let screens = ''
  for (const part of runbook.split('```sh\n').slice(1)) {
    const words = part.slice(0, part.indexOf('\n')).split(' ')
    const lines = [...part.matchAll(/```text\n([^`]*)\n```/g)].flatMap(([, block = '']) =>
      block.split('\n'),
    )
    if (words[0] === 'lockstep') expect((await place.run(words.slice(1))).exitCode).toBe(0)
    else screens += await type(words, lines, password, place)
  }
  return screens
}

test.each([
  ['cli', 'user change-password', 3],
  ['cmu', 'syncUser', 4],
] as const)('a reader of the %s runbook changes the password by %s, and rolls back', async (name, command, count) => {
  const place = await fleet.at(name)
  const flags = [
    ...place.clusterFlags,
    '--user=CU:app_crypto',
    '--admin=admin',
    '--format=markdown',
  ]
  const { stdout: runbook } = await place.run(['rotate', 'plan', ...flags])
  expect(runbook.split(`\n${command} `).length - 1).toBe(count)
  for (const password of [NEW_PASSWORD, OLD_PASSWORD]) {
    expect(await followRunbook(runbook, password, place)).not.toMatch(
      /failed(?!, please)|invalid|"error_code": 1/i,
    )
    expect(await place.holds('CU:app_crypto', password)).toEqual([true, true, true, true, true])
  }
})
