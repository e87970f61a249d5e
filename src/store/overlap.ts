import { realpathSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { parseResource, secretNameOf } from '../aws/access.js'
import type { UserKey } from '../common/hsm-user.js'
import { absolutePath } from '../host/folders.js'
import { formatStoreForm, idFor, type StoreForm } from './store-form.js'

/** What `{family}` and `{user}` may stand for. */
interface Names {
  readonly family: string
  readonly users: readonly UserKey[]
}

/**
 * Whether two stores may have a file or a secret in common. Another Region makes no difference,
 * since a replica has its primary's name. Of commands, only the text can be compared.
 */
export const storesOverlap = (one: StoreForm, other: StoreForm, names: Names): boolean => {
  if (one.kind === 'file' && other.kind === 'file')
    return realPath(absolutePath(one.path)) === realPath(absolutePath(other.path))
  if (one.kind !== 'secretsmanager' || other.kind !== 'secretsmanager')
    return formatStoreForm(one) === formatStoreForm(other)
  const [first, second] = [parseResource(one.id), parseResource(other.id)]
  if (first.account && second.account && first.account !== second.account) return false
  const taken = new Set(secretNames(first.id, names))
  return secretNames(second.id, names).some((name) => taken.has(name))
}

/** It follows links as far as the path exists. */
const realPath = (path: string): string => {
  try {
    return realpathSync(path)
  } catch {
    return dirname(path) === path ? path : join(realPath(dirname(path)), basename(path))
  }
}

const secretNames = (id: string, { family, users }: Names): readonly string[] => {
  const name = secretNameOf(id)
  // The ARN of one secret may end with six characters that AWS has added to its name.
  const maybeWhole = name !== id && !name.includes('{user}')
  return [name, ...(maybeWhole ? [name.replace(/-[A-Za-z0-9]{6}$/, '')] : [])]
    .map((one) => one.replaceAll('{family}', family))
    .flatMap((one) => users.map((user) => idFor(one, user)))
}
