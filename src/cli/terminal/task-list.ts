import { DefaultRenderer, Listr, ListrLogger, type ListrTask, ProcessOutput } from 'listr2'
import { printable } from '../../core/text/printable.js'
import type { LiveTasks } from './live-tasks.js'

/**
 * Draws an animated list on stderr, of what is running and what waits.
 * @param read is called several times a second, to keep the running titles up to date
 * @returns a function that takes the list off the screen
 */
export function showTaskList(read: () => LiveTasks): () => Promise<void> {
  let hasStarted = false
  let isRemoved = false
  class StderrRenderer extends DefaultRenderer {
    // listr2 only checks whether stdout is a terminal, but this list is drawn on stderr.
    static override nonTTY = true

    // Draw only while the tasks run. Before that, listr2 shows a part of the list. And removing the
    // list completes its tasks, which would briefly get check marks as if they had succeeded.
    override update(): void {
      if (hasStarted && !isRemoved) super.update()
    }

    override create(): string {
      return fitToHeight(super.create(), process.stderr.rows)
    }
  }

  let remove: () => void
  const removed = new Promise<void>((resolve) => {
    remove = resolve
  })
  const { running, waiting, laterStages } = read()
  const tasks = running.map(
    (title, index): ListrTask => ({
      title: printable(title),
      async task(_, task) {
        function refresh(): void {
          task.title = printable(read().running[index] ?? title)
        }
        hasStarted = true
        refresh()
        const timer = setInterval(refresh, 100)
        await removed
        clearInterval(timer)
      },
    }),
  )
  tasks.push(...waitingTasks(waiting))
  // A stage's title is printed already, above its finished phases. A blank title only indents the
  // rest.
  const stage: ListrTask = {
    title: ' ',
    task: (_, task) => task.newListr(tasks, { concurrent: running.length }),
  }

  // listr2 takes its width from stdout, even if that is a pipe.
  if (!process.stdout.isTTY) process.stdout.columns = process.stderr.columns
  const processOutput = new ProcessOutput(process.stderr, process.stderr)
  const ended = new Listr(laterStages ? [stage, ...waitingTasks(laterStages)] : tasks, {
    concurrent: laterStages ? 1 : running.length,
    renderer: StderrRenderer,
    rendererOptions: { logger: new ListrLogger({ processOutput }), clearOutput: true },
    // Otherwise, listr2 exits at the first Ctrl-C, in the middle of a write.
    registerSignalListeners: false,
  }).run()
  return async () => {
    isRemoved = true
    remove()
    await ended
  }
}

/**
 * Cuts off the end of a list that is too tall, since listr2 can't erase what has scrolled away.
 * @param rows the terminal's height, of which the cursor needs one row. It's 0 if it isn't known.
 */
export function fitToHeight(list: string, rows: number): string {
  const lines = list.split('\n')
  if (!rows || lines.length < rows) return list
  return [...lines.slice(0, rows - 2), '…'].join('\n')
}

function waitingTasks(titles: readonly string[]): ListrTask[] {
  return titles.map((title) => ({ title: printable(title), task() {} }))
}
