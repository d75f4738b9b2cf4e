/**
 * Outcomes of the last transactions that this store took part in. A late or duplicate query or decision finds the
 * outcome here and changes nothing. Manual decisions are kept apart until the coordinator confirms them.
 */
import { BoundedMap } from '../../../stack/base/bounded-map.ts'
import { type Decide, type DecisionRecord, type Prepare, TXN_ID_BYTES } from '../protocol/store-types.ts'

/**
 * Maximum decisions kept. A message about an older transaction is treated as new; by then its coordinator has long
 * given up.
 */
const DECISIONS_MAX = 10_000

export class Decisions {
  private readonly decided = new BoundedMap<string, DecisionRecord>(DECISIONS_MAX)
  /**
   * Manual decisions, with the same size limit. Kept separately, so that later decisions cannot evict them before an
   * operator sees them.
   */
  private readonly manual = new BoundedMap<string, DecisionRecord>(DECISIONS_MAX)

  /** ID of the last decision that was added, apart from manual ones. */
  latest: Uint8Array = new Uint8Array(TXN_ID_BYTES)

  /** Whether no decision has been evicted that was added after this one. */
  hasAllAfter(name: string): boolean {
    return this.decided.size < DECISIONS_MAX || this.decided.has(name)
  }

  has(name: string): boolean {
    return this.get(name) !== undefined
  }

  get(name: string): DecisionRecord | undefined {
    return this.manual.get(name) ?? this.decided.get(name)
  }

  /**
   * @returns the coordinator's decision; null if it is not known. A manual decision does not count, since it proves
   * nothing to other stores
   */
  outcomeOf(name: string): boolean | null {
    const known = this.get(name)
    return known === undefined || known.byHand !== null ? null : known.isCommitted
  }

  all(): DecisionRecord[] {
    return [...this.manual.values(), ...this.decided.values()]
  }

  /** @param prepared - the prepared part that awaited this decision; null if there was none */
  add(name: string, { id, isCommitted, byHand }: Decide, prepared: Prepare | null): void {
    const known = this.get(name)
    if (known === undefined) {
      const { coordinator, atMs } = prepared ?? {}
      const hand =
        byHand && coordinator !== undefined ? { coordinator, atMs: atMs!, isContradicted: false } : null
      this.restore(name, { id, isCommitted, byHand: hand })
    } else if (known.byHand !== null) {
      const byHand = isCommitted === known.isCommitted ? null : { ...known.byHand, isContradicted: true }
      this.restore(name, { ...known, byHand })
    }
  }

  restore(name: string, decided: DecisionRecord): void {
    if (decided.byHand === null) {
      this.manual.delete(name)
      this.latest = decided.id
    }
    const table = decided.byHand === null ? this.decided : this.manual
    table.set(name, decided)
  }
}
