/**
 * An authority's revocation list (RFC 5280 §5). Nodes refuse a list with a lower number than the one that they hold, so
 * the number is above the last one saved, above that of each list that a node shows, and at least the time of day:
 * tables up to 0.6.0 have no number, and their lists were numbered by the time.
 */
import { createHash } from 'node:crypto'
import { certificatesPem, parseCertificates } from '../../../../distributed/trust/certificates/certificate.ts'
import type { KeyHolder } from '../../../../distributed/trust/certificates/issue.ts'
import { isOlderList } from '../../../../distributed/trust/certificates/issuer-lists.ts'
import {
  isListOf,
  makeRevocationList,
  parseRevocationList,
  type Revocation,
  type RevocationList,
} from '../../../../distributed/trust/certificates/revocation-list.ts'
import { toPem } from '../../../../stack/base/text/pem.ts'
import { listedTimeOf } from './last-certificate.ts'
import type { AuthorityRecords } from './records.ts'

/** Age at which the list is signed again, in ms. It is valid for a day. */
const LIST_MS = 3_600_000
/** Largest list in a receipt. It is encoded twice, and a request has at most 64 KiB. */
const HELD_BYTES_MAX = 32 * 1024

export interface SignedList {
  readonly der: Uint8Array
  /** The list, followed by its signer's certificate. */
  readonly pem: string
  readonly digest: string
  readonly createdMs: number
}

/** A node's report of its revocation lists. */
export interface ListReceipt {
  /** Digest of the list that the node has just applied; null if it refused that list. */
  readonly applied: string | null
  /** After a refusal, the list that the node holds, in base64. A bare number could be made up; a list is signed. */
  readonly held: string | null
}

const digestOfList = (pem: string): string => createHash('sha256').update(pem).digest('base64url')

/** @param pem - the list that the node has fetched @param lists - those in force, by the hash of their signer's key */
export function receiptFor(
  pem: string,
  isApplied: boolean,
  lists: ReadonlyMap<string, RevocationList>,
): ListReceipt {
  if (isApplied) return { applied: digestOfList(pem), held: null }
  const der = lists.get(parseCertificates(pem)[0]!.keyHash)?.der
  const fits = der !== undefined && der.length <= HELD_BYTES_MAX
  return { applied: null, held: fits ? Buffer.from(der).toString('base64') : null }
}

export class RevocationLists {
  private readonly signer: KeyHolder
  private readonly records: AuthorityRecords
  private list: SignedList | null = null

  constructor(signer: KeyHolder, records: AuthorityRecords) {
    this.signer = signer
    this.records = records
  }

  /** Call this when the entries have changed. */
  invalidate(): void {
    this.list = null
  }

  /** A new list changes the tables. */
  current(nowMs: number): SignedList {
    const { signer, records, list } = this
    if (list !== null && nowMs >= list.createdMs && nowMs < list.createdMs + LIST_MS) return list
    const time = BigInt(Math.floor(nowMs))
    const number = time > records.listNumber ? time : records.listNumber + 1n
    const der = makeRevocationList(signer, this.entries(nowMs), { nowMs, number, namesNodes: true })
    const pem = toPem('X509 CRL', der) + certificatesPem(signer.chain)
    records.listNumber = number
    records.changes++
    this.list = { der, pem, digest: digestOfList(pem), createdMs: nowMs }
    return this.list
  }

  private entries(nowMs: number): Revocation[] {
    const { records } = this
    const admitted = records.admittedNodes()
    return [...records.certificates.values()].flatMap((record): Revocation | [] => {
      const { kind, name, serial, revoked } = record
      if (revoked === null) return []
      if (kind !== 'node') return records.isExpired(record, nowMs) ? [] : { serial, ...revoked }
      const atMs = listedTimeOf(record, admitted.has(name) ? records.nodes.get(name) : undefined)
      return { serial, ...revoked, atMs, holder: `putnext:node:${name}` }
    })
  }

  /** Makes the next list newer than the node's. @returns whether the node has applied the current list */
  accept({ applied, held }: ListReceipt): boolean {
    const { signer, records } = this
    if (applied === this.list?.digest) return true
    if (held === null) return false
    const list = parseRevocationList(Buffer.from(held, 'base64'), 'the list in the receipt')
    if (list.number < records.listNumber || !isListOf(list, signer.chain[0]!)) return false
    if (this.list !== null && !isOlderList(parseRevocationList(this.list.der), list)) return false
    records.listNumber = list.number
    this.invalidate()
    return false
  }
}
