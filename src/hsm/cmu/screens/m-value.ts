/**
 * Service 3 covers creating, deleting and changing users. AWS doesn't document service 2, but the vendor's published
 * source calls it cloning, so it may apply to `syncUser`.
 */
export const SERVICE = { change: 3, replicate: 2 } as const

const LINE = /^\s*MValue of service (\d+)\[\w*\] on server (\d+) : \[(\d+)\]\s*$/gm

/**
 * Reads the reply of `getMValue <service>`: approvals needed, by server ID. A server without a readable line is left out.
 * Source: AWS CloudHSM User Guide, quorum authentication, `getMValue`.
 */
export const parseMValue = (text: string, service: number): ReadonlyMap<number, number> =>
  new Map(
    [...text.matchAll(LINE)]
      .filter((match) => Number(match[1]) === service)
      .map((match) => [Number(match[2]), Number(match[3])]),
  )
