/** The operator was asked, and didn't agree. */
export type QuestionsProblem =
  | {
      code: 'INTERRUPTED'
      reason: 'at-prompt' | 'before-changes' | 'watching' | 'replicating' | 'copying'
    }
  | { code: 'DECLINED'; reason: 'sign' }
  | {
      code: 'DECLINED'
      reason: 'unlock'
      clusterId: string
      holder: { pid: number; host: string } | null
    }
