// Lets the families of one command share what AWS has listed. AWS lists a whole Region at once, and
// years of backups fill many pages, so each further family would repeat dozens of calls.

/** What AWS can list. */
type ListingKind = 'clusters' | 'backups' | 'regions'

/**
 * Keeps a run's successful listings, for each Region and identity. It keeps nothing until `enable`
 * is called.
 */
export class ListingCache {
  readonly #listings = new Map<string, Promise<readonly unknown[]>>()
  #isEnabled = false

  /**
   * Turns the cache on for the rest of the run. Only a command that changes nothing may do that. A
   * change with an outdated list could miss an HSM, which would then keep its password.
   */
  enable(): void {
    this.#isEnabled = true
  }

  /**
   * Returns an earlier listing, waits for one that is in progress, or else calls `list`. If another
   * caller's listing fails, this calls `list` too, so that one error doesn't spread to all families.
   * @param scope the `scopeKey` of the Region and identity
   */
  get<Item>(
    kind: ListingKind,
    scope: string,
    list: () => Promise<readonly Item[]>,
  ): Promise<readonly Item[]> {
    if (!this.#isEnabled) return list()
    const key = `${kind} ${scope}`
    const earlier = this.#listings.get(key) as Promise<readonly Item[]> | undefined
    return earlier?.catch(() => this.#listAndKeep(key, list)) ?? this.#listAndKeep(key, list)
  }

  /** Drops a listing, so that the next `get` asks AWS again. */
  forget(kind: ListingKind, scope: string): void {
    this.#listings.delete(`${kind} ${scope}`)
  }

  #listAndKeep<Item>(key: string, list: () => Promise<readonly Item[]>): Promise<readonly Item[]> {
    const listing = list()
    this.#listings.set(key, listing)
    return listing
  }
}
