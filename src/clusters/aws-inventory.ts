import { accountOf } from '../aws/access.js'
import { ApiFailure } from '../aws/failure.js'
import type { Advice } from '../common/errors.js'
import { type Cluster, isDeleted, requireDistinctAddresses } from './cluster.js'
import type { Discovery } from './discovery/discovery.js'
import type { Place } from './discovery/ports.js'
import { unansweredIn } from './discovery/region-problems.js'
import type { Inventory, KnownCluster, Listing } from './inventory.js'
import { type Aws, placesFor } from './open-aws.js'

const DELETED: Listing = { kind: 'listed', state: 'DELETED', hsms: [] }

/** @param discovery answers the first call, so that a Region that didn't answer isn't waited for twice */
export const awsInventory = (aws: Aws, discovery: Discovery | null = null): Inventory => {
  let unused = discovery
  return {
    async list(clusters) {
      const [fresh, describe] = [unused, cachedDescribe(aws)]
      unused = null
      const answers = await Promise.all(
        clusters.map(async (known) => ({
          known,
          found: (fresh && discovered(fresh, known)) ?? (await lookUp(aws, describe, known)),
        })),
      )
      requireDistinctAddresses(answers.flatMap(({ found }) => ('kind' in found ? [] : [found])))
      return new Map(answers.map(({ known, found }) => [known.clusterId, 'kind' in found ? found : listingOf(found)]))
    },
  }
}

const listingOf = (cluster: Cluster): Listing =>
  isDeleted(cluster) ? DELETED : { kind: 'listed', state: cluster.state, hsms: cluster.hsms }

const formatAdvice = (step: Advice): string =>
  typeof step === 'string' ? step : [step.text, ...('command' in step ? [step.command] : [])].join(': ')

const noAnswer = (error: string, advice: readonly Advice[] = []): Listing => ({
  kind: 'no-answer',
  detail: [error, ...advice.map(formatAdvice)].join('; '),
})

const discovered = (discovery: Discovery, { clusterId, region }: KnownCluster): Cluster | Listing | undefined => {
  const found = discovery.clusters.find((cluster) => cluster.clusterId === clusterId && cluster.region === region)
  const [problem] = unansweredIn(discovery, region)
  return found ?? (problem && noAnswer(problem.error, problem.advice))
}

type Describe = (place: Place) => Promise<readonly Cluster[] | ApiFailure>

/** Clusters in one place share a request. */
const cachedDescribe = ({ api, scope }: Aws): Describe => {
  const answers = new Map<string, ReturnType<Describe>>()
  const describe: Describe = async (place) => {
    try {
      const region = await api.open(place, scope.endpointUrl)
      return await region.describeClusters().finally(() => region.close())
    } catch (error) {
      if (error instanceof ApiFailure) return error
      throw error
    }
  }
  return (place) => {
    const key = JSON.stringify(place)
    const answer = answers.get(key) ?? describe(place)
    answers.set(key, answer)
    return answer
  }
}

const lookUp = async (aws: Aws, describe: Describe, known: KnownCluster): Promise<Cluster | Listing> => {
  const places = placesFor(aws.scope, known)
  const answers = await Promise.all(places.map(describe))
  const listed = answers.flatMap((answer) => (answer instanceof ApiFailure ? [] : answer))
  const found = listed.find(({ clusterId }) => clusterId === known.clusterId)
  if (found !== undefined) return found

  // A missing cluster is deleted only if its own account answered.
  const answering = places.filter((_, index) => !(answers[index] instanceof ApiFailure))
  const callers = await Promise.all(answering.map((place) => place.roleArn ?? aws.callerAt(place)))
  if (known.account !== null && callers.map(accountOf).includes(known.account)) return DELETED
  const failure = answers.find((answer) => answer instanceof ApiFailure)
  return failure === undefined ? { kind: 'not-found' } : noAnswer(failure.message, failure.advice)
}
