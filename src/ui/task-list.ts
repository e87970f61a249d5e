import { DefaultRenderer, Listr, ListrLogger, type ListrTask, ProcessOutput } from 'listr2'
import { NO_REPEATED_FLAGS } from '../common/repeated-flags.js'
import { drawLines } from './lines.js'
import type { Progress } from './progress.js'

/**
 * Draws an animated list on stderr: the running stage with its HSMs, their commands and any
 * countdown, followed by the stages that haven't started.
 * @returns a function that takes the list off the screen
 */
export function showTaskList(progress: Progress): () => Promise<void> {
  let isRemoved = false
  class StderrRenderer extends DefaultRenderer {
    // listr2 only checks whether stdout is a terminal, but this list is drawn on stderr.
    static override nonTTY = true

    // Removing the list completes its tasks. Stop drawing then, or they would briefly get check
    // marks as if they had succeeded.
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
        // The stream has no width here, because listr2 wraps the lines itself.
        const [title = '', ...details] = drawLines(progress.runningLines(), NO_REPEATED_FLAGS, {
          isTTY: true,
        })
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
