import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseAllDocuments } from 'yaml'
import { blockOf } from '../../docs/code-blocks.js'
import { OLD_PIN, type RecipeFixture, type RecipeRegion } from './fixture.js'
import type { KubeApi } from './kube-api.js'

const PODS = '/api/v1/namespaces/signer/pods'
const SECRETS = '/api/v1/namespaces/signer/secrets'
const DEPLOYMENTS = '/apis/apps/v1/namespaces/signer/deployments'
const EXTERNAL_SECRETS = '/apis/external-secrets.io/v1/namespaces/signer/externalsecrets'
const RBAC = '/apis/rbac.authorization.k8s.io/v1/namespaces/signer'
const POD = {
  metadata: { name: 'signer', labels: { app: 'signer' } },
  spec: { containers: [{ name: 'signer', image: 'signer' }] },
}

/** The parts of an object that the stand-ins for the controllers read. */
interface WatchedObject {
  metadata: {
    generation: number
    resourceVersion: string
    managedFields: { manager: string; fieldsV1: object }[]
  }
  spec: { replicas: number; template: object }
}

/** Adds what outlasts a test to a new cluster: the namespace, and the kind ExternalSecret. */
export async function prepareCluster(api: KubeApi): Promise<void> {
  await api.call('POST', '/api/v1/namespaces', { metadata: { name: 'signer' } })
  const schema = { openAPIV3Schema: { type: 'object' } }
  await api.call('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
    metadata: { name: 'externalsecrets.external-secrets.io' },
    spec: {
      group: 'external-secrets.io',
      scope: 'Namespaced',
      names: { kind: 'ExternalSecret', plural: 'externalsecrets' },
      versions: [{ name: 'v1', served: true, storage: true, schema }],
    },
  })
  while ((await api.call('GET', EXTERNAL_SECRETS)) === null) await sleep(100)
}

/**
 * The application in one Region's cluster, with stand-ins for the controllers, Flux and External
 * Secrets.
 */
export class KubeCluster implements AsyncDisposable {
  /** Whether there was a moment at which no pod was logged in. */
  wasDown = false
  /** Called when a hook asks External Secrets for a refresh. */
  onRefresh = async (): Promise<unknown> => undefined
  readonly #watches: { destroy(): void }[] = []
  #work: Promise<unknown> = Promise.resolve()

  constructor(
    readonly api: KubeApi,
    private readonly fixture: RecipeFixture,
    private readonly region: RecipeRegion,
  ) {}

