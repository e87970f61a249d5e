// With `alternate`, applications switch to another user, who may not see the same keys. These
// checks find that out.

import { formatCluster } from '../../clusters/cluster.js'
import { CommandLine, LockstepError, Message, waitForAll } from '../../common/errors.js'
import { formatUser, sameName, sameUser } from '../../common/hsm-user.js'
import type { Login } from '../../common/password.js'
import { foreignText } from '../../common/printable.js'
import { counted, shellWord, shortenList } from '../../common/text.js'
import type { TokenKey } from '../../hsm/hsm-client.js'
import { noKeysError } from '../../regions/logins/login.js'
import { loginsOf } from '../../regions/slots.js'
import { rulesOfLastDecision } from '../../state/decisions.js'
import { generationById } from '../../state/history.js'
import type { RegionGoal } from './goal.js'
import type { StageRun } from './run.js'

const SHOWN_COMMANDS = 10

/**
 * With `alternate`, checks that each Region's next user sees every key that the applications'
 * present user sees.
 * @throws {LockstepError} `KEYS_MISSING`
 */
export async function requireSameKeys(stage: StageRun): Promise<void> {
  const { family, history, goals } = stage
  const last = history.decisions.at(-1)
  if (!family.settings.alternate || !rulesOfLastDecision(history).needsSameKeys) return
  // If a Region's secret is empty, its applications get their login in another way. Assume that
  // they have the previous generation's user.
  const [previous] = loginsOf(family.settings, generationById(history, last?.previous))
  await waitForAll(goals.map((goal) => compareKeys(stage, goal, goal.served[0] ?? previous)))
}

/**
 * With `alternate`, adds an issue to the run's progress for each cluster on which the user sees no
 * key at all. The run goes on.
 */
export async function noteKeyless(
  { family, writer, progress }: StageRun,
  { region, clusters, logins }: RegionGoal,
): Promise<void> {
  if (!family.settings.alternate) return
  for (const cluster of clusters) {
    for (const login of logins) {
      if ((await writer.listKeys(cluster, login)).length > 0) continue
      const error = noKeysError(formatUser(login.user), cluster)
      progress.issues.push({ region: region.name, error })
    }
  }
}

async function compareKeys(
  { guard, writer }: StageRun,
  goal: RegionGoal,
  served: Login | undefined,
): Promise<void> {
  const [next] = goal.logins
  if (served === undefined || next === undefined || sameUser(served.user, next.user)) return
  const { name } = next.user
  for (const cluster of goal.clusters) {
    // If the cluster refuses the applications' present password, they have no keys to lose there.
    if (!(await guard.tryPassword(cluster, served)).works) continue
    const needed = await guard.listKeys(cluster, served)
    const usable = (await writer.listKeys(cluster, next)).filter((key) => isUsableBy(name, key))
    const references = new Set(usable.map(({ reference }) => reference))
    const missing = needed.filter(({ reference }) => !references.has(reference))
    if (missing.length === 0) continue

    const labels = shortenList(
      missing.map(({ label, reference }) => foreignText(label || reference)),
    )
    const commands = missing.map(
      ({ reference }) =>
        new CommandLine(
          `cloudhsm-cli key share --filter key-reference=${shellWord(reference)} --username ${name} --role crypto-user --cluster-id ${cluster.clusterId}`,
        ),
    )
    throw new LockstepError(
      'KEYS_MISSING',
      new Message(
        `${formatUser(next.user)} lacks ${counted(missing.length, 'key')} on ${formatCluster(cluster)}`,
        `Applications still use ${formatUser(served.user)}, which sees: ${labels}.`,
      ),
      ['Share each key, logged in as its owner:', ...commands.slice(0, SHOWN_COMMANDS)],
    )
  }
}

/**
 * Tells whether a user can use a key on every HSM. A key that is shared on only some HSMs fails on
 * the others.
 */
function isUsableBy(name: string, key: TokenKey): boolean {
  return key.users.find((user) => sameName(user.name, name))?.isEverywhere ?? key.isOnEveryHsm
}
