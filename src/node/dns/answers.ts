/**
 * Answers DNS queries, working directly on bytes. A repeated query is answered from a cached message, which costs a
 * hash, a comparison and a copy, and allocates nothing. A change of the zone discards all cached messages.
 */

import { u16 } from '../../stack/base/bytes.ts'
import { type CopyContext, copyBytes } from '../../stack/streams/mblk/copy.ts'
import { FLAG, HEADER_BYTES, LOWER, RCODE, TYPE, UDP_BYTES } from './constants.ts'
import { appendOpt } from './edns.ts'
import { readName } from './names-text.ts'
import { DnsQuestion } from './question.ts'
import { type DnsRecord, DnsWriter } from './writer.ts'

/** Maximum prepared answers, one per name and type: about a megabyte. */
const PREPARED_MAX = 4_096

/** The result of {@link DnsAnswers.answer} if there is nothing to send. */
export const DROP = 0
/** Result meaning that the query should be forwarded to other servers. */
export const FORWARD = -1

export interface ZoneAnswer {
  readonly rcode: number
  readonly answers: readonly DnsRecord[]
  /** Records that the client would ask for next. */
  readonly additional: readonly DnsRecord[]
}

/** The names for which a server has authority. All are in lower case. */
export interface DnsZone {
  readonly soa: DnsRecord
  /** Whether earlier answers may be wrong by now. The server then calls {@link invalidate}. */
  readonly isStale: boolean
  invalidate(): void
  /** @returns null if the query should be forwarded */
  find(name: string, type: number): ZoneAnswer | null
  /** Whether a negative answer for the name comes with {@link soa}. */
  has(name: string): boolean
  hasNamesBelow(name: string): boolean
}

interface PreparedAnswer {
  /** Name in lower case, type and class. */
  readonly question: Uint8Array
  /** The whole message, and a short form without the records that were not asked for. */
  readonly full: Uint8Array
  readonly short: Uint8Array
  /**
   * Size of each address record, in bytes, for rotating the addresses on each query. 0 if there is at most one address.
   */
  readonly recordBytes: number
  readonly recordCount: number
  first: number
  /** Next entry with the same hash. */
  readonly next: PreparedAnswer | null
}

const ADDRESS_RECORD_BYTES: Readonly<Record<number, number>> = { [TYPE.A]: 16, [TYPE.AAAA]: 28 }

export class DnsAnswers {
  private readonly zone: DnsZone
  private readonly copies: CopyContext
  /** Whether queries for other names are forwarded. */
  private readonly forwards: boolean
  private readonly prepared = new Map<number, PreparedAnswer>()
  readonly question = new DnsQuestion()

  /** @param copies - the arena in which copies are counted */
  constructor(zone: DnsZone, copies: CopyContext, forwards: boolean) {
    this.zone = zone
    this.copies = copies
    this.forwards = forwards
  }

  /** Discards all prepared answers after the zone has changed. */
  invalidate(): void {
    this.prepared.clear()
    this.zone.invalidate()
  }

  /**
   * Answers the query from `at` to `end`.
   * @param into - has room for `capacity` bytes from `to` on
   * @param isStream - the query came over TCP, so only `capacity` limits the answer
   * @returns the answer's size in bytes; or {@link DROP}, {@link FORWARD}
   */
  answer(
    query: Uint8Array,
    at: number,
    end: number,
    into: Uint8Array,
    to: number,
    capacity: number,
    isStream = false,
  ): number {
    if (this.zone.isStale) this.invalidate()
    const { question } = this
    const rcode = question.read(query, at, end)
    if (rcode < 0) return DROP
    if (rcode !== RCODE.NOERROR) return this.refuse(query, at, into, to, rcode)
    const known = this.find(query) ?? this.prepare(query, at, end)
    if (known === FORWARD) return this.forwards ? FORWARD : this.refuse(query, at, into, to, RCODE.REFUSED)
    if (typeof known === 'number') return this.refuse(query, at, into, to, known)
    const limit = (isStream ? capacity : Math.min(capacity, question.udpBytes, UDP_BYTES)) - question.optBytes
    if (known.short.length > limit) return this.truncate(query, at, into, to)
    const message = known.full.length > limit ? known.short : known.full
    this.write(known, message, into, to)
    return this.finish(query, at, into, to, message.length, 0)
  }

  private find(query: Uint8Array): PreparedAnswer | null {
    const { hash, nameAt, end } = this.question
    let found = this.prepared.get(hash) ?? null
    for (; found !== null; found = found.next) if (isSame(query, nameAt, end, found.question)) return found
    return null
  }

  /** Copies a message, rotating its addresses by one. */
  private write(known: PreparedAnswer, message: Uint8Array, into: Uint8Array, to: number): void {
    const { recordBytes, recordCount } = known
    if (recordBytes === 0) return copyBytes(this.copies, 'edge', into, to, message, 0, message.length)
    const from = HEADER_BYTES + known.question.length
    const cut = known.first * recordBytes
    const all = recordCount * recordBytes
    known.first = known.first + 1 === recordCount ? 0 : known.first + 1
    copyBytes(this.copies, 'edge', into, to, message, 0, from)
    copyBytes(this.copies, 'edge', into, to + from, message, from + cut, all - cut)
    if (cut > 0) copyBytes(this.copies, 'edge', into, to + from + all - cut, message, from, cut)
    const rest = message.length - from - all
    if (rest > 0) copyBytes(this.copies, 'edge', into, to + from + all, message, from + all, rest)
  }

