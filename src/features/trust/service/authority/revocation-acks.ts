/** Tracks which nodes have confirmed the latest revocation. Times are the authority's running time, in ms. */
import { type AuthorityRecords, CERTIFICATES_PER_KIND_MAX } from './records.ts'

/** Most nodes that one message names. */
const NAMED_MAX = 10

/** A node that may still admit a revoked certificate. */
export interface UnconfirmedNode {
  readonly name: string
  /** False if it has never confirmed a list. */
  readonly sendsReceipts: boolean
}

export function namesText(names: readonly string[]): string {
  const more = names.length - NAMED_MAX
  return names.slice(0, NAMED_MAX).join(', ') + (more > 0 ? ` and ${more} more` : '')
}

export class RevocationAcks {
  private readonly records: AuthorityRecords
  /** For each node that owes a receipt, the time of its oldest unconfirmed revocation, or of the authority's start. */
  private readonly owedSince = new Map<string, number>()

  constructor(records: AuthorityRecords) {
    this.records = records
    for (const [name, state] of records.receipts)
      if (state === 'owed') this.owedSince.set(name, records.runMs)
  }

  /** Call this after a revocation. */
  expectReceipts(): void {
    const { records, owedSince } = this
    const { receipts } = records
    const admitted = records.admittedNodes()
    for (const table of [receipts, owedSince])
      for (const name of table.keys()) if (!admitted.has(name)) table.delete(name)
    for (const name of admitted) {
      const state = receipts.get(name) ?? 'never'
      receipts.set(name, state === 'never' ? 'never' : 'owed')
      if (state === 'given') owedSince.set(name, records.runMs)
    }
  }

  /** Notes that a node has applied the current list. */
  confirm(name: string): void {
    const { records } = this
    const state = records.receipts.get(name)
    if (state === 'given' || (state === undefined && records.receipts.size >= CERTIFICATES_PER_KIND_MAX))
      return
    records.receipts.set(name, 'given')
    records.changes++
    this.owedSince.delete(name)
  }

  get isComplete(): boolean {
    return this.owedSince.size === 0
  }

  unconfirmed(): UnconfirmedNode[] {
    return [...this.records.receipts]
      .flatMap(([name, state]) => (state === 'given' ? [] : { name, sendsReceipts: state === 'owed' }))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  /** The nodes that have owed a receipt for longer than `limitMs`, except those whose certificates have all expired. */
  overdue(limitMs: number, nowMs: number): string[] {
    const { records } = this
    const late = new Set(
      [...this.owedSince].flatMap(([name, ms]) => (records.runMs - ms > limitMs ? name : [])),
    )
    if (late.size === 0) return []
    const valid = [...records.certificates.values()].filter(
      one => one.kind === 'node' && late.has(one.name) && !records.isExpired(one, nowMs),
    )
    return [...new Set(valid.map(({ name }) => name))].sort()
  }
}
