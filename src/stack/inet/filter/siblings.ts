/** Makes one filter of those that the processors of a node have under the same name. */
import type { BorrowedMblk } from '../../streams/mblk/mblk.ts'
import type { Runtime, SiblingStacks } from '../../streams/runtime.ts'
import type { FilterOffer, Sharing } from '../ip/sharing.ts'
import { PATH_FORWARD, PATH_INPUT } from './compile.ts'
import type { DynamicSet } from './dynamic-set.ts'
import type { FilteredPacket } from './packet.ts'
import type { RateLimiter } from './rate-limiter.ts'
import type { RuleSet } from './rules/rule-set.ts'
import { isIcmpError, type Tracker } from './tracker.ts'

/** A connection is tracked where its first packet arrived. Packets that arrive elsewhere go round to find it. */
export class FilterSteering {
  private readonly sharing: Sharing
  private readonly tracker: Tracker
  private readonly isOnLink: boolean
  private readonly filter: number

  /** @param name - empty for the filter in IP */
  constructor(sharing: Sharing, name: string, tracker: Tracker, offer: FilterOffer) {
    this.sharing = sharing
    this.tracker = tracker
    this.isOnLink = name !== ''
    this.filter = [...name].reduce((hash, one) => Math.imul(hash ^ one.charCodeAt(0), 0x0100_0193), 1)
    tracker.table.shared = { tracked: sharing.tracked, filter: this.filter }
    sharing.filters.set(this.filter, offer)
  }

  /** @returns whether the packet was copied to the next processor */
  steerIfUntracked(packet: FilteredPacket, mp: BorrowedMblk, path: number, pathKey: number): boolean {
    // IP has taken the other packets of this node to their socket's processor, which tracks both directions.
    const mayBeAstray =
      this.isOnLink || path === PATH_FORWARD || (path === PATH_INPUT && packet.isIcmp && isIcmpError(packet))
    return mayBeAstray && this.tracker.mayBeOnOtherProcessor(packet) && this.steerToNext(mp, pathKey)
  }

  steerToNext(mp: BorrowedMblk, pathKey: number): boolean {
    return this.sharing.steerToFilter(this.filter, pathKey, mp)
  }

  close(): void {
    this.sharing.filters.delete(this.filter)
    this.tracker.table.sweep(Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY)
  }
}

/** Gives new dynamic sets and meters their memory, which all processors share. @returns the old ones too */
export function openSets(rules: RuleSet, { identity, siblings }: Runtime, filter: string): DynamicSet[] {
  return [...rules].flatMap(([table, { sets }]) =>
    [...sets.values()].flatMap(({ name, size, dynamic }) => {
      const key = `filter ${filter} ${table} set ${name} ${size}`
      dynamic?.open(identity, bytes => siblings?.memory(key, bytes) ?? new ArrayBuffer(bytes))
      return dynamic ?? []
    }),
  )
}

/** Shares each `limit` that is not in a set. @param filter - a name that only this filter has */
export function shareLimits(rules: RuleSet, siblings: SiblingStacks, filter: string): void {
  for (const [table, { limits, chains }] of rules) {
    const share = (limiter: RateLimiter, key: string): void => {
      if (!limiter.isShared) limiter.share(siblings.number(`filter ${filter} ${table} ${key}`).value)
    }
    for (const [name, limiter] of limits) share(limiter, `limit ${name}`)
    for (const { handle, statements } of [...chains.values()].flatMap(chain => chain.rules))
      for (const [at, one] of statements.entries())
        if (one.kind === 'limit') share(one.limiter, `rule ${handle} ${at}`)
  }
}
