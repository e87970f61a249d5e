// Preloaded with --import, it appends the URL of each module that the program loads to the file in MODULE_LIST.
import { appendFileSync } from 'node:fs'
import { register } from 'node:module'
import { isMainThread } from 'node:worker_threads'

if (isMainThread) register(import.meta.url)

export const load = (url, context, next) => {
  appendFileSync(process.env.MODULE_LIST, `${url}\n`)
  return next(url, context)
}
