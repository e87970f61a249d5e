declare module 'dynalite' {
  import type { Server } from 'node:http'
  /** An in-memory DynamoDB that isn't listening yet. */
  const dynalite: (options: {
    readonly createTableMs: number
    readonly deleteTableMs: number
  }) => Server
  export default dynalite
}
