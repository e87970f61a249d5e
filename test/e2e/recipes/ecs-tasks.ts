import type { RecipeFixture, RecipeRegion } from './fixture.js'

/** The most tasks that ListTasks returns, and that DescribeTasks takes. */
const LIMIT = 100

/**
 * The tasks of one Region's service behind a load balancer. After the service is set to 0, the
 * application stays logged in until its last task has drained. No time passes here: a task has
 * drained once a hook waits for it.
 */
export class EcsTasks {
  /**
   * How many waits fail first. The AWS CLI then exits as it does when it gives up after ten
   * minutes.
   */
  waitsThatGiveUp = 0
  /** Whether the circuit breaker rolls each new deployment back, so that the earlier tasks go on. */
  rollsBack = false
  /** The service's `deploymentController`. ECS may leave it out if it's ECS's own. */
  controller: { type: string } | undefined = { type: 'ECS' }
  /** The IDs of the deployment that was begun last, and of the one that has ended up as primary. */
  readonly deployments = { begun: 1, primary: 1 }
  #tasks: { taskArn: string; desiredStatus: string; lastStatus: string }[] = []
  #desiredCount = 0

  constructor(
    private readonly fixture: RecipeFixture,
    private readonly region: RecipeRegion,
    count: number,
  ) {
    this.#replaceTasks(count)
  }

  /** Drains or replaces the tasks, as ECS does after an UpdateService. */
  async update(input: { desiredCount: number; forceNewDeployment?: boolean }): Promise<void> {
    if (input.forceNewDeployment) {
      this.deployments.begun += 1
      if (this.rollsBack) return
      this.deployments.primary = this.deployments.begun
    }
    if (input.desiredCount === 0) {
      this.#desiredCount = 0
      // The scheduler takes a while, so only every other task begins to drain at once.
      for (const task of this.#tasks.filter((_, index) => index % 2 === 0))
        task.desiredStatus = 'STOPPED'
    } else if (this.#desiredCount === 0 || input.forceNewDeployment) {
      this.#replaceTasks(input.desiredCount)
      await this.fixture.restart(this.region)
    }
  }

  /** Forgets all tasks, as ECS does a while after they have stopped. */
  forget(): void {
    this.#tasks = []
  }

  /** Answers ListTasks. */
  list({ desiredStatus = 'RUNNING', nextToken = '0' }) {
    const start = Number(nextToken)
    const page = this.#tasks.slice(start, start + LIMIT)
    return {
      taskArns: page
        .filter((task) => task.desiredStatus === desiredStatus)
        .map(({ taskArn }) => taskArn),
      ...(start + LIMIT < this.#tasks.length && { nextToken: String(start + LIMIT) }),
    }
  }

  /** Answers DescribeTasks, which `aws ecs wait tasks-stopped` calls. */
  async describe({ tasks: arns }: { tasks: string[] }) {
    if (arns.length === 0 || arns.length > LIMIT) throw new Error(`can't take ${arns.length} tasks`)
    if (this.#desiredCount > 0) throw new Error("the service isn't stopping")
    if (this.waitsThatGiveUp > 0) {
      this.waitsThatGiveUp -= 1
      throw new Error('the tasks are still draining')
    }
    const tasks = this.#tasks.filter(({ taskArn }) => arns.includes(taskArn))
    for (const task of tasks) task.lastStatus = 'STOPPED'
    if (this.#tasks.every(({ lastStatus }) => lastStatus === 'STOPPED'))
      await this.fixture.signers[this.region].stop()
    return { tasks }
  }

  #replaceTasks(count: number): void {
    this.#desiredCount = count
    this.#tasks = Array.from({ length: count }, (_, index) => ({
      taskArn: `arn:aws:ecs:${this.region}:111122223333:task/apps/${index}`,
      desiredStatus: 'RUNNING',
      lastStatus: 'RUNNING',
    }))
  }
}