  /** Replaces what an earlier test has left, and starts the stand-ins. */
  async deploy(replicas: number, role: object, binding: object): Promise<void> {
    const { api } = this
    for (const path of [
      PODS,
      SECRETS,
      DEPLOYMENTS,
      EXTERNAL_SECRETS,
      `${RBAC}/roles`,
      `${RBAC}/rolebindings`,
    ])
      await api.call('DELETE', path)
    await api.call('POST', `${RBAC}/roles`, role)
    await api.call('POST', `${RBAC}/rolebindings`, binding)
    const [_store, manifest] = parseAllDocuments(
      blockOf('Kubernetes without downtime', 'yaml', { index: 2 }),
    )
    const externalSecret = await api.call('POST', EXTERNAL_SECRETS, manifest?.toJS())
    await this.writePin(OLD_PIN)
    await api.call('POST', PODS, POD)
    // Scaling down doesn't delete a pod that has finished, as after an eviction.
    for (const phase of ['Failed', 'Succeeded']) await this.setOtherPod(phase.toLowerCase(), phase)
    const created: WatchedObject = await api.call('POST', DEPLOYMENTS, {
      metadata: { name: 'signer' },
      spec: { replicas, selector: { matchLabels: POD.metadata.labels }, template: POD },
    })

    let { spec } = created
    let observedGeneration = created.metadata.generation
    await this.#watch(DEPLOYMENTS, created, async (deployment) => {
      if (deployment.metadata.generation <= observedGeneration) return
      observedGeneration = deployment.metadata.generation
      const isRestart = JSON.stringify(deployment.spec.template) !== JSON.stringify(spec.template)
      if (deployment.spec.replicas === 0) this.wasDown = true
      else if (spec.replicas === 0) await this.#startPods()
      else if (isRestart && !isRemovedByFlux(deployment, 'restartedAt')) await this.#rollPods()
      if (isRemovedByFlux(deployment, 'lockstep-count')) await this.writeSavedCount(null)
      spec = deployment.spec
      await this.#reportRollout(deployment)
    })
    await this.#watch(EXTERNAL_SECRETS, externalSecret, () => this.onRefresh())
  }

  /** Returns the Secret, or null if there is none. */
  readSecret() {
    return this.api.call('GET', `${SECRETS}/signer-hsm`)
  }

  /** Returns the `USER:PASSWORD` that the Secret has. */
  async readPin(): Promise<string> {
    return atob((await this.readSecret()).data.pin)
  }

  /** Changes the Secret, or creates it. */
  async writePin(pin: string): Promise<void> {
    const secret = { metadata: { name: 'signer-hsm' }, stringData: { pin, slot: 'one' } }
    const changed = await this.api.call('PATCH', `${SECRETS}/signer-hsm`, secret)
    if (changed === null) await this.api.call('POST', SECRETS, secret)
  }

  /** Returns the number of replicas that the Deployment is set to run. */
  async readReplicas(): Promise<number> {
    return (await this.api.call('GET', `${DEPLOYMENTS}/signer`)).spec.replicas
  }

  /** Scales the Deployment as a person would, who doesn't wait for pods to end. */
  async scale(replicas: number): Promise<void> {
    if (replicas === 0) await this.api.call('DELETE', `${PODS}/signer`)
    await this.api.call('PATCH', `${DEPLOYMENTS}/signer`, { spec: { replicas } })
  }

  /**
   * Lets time pass while a hook sleeps. Only then does the pod of a Deployment without replicas end,
   * so a hook that doesn't wait for it leaves the application logged in.
   */
  async passTime(): Promise<void> {
    if ((await this.readReplicas()) > 0) return
    await this.fixture.signers[this.region].stop()
    await this.api.call('DELETE', `${PODS}/signer`)
  }

  /** Adds a pod that has the application's label but isn't the Deployment's, or changes its phase. */
  async setOtherPod(name: string, phase: string): Promise<void> {
    if ((await this.api.call('GET', `${PODS}/${name}`)) === null)
      await this.api.call('POST', PODS, { ...POD, metadata: { ...POD.metadata, name } })
    await this.api.call('PATCH', `${PODS}/${name}/status`, { status: { phase } })
  }

  /** Pauses the Deployment's rollouts, as `kubectl rollout pause` does. */
  async pause(): Promise<void> {
    await this.api.call('PATCH', `${DEPLOYMENTS}/signer`, { spec: { paused: true } })
  }

  /** Sets the annotation in which the recipe saves the number of replicas. Null removes it. */
  async writeSavedCount(value: string | null): Promise<void> {
    const metadata = { annotations: { 'lockstep-count': value } }
    await this.api.call('PATCH', `${DEPLOYMENTS}/signer`, { metadata })
  }

  /** Stops the stand-ins, and waits for the work that they have begun. */
  async [Symbol.asyncDispose](): Promise<void> {
    for (const watch of this.#watches.splice(0)) watch.destroy()
    await this.#work
  }

  /** Calls `listener` for each later change of an object, one call at a time. */
  async #watch(
    path: string,
    { metadata }: WatchedObject,
    listener: (object: WatchedObject) => Promise<unknown>,
  ): Promise<void> {
    const watch = await this.api.open(
      'GET',
      `${path}?watch=true&resourceVersion=${metadata.resourceVersion}`,
    )
    this.#watches.push(watch)
    createInterface({ input: watch })
      .on('error', () => undefined)
      .on('line', (line) => {
        this.#work = this.#work.then(() => listener(JSON.parse(line).object))
      })
  }

  async #startPods(): Promise<void> {
    await this.api.call('POST', PODS, POD)
    await this.fixture.restart(this.region)
  }

  /** Starts a new pod, and only then ends the old one. */
  async #rollPods(): Promise<void> {
    const { signers } = this.fixture
    const old = signers[this.region]
    signers[this.region] = old.sibling()
    signers[this.region].isBroken = old.isBroken
    await this.fixture.restart(this.region)
    if (!old.isLoggedIn || !signers[this.region].isLoggedIn) this.wasDown = true
    await old.stop()
  }

  async #reportRollout({ metadata, spec: { replicas } }: WatchedObject): Promise<void> {
    const ready = this.fixture.signers[this.region].isHealthy ? replicas : 0
    const reason = ready === replicas ? 'NewReplicaSetAvailable' : 'ProgressDeadlineExceeded'
    const status = {
      observedGeneration: metadata.generation,
      conditions: [{ type: 'Progressing', status: 'Unknown', reason }],
      replicas,
      updatedReplicas: replicas,
      readyReplicas: ready,
      availableReplicas: ready,
    }
    await this.api.call('PATCH', `${DEPLOYMENTS}/signer/status`, { status })
  }
}

/**
 * Tells whether kubectl has set an annotation under one of its own field managers.
 * Source: Flux's FAQ, "Why are kubectl edits rolled back by Flux?"
 */
function isRemovedByFlux({ metadata }: WatchedObject, annotation: string): boolean {
  return metadata.managedFields.some(
    ({ manager, fieldsV1 }) =>
      manager.startsWith('kubectl') && JSON.stringify(fieldsV1).includes(annotation),
  )
}
