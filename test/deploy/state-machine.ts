import { type Document, deployFile, stackOf, validators } from './files.js'

/** How `ecs:runTask.sync` fails. */
export const taskError = (name: string): Error => Object.assign(new Error(name), { name })

/**
 * Starts a state machine of scheduler.yaml as its schedule does.
 * @param runTask gets the container of the task that the state machine names
 * @returns null if the execution succeeds, or the name of its error
 */
export const runSchedule = async (
  schedule: 'RotateSchedule' | 'CheckSchedule',
  runTask: (container: Document) => Promise<void>,
): Promise<string | null> => {
  const stack = stackOf(deployFile('scheduler.yaml'))
  const { execute } = await validators()
  const run = async ({ TaskDefinition }: Document) => {
    await runTask(stack[TaskDefinition].ContainerDefinitions[0])
    return {}
  }
  try {
    await execute(stack[stack[schedule].Target.Arn].Definition, run)
    return null
  } catch (error) {
    const { cause } = error as { cause?: Error }
    if (cause === undefined) throw error
    return cause.name
  }
}
