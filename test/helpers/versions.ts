import type { UserKey } from '../../src/common/hsm-user.js'
import type { ClusterId, RotationId } from '../../src/common/ids.js'
import { Secret } from '../../src/common/secret.js'
import type { Store, Version } from '../../src/store/store.js'

export const APP = 'CU:app' as UserKey

export const idOf = (name: string): string => name.padEnd(32, '-')

/** A version with the password `TEST-SECRET-name`. */
export const versionOf = (name: string, fields: Partial<Version> = {}): Version => ({
  versionId: idOf(name),
  password: new Secret(`TEST-SECRET-${name}`),
  rotationId: 'r-20260301-031500-aaaa' as RotationId,
  clusters: ['cluster-aaaaaaaaaaa' as ClusterId],
  createdAt: '2026-03-01T03:15:00.000Z',
  ...fields,
})

/** The password under each label that has a version, without `TEST-SECRET-`. */
export const passwordsOf = async (store: Store, user = APP): Promise<Record<string, string | undefined>> =>
  Object.fromEntries(
    Object.entries(await store.read(user)).flatMap(([label, version]) =>
      version === null ? [] : [[label, version.password?.reveal().replace('TEST-SECRET-', '') ?? 'none']],
    ),
  )
