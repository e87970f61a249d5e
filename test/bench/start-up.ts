import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Bench, median, timed } from './measure.js'
import { atMost, print, row, seconds, times } from './table.js'

/** Compares commands that have next to nothing to do with `aws --version`. */
export const measureStartUp = async ({ program, quick, aws }: Bench): Promise<void> => {
  print('Start-up')
  if (aws === null) return print("  Not measured: the AWS CLI isn't installed.")
  // These commands don't create the folder.
  const env = { LOCKSTEP_STATE_DIR: join(tmpdir(), `lockstep-bench-${process.pid}`) }
  const measure = async (file: string, ...args: string[]) => {
    const runs = []
    for (let round = 0; round < (quick ? 1 : 3); round++) runs.push(await timed(file, args, env))
    return median(runs, 'seconds')
  }

  const theirs = await measure(aws.path, '--version')
  row('aws --version', seconds(theirs))
  for (const command of ['--help', 'rotate list']) {
    const ours = await measure(process.execPath, program, ...command.split(' '))
    row(command, seconds(ours), `${times(ours / theirs)} as long ${atMost(1, ours / theirs)}`)
  }
}