  /** Fills in the query-specific parts: ID, letter case and EDNS. @returns the answer's size in bytes */
  private finish(
    query: Uint8Array,
    at: number,
    into: Uint8Array,
    to: number,
    length: number,
    extended: number,
  ): number {
    const { question } = this
    into[to] = query[at]!
    into[to + 1] = query[at + 1]!
    into[to + 2] = into[to + 2]! | (query[at + 2]! & (FLAG.RD >> 8))
    if (this.forwards) into[to + 3] = into[to + 3]! | FLAG.RA
    // Echo the question's case: many resolvers randomize it, and accept only an answer that matches.
    const questionBytes = question.end - question.nameAt
    if (length >= HEADER_BYTES + questionBytes)
      copyBytes(this.copies, 'edge', into, to + HEADER_BYTES, query, question.nameAt, questionBytes)
    return question.hasEdns ? appendOpt(into, to, length, question.isDnssecOk, extended) : length
  }

  private header(query: Uint8Array, at: number, into: Uint8Array, to: number, rcode: number): void {
    for (let i = to; i < to + HEADER_BYTES; i++) into[i] = 0
    into[to + 2] = (FLAG.QR >> 8) | (query[at + 2]! & 0x78)
    into[to + 3] = rcode & 15
  }

  /** Writes an error response, including the question if it could be parsed. */
  refuse(query: Uint8Array, at: number, into: Uint8Array, to: number, rcode: number): number {
    this.header(query, at, into, to, rcode)
    const { end, nameAt } = this.question
    const hasQuestion = end > nameAt
    if (hasQuestion) into[to + 5] = 1
    return this.finish(query, at, into, to, HEADER_BYTES + end - nameAt, rcode >> 4)
  }

  /** Writes a reply with only the question and the TC flag, so that the client retries over TCP (RFC 2181 §9). */
  private truncate(query: Uint8Array, at: number, into: Uint8Array, to: number): number {
    this.header(query, at, into, to, RCODE.NOERROR)
    into[to + 2] = into[to + 2]! | ((FLAG.TC | FLAG.AA) >> 8)
    into[to + 5] = 1
    const { end, nameAt } = this.question
    return this.finish(query, at, into, to, HEADER_BYTES + end - nameAt, 0)
  }

  /** @returns the prepared answer; or an `RCODE` to send without records, or {@link FORWARD} */
  private prepare(query: Uint8Array, at: number, end: number): PreparedAnswer | number {
    const { nameAt, end: questionEnd, type, hash } = this.question
    const name = readName(query, nameAt, at, end)?.name
    if (name === undefined) return RCODE.FORMERR
    const found = this.zone.find(name, type)
    if (found === null) return FORWARD
    if (found.rcode === RCODE.SERVFAIL) return RCODE.SERVFAIL
    const question = query.slice(nameAt, questionEnd).map(byte => LOWER[byte]!)
    const full = this.encode(name, question, found, found.additional)
    const short = found.additional.length === 0 ? full : this.encode(name, question, found, [])
    const recordCount = u16(full, 6)
    const prepared: PreparedAnswer = {
      question,
      full,
      short,
      recordCount,
      recordBytes: recordCount > 1 ? (ADDRESS_RECORD_BYTES[type] ?? 0) : 0,
      first: 0,
      next: this.prepared.get(hash) ?? null,
    }
    // Do not cache failures: a client can ask for any number of nonexistent names.
    if (found.rcode !== RCODE.NOERROR) return prepared
    if (this.prepared.size >= PREPARED_MAX) this.prepared.clear()
    this.prepared.set(hash, prepared)
    return prepared
  }

  /** Encodes as many answers as fit in one message. The first ones matter most. */
  private encode(
    name: string,
    question: Uint8Array,
    found: ZoneAnswer,
    additional: ZoneAnswer['additional'],
  ): Uint8Array {
    const { answers, rcode } = found
    const writer = new DnsWriter()
    writer.copyQuestion(question)
    const write = (records: ZoneAnswer['answers']): number =>
      records.filter(each => !writer.isFull && writer.record(each)).length
    const answered = write(answers)
    // RFC 2308: the SOA record says how long a negative answer may be cached.
    const authority = answered === 0 && this.zone.has(name) ? write([this.zone.soa]) : 0
    const added = write(additional)
    if (writer.isFull && additional.length > 0) return this.encode(name, question, found, [])
    writer.setU16(2, FLAG.QR | FLAG.AA | rcode)
    for (const [i, count] of [1, answered, authority, added].entries()) writer.setU16(4 + 2 * i, count)
    return writer.take()
  }
}

/** @param known - in lower case */
function isSame(query: Uint8Array, from: number, end: number, known: Uint8Array): boolean {
  if (end - from !== known.length) return false
  for (let i = 0; i < known.length; i++) if (LOWER[query[from + i]!] !== known[i]) return false
  return true
}
