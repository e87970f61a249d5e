import { readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { spawn } from '@lydell/node-pty'
import { ADMIN_PASSWORD } from './families.js'
import { lockstepInWorker } from './lockstep.js'
import { simulate } from './simulator.js'

/** The password that the reader chooses on a day without lockstep. */
export const BY_HAND = 'TEST-by-hand-1'

interface Choice {
  readonly only?: RegExp
  readonly except?: RegExp
  /** The Region of the cluster to choose from a menu. */
  readonly cluster?: string
  readonly exitCode?: number
  /** What to type when a password must be confirmed. */
  readonly confirmation?: string
}

const blocksIn = (markdown: string, language: string): string[] =>
  markdown
    .split(`\`\`\`${language}\n`)
    .slice(1)
    .map((part) => part.slice(0, part.indexOf('\n```')))

/** The number of a Region's cluster in a menu, or else the highest: that of the newest backup. */
const numberIn = (menu: string, region: string | undefined): string => {
  const items = [...menu.matchAll(/(\d+)\) (\S+)/g)]
  return items.find(([, , word]) => word === region)?.[1] ?? String(items.length)
}

/** In the shell, `lockstep` asks the reader to run it in a worker, and waits for its exit code. */
const LOCKSTEP = String.raw`lockstep() {
  printf '%s\0' "$@" > ~/.args; env -0 > ~/.env
  printf '[lockstep]' > /dev/tty; read -r < /dev/tty
  cat ~/.stderr >&2; cat ~/.stdout; return "$REPLY"
}`

const runForShell = async (home: string): Promise<string> => {
  const read = async (name: string) =>
    (await readFile(join(home, name), 'utf8')).split('\0').slice(0, -1)
  const env = Object.fromEntries((await read('.env')).map((entry) => entry.split(/=(.*)/s)))
  const answers = [
    [/\(y\/N\)/, 'y'],
    [/^. Current password of/, BY_HAND],
  ] as const
  const ended = await lockstepInWorker(await read('.args'), { env, cwd: env.PWD, answers })
  await writeFile(join(home, '.stdout'), ended.stdout)
  await writeFile(join(home, '.stderr'), ended.stderr)
  return String(ended.exitCode)
}

/** One Bash on a terminal, whose operator answers what its programs ask. */
const openShell = (cwd: string, env: Record<string, string>) => {
  const loop =
    'set -o pipefail; sleep() { :; }; while read -r; do . ./block.sh; echo "[exit $?]"; done'
  const terminal = spawn('bash', ['-c', `${LOCKSTEP}; ${loop}`], {
    name: 'dumb',
    cwd,
    env,
    cols: 200,
  })
  let adminPassword: string = ADMIN_PASSWORD

  /** @param lines what to type into a utility */
  const run = async (block: string, choice: Choice = {}, lines: string[] = []): Promise<string> => {
    const { exitCode = 0, cluster, confirmation = BY_HAND } = choice
    await writeFile(join(cwd, 'block.sh'), `${block}\n`)
    let [screen, answered, line] = ['', 0, '']
    const passwordFor = (question: string): string => {
      if (/Confirm password: ?$/.test(question)) return confirmation
      return /^login.* admin/.test(line) ? adminPassword : BY_HAND
    }
    const answerTo = (question: string): string | undefined => {
      if (question.endsWith('#? ')) return numberIn(question, cluster)
      if (/password: ?$/.test(question)) return passwordFor(question)
      if (/\(y\/n\)\?? ?$/.test(question)) return 'y'
      if (!/(^|\n)[\w.@ -]+> ?$/.test(question)) return undefined
      line = lines.shift() ?? 'quit'
      return line
    }
    await new Promise<void>((resolve) => {
      const listener = terminal.onData(async (piece) => {
        screen += stripVTControlCharacters(piece).replaceAll('\r', '')
        if (/\[exit \d+\]\n$/.test(screen)) return resolve(listener.dispose())
        const answer = screen.endsWith('[lockstep]')
          ? runForShell(cwd)
          : answerTo(screen.slice(answered))
        if (answer === undefined) return
        answered = screen.length
        terminal.write(`${await answer}\r`)
      })
      terminal.write('\r')
    })
    if (!screen.endsWith(`[exit ${exitCode}]\n`))
      throw new Error(`${block}\n${screen.slice(-3000)}`)
    if (/get-secret-value.*\/admin/s.test(block)) adminPassword = String(screen.split('\n').at(-3))
    return screen
  }
  return { run, close: () => terminal.kill() }
}

/** An operator who has printed the runbook of the family `payments`, and has a shell. */
export const openReader = async (fleetFile: object | string, family: object) => {
  const fleet = await simulate(fleetFile)
  const cwd = dirname(fleet.dir)
  const env = {
    ...fleet.env,
    HOME: cwd,
    PATH: `${fleet.dir}:${process.env['PATH']}`,
    ADMIN: ADMIN_PASSWORD,
    AWS_PAGER: '',
    AWS_SHARED_CREDENTIALS_FILE: join(cwd, 'credentials'),
    LOCKSTEP_STORE_PASSPHRASE: 'TEST-passphrase-1',
  }
  const keys = ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY'].map(
    (name) => `${name.toLowerCase()}=${fleet.env[name]}`,
  )
  await writeFile(env.AWS_SHARED_CREDENTIALS_FILE, ['[prod]', ...keys].join('\n'))
  const configure = (payments: object) =>
    writeFile(join(cwd, 'lockstep.yaml'), JSON.stringify({ version: 1, families: { payments } }))
  const read = (name: string) => readFile(join(cwd, name), 'utf8')
  await configure(family)
  const args = ['dr', 'runbook', 'payments', '--out=runbook.md']
  const { exitCode, stderr } = await lockstepInWorker(args, { cwd, env })
  if (exitCode !== 0) throw new Error(stderr)
  const page = await read('runbook.md')
  const shell = openShell(cwd, env)
  const left = new Set(blocksIn(page, 'sh'))

  /** Pastes the blocks under a heading. @returns their screens */
  const paste = async (heading: string, choice: Choice = {}) => {
    const { only = /^/, except } = choice
    const section = page.split(/^#+ (?:\d\. )?/m).find((part) => part.startsWith(heading))
    if (section === undefined) throw new Error(`the runbook has no "${heading}"`)
    let screens = ''
    for (const block of blocksIn(section, 'sh')) {
      if (!only.test(block) || except?.test(block)) continue
      screens += await shell.run(block, choice, blocksIn(section, 'text').join('\n').split('\n'))
      left.delete(block)
    }
    return screens
  }
  return {
    fleet,
    page,
    warnings: stderr,
    read,
    configure,
    paste,
    run: shell.run,
    unpasted: () => [...left],
    async [Symbol.asyncDispose]() {
      shell.close()
      await fleet.stop()
    },
  }
}
