/**
 * Like `Promise.all`, but waits for all before it throws, so that nothing is still running then.
 */
export const allSettled = async (work: readonly Promise<unknown>[]): Promise<void> => {
  for (const result of await Promise.allSettled(work))
    if (result.status === 'rejected') throw result.reason
}
