import type { HsmUserRef } from '../../common/hsm-user.js'
import type { OpenFamily } from '../../family/family.js'

export function promptFlag({ settings }: OpenFamily, { name }: HsmUserRef): string {
  return `--current-password ${settings.alternate ? `${name}=` : ''}prompt`
}
