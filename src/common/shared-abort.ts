import { setMaxListeners } from 'node:events'

/** For any number of listeners. With a plain controller, Node warns of a leak at the eleventh. */
export const sharedAbortController = (): AbortController => {
  const controller = new AbortController()
  setMaxListeners(0, controller.signal)
  return controller
}
