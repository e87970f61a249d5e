import { setMaxListeners } from 'node:events'

/** What any number of others may listen to: Node takes more than ten who do for a mistake, and warns on the screen. */
export const heardByMany = (): AbortController => {
  const controller = new AbortController()
  setMaxListeners(0, controller.signal)
  return controller
}
