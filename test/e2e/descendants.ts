import { readdirSync, readFileSync } from 'node:fs'

/** What other processes on this host can see of a process. */
interface VisibleProcess {
  readonly pid: number
  readonly cmdline: string
  readonly environ: string
}

/**
 * Lists the descendants of `pid`, without forks that haven't called exec yet, because they still
 * show the arguments and the environment of their parent.
 */
export function descendantsOf(pid: number): VisibleProcess[] {
  const parents = new Map<number, number>()
  for (const name of readdirSync('/proc')) {
    const parent = /\) \S (\d+) /.exec(read(`/proc/${name}/stat`))?.[1]
    if (/^\d+$/.test(name) && parent !== undefined) parents.set(Number(name), Number(parent))
  }
  function isBelow(child: number): boolean {
    const parent = parents.get(child)
    return parent !== undefined && (parent === pid || isBelow(parent))
  }
  const parentCmdline = read(`/proc/${pid}/cmdline`)
  return [...parents.keys()].filter(isBelow).flatMap((child) => {
    // Read in this order: if the arguments are new, the environment is new too.
    const cmdline = read(`/proc/${child}/cmdline`)
    const environ = read(`/proc/${child}/environ`)
    return cmdline === parentCmdline ? [] : [{ pid: child, cmdline, environ }]
  })
}

function read(path: string): string {
  try {
    return readFileSync(path, 'latin1')
  } catch {
    // The process has just exited.
    return ''
  }
}
