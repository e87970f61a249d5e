/** The first promise that a scenario has broken, by its number in docs/architecture.md. */
export interface Violation {
  readonly promise:
    | 1
    | 2
    | 3
    | 4
    | 5
    | 6
    | 7
    | 8
    | 9
    | 10
    | 11
    | 12
    | 'of the schedule'
    | 'of the command'
    | 'of the plan'
    | 'of the history'
  readonly reason: string
}
