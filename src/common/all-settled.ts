/** Works like `Promise.all`, but waits for all before it throws, so that nothing is still running then. */
export async function allSettled<T>(work: readonly Promise<T>[]): Promise<T[]> {
  await Promise.allSettled(work)
  return Promise.all(work)
}
