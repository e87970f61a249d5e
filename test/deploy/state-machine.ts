import { type Document, deployFile, stackOf, validators } from './files.js'

/** How `ecs:runTask.sync` fails. */
export const taskError = (name: string, cause: string): Error =>
  Object.assign(new Error(cause), { name })

/**
 * ECS's description of a stopped task, shortened. GuardDuty adds a container like the first one.
 */
export const exited = (exitCode: number): Error => {
  const Containers = [
    { ExitCode: 0, LastStatus: 'STOPPED', Name: 'aws-guardduty-agent' },
    { ExitCode: exitCode, LastStatus: 'STOPPED', Name: 'lockstep' },
  ]
  return taskError(
    'States.TaskFailed',
    JSON.stringify({ Containers, StopCode: 'EssentialContainerExited' }),
  )
}

/**
 * Starts the state machine of scheduler.yaml as its schedule does.
 * @param runTask gets the container's command
 * @returns null if the execution succeeds, or the problems in its cause
 */
export const runSchedule = async (
  families: string[],
  runTask: (command: string[]) => Promise<void>,
) => {
  const { Schedule, StateMachine, Task } = stackOf(deployFile('scheduler.yaml'), {
    Families: families,
  })
  const { execute } = await validators()
  const run = async ({ Overrides }: Document) => {
    const isOurs = ({ Name }: Document) => Name === Task.ContainerDefinitions[0].Name
    await runTask(Overrides.ContainerOverrides.find(isOurs).Command)
    return {}
  }
  try {
    await execute(StateMachine.Definition, JSON.parse(Schedule.Target.Input), run)
    return null
  } catch (error) {
    const { cause } = error as { cause?: Error }
    if (cause?.name !== 'OperatorNeeded') throw error
    return JSON.parse(cause.message)
  }
}
