import { DefaultRenderer, Listr, ListrLogger, type ListrTask, ProcessOutput } from 'listr2'
import type { Progress } from './progress.js'

/**
 * Draws a task for each stage on stderr. The running one has its HSMs, their commands and any countdown.
 * @returns a function that takes the list off the screen
 */
export function showTaskList(progress: Progress): () => Promise<void> {
  let isRemoved = false
  class StderrRenderer extends DefaultRenderer {
    // listr2 itself asks only whether stdout is a terminal.
    static override nonTTY = true

    // Removing the list ends its tasks, which would get their ticks for a moment.
    override update(): void {
      if (!isRemoved) super.update()
    }
  }

  let remove: () => void
  const removed = new Promise<void>((resolve) => {
    remove = resolve
  })
  const running: ListrTask = {
    // Without a title from the start, listr2 would draw the output below the whole list.
    title: 'Working',
    async task(_, task) {
      function refresh(): void {
        const [title = '', ...details] = progress.runningLines()
        task.title = title
        if (details.length > 0) task.output = details.join('\n')
      }
      refresh()
      const timer = setInterval(refresh, 250)
      await removed
      clearInterval(timer)
    },
  }
  const upcoming = progress.upcomingTitles().map((title) => ({ title, task() {} }))
  const processOutput = new ProcessOutput(process.stderr, process.stderr)
  const ended = new Listr([running, ...upcoming], {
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
