import assert from 'node:assert/strict'
import { type Additions, type Deployment, PASSWORDS, SOURCE, STANDBY } from './deployment.js'
import type { Scene } from './play.js'

interface MainCommand {
  readonly line: string
  readonly additions: Additions
  /** The user as whom the command must log in. */
  readonly user: string
  /** Asserts what exit code 0 promises. */
  assertDone(deployment: Deployment): Promise<void>
}

/** The main command of each row of the verdict. */
export const MAIN_COMMANDS: Readonly<Record<Scene['group'], MainCommand>> = {
  check: {
    line: 'check --no-keys',
    additions: {},
    user: 'CU:app',
    assertDone: (deployment) => deployment.assertApplicationsWork(),
  },
  change: { line: 'rotate:start -y', additions: {}, user: 'CO:admin', assertDone: assertRotated },
  alternate: {
    line: 'rotate:start -y',
    additions: { settings: { users: ['app', 'app2'], alternate: true } },
    user: 'CO:admin',
    async assertDone(deployment) {
      await assertRotated(deployment)
      await deployment.assertSharedKey('data')
    },
  },
  keys: {
    line: 'keys:sync -y',
    additions: {
      source: { keys: [{ label: 'new', type: 'aes', owner: 'app', sharedWith: ['app2'] }] },
    },
    user: 'CU:app',
    assertDone: (deployment) => deployment.assertSharedKey('new'),
  },
  verify: {
    line: 'users:verify --user batch --password env:OLD',
    additions: {},
    user: 'CU:batch',
    assertDone: (deployment) => deployment.assertAccepted('batch', PASSWORDS.OLD),
  },
  set: {
    line: 'users:set-password -y --user batch --password env:NEW',
    additions: {},
    user: 'CO:admin',
    assertDone: (deployment) => deployment.assertAccepted('batch', PASSWORDS.NEW),
  },
  sync: {
    line: `users:sync -y --user batch --from ${SOURCE.region} --to ${STANDBY.region}`,
    additions: { standby: { users: [{ type: 'CU', name: 'batch', absent: true }] } },
    user: 'CO:admin',
    assertDone: (deployment) => deployment.assertAccepted('batch', PASSWORDS.OLD),
  },
}

/** Makes a scene for the main command of each of these rows. */
export function forGroups(
  groups: readonly Scene['group'][],
  name: string,
  play: (deployment: Deployment, command: MainCommand) => Promise<void>,
): Scene[] {
  return groups.map((group) => {
    const command = MAIN_COMMANDS[group]
    return {
      group,
      name,
      additions: command.additions,
      play: (deployment) => play(deployment, command),
    }
  })
}

async function assertRotated(deployment: Deployment): Promise<void> {
  for (const cluster of [SOURCE, STANDBY]) {
    const { password } = await deployment.readPublished(cluster)
    assert.ok(password !== PASSWORDS.OLD, `the secret in ${cluster.region} hasn't changed`)
  }
  await deployment.assertApplicationsWork()
}
