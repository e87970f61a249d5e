// What test/deploy uses of the validators. Each check returns its complaints.
import validateStates from 'asl-validator'
import { StateMachine } from 'aws-local-stepfunctions'
import { validate as validateDockerfile } from 'dockerfile-utils'

// Two of the packages ask for Node 22. This is all that they miss in Node 20.
Promise.withResolvers ??= () => {
  const resolvers = {}
  resolvers.promise = new Promise((resolve, reject) =>
    Object.assign(resolvers, { resolve, reject }),
  )
  return resolvers
}

export const checkDockerfile = (text) => validateDockerfile(text).map(({ message }) => message)

export const checkStateMachine = (definition) =>
  validateStates(definition).errors.map(({ Message }) => Message)

/**
 * The schema accepts unknown keys, which kubectl refuses. So a key that the schema never reads is a
 * complaint too.
 */
export const checkManifest = async (manifest) => {
  const { [manifest.kind]: Model } = await import(
    `kubernetes-models/${manifest.apiVersion}/${manifest.kind}`
  )
  const unread = new Set()
  try {
    Model.prototype.validate.call(watchReads(manifest, '', unread))
  } catch (error) {
    return [error.message]
  }
  return [...unread].map((path) => `unknown key ${path}`)
}

const watchReads = (value, path, unread) => {
  if (typeof value !== 'object' || value === null) return value
  const copy = Array.isArray(value) ? [] : {}
  for (const [key, child] of Object.entries(value)) {
    unread.add(`${path}.${key}`)
    const watched = watchReads(child, `${path}.${key}`, unread)
    const get = () => {
      unread.delete(`${path}.${key}`)
      return watched
    }
    Object.defineProperty(copy, key, { enumerable: true, get })
  }
  return copy
}

/** Runs the state machine without its waits. `runTask` takes the place of ECS. */
export const execute = (definition, runTask) => {
  const overrides = {
    taskResourceLocalHandlers: { [definition.StartAt]: runTask },
    retryIntervalOverrides: { [definition.StartAt]: 0 },
  }
  return new StateMachine(definition).run({}, { overrides }).result
}
