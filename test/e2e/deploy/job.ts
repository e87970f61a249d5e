// Runs a job's container without a container engine.
import { readFileSync } from 'node:fs'
import { mkdir, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type ProgramExit, spawnProgram } from '../../harness/lockstep.js'
import { projectPath } from '../../harness/project.js'

/** A text in the form of a certificate. The module and the chart check only that form. */
export const CA_CERTIFICATE = '-----BEGIN CERTIFICATE-----\nVEVTVA==\n-----END CERTIFICATE-----\n'

/** Returns the text of a file in deploy/. */
export function readDeployFile(name: string): string {
  return readFileSync(projectPath('deploy', name), 'utf8')
}

/**
 * Runs a command line that begins with the image's entrypoint.sh, or with a program that starts it.
 * @param scratch an empty folder, which stands in for /scratch
 */
export async function runJob(
  scratch: string,
  [program = '', ...args]: readonly string[],
  env: Readonly<Record<string, string>>,
): Promise<ProgramExit> {
  const bin = join(scratch, 'bin')
  await mkdir(bin)
  await symlink(projectPath('bin/run.js'), join(bin, 'lockstep'))
  const entrypoint = readDeployFile('entrypoint.sh').replaceAll('/scratch', scratch)
  await writeFile(join(bin, 'entrypoint.sh'), entrypoint, { mode: 0o755 })
  const PATH = `${bin}:${process.env['PATH']}`
  const containerEnv = { PATH, HOME: scratch, TMPDIR: scratch, TINI_SUBREAPER: '1' }
  return spawnProgram(program, args, { cwd: scratch, env: { ...env, ...containerEnv } }).ended
}

/** Runs a tool such as helm, and returns its output. It must succeed without a warning. */
export async function runTool(
  program: string,
  args: readonly string[],
  options: Parameters<typeof spawnProgram>[2] = {},
): Promise<string> {
  const { exitCode, stdout, stderr } = await spawnProgram(program, args, options).ended
  if (exitCode === 0 && stderr === '') return stdout
  throw new Error(`${program} ${args.join(' ')} exited with ${exitCode}:\n${stderr}${stdout}`)
}
