/** Definitions shared by the atomic commit protocols among a few sites. Sites are numbered from 0; site 0 starts. */

export interface Envelope<M> {
  readonly from: number
  readonly to: number
  readonly message: M
}

/** A protocol core's response to an event. */
export interface SiteStep<S, M> {
  /** The site's new state. Its `kept` must be durable before `sendAfterSync` is sent; the rest is volatile. */
  readonly site: S
  readonly sendAfterSync: readonly Envelope<M>[]
}

/** A set of sites, as a bitmask. */
export type SiteSet = number

export const setOf = (...sites: readonly number[]): SiteSet =>
  sites.reduce((set, site) => set | (1 << site), 0)
export const allSites = (count: number): SiteSet => 2 ** count - 1
export const has = (set: SiteSet, site: number): boolean => (set & (1 << site)) !== 0

export function siteCount(set: SiteSet): number {
  let size = 0
  for (let left = set; left !== 0; left &= left - 1) size++
  return size
}

export function* sitesOf(set: SiteSet): Generator<number> {
  for (let site = 0; set >> site !== 0; site++) if (has(set, site)) yield site
}

/** The same message to several sites. */
export const toAll = <M>(from: number, sites: SiteSet, message: M): Envelope<M>[] =>
  [...sitesOf(sites & ~setOf(from))].map(to => ({ from, to, message }))
