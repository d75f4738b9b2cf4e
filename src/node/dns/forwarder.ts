/** Forwards queries that a server cannot answer, and caches the answers for their TTL or until the network changes. */

import { BoundedMap } from '../../stack/base/bounded-map.ts'
import { after, type Instant, milliseconds } from '../../stack/base/time.ts'
import type { SocketHost } from '../../stack/socket/host.ts'
import { networkChanges } from '../../stack/transport/network-changes.ts'
import { FLAG, HEADER_BYTES, LOWER } from './constants.ts'
import { withOpt } from './edns.ts'
import type { Question, ServerAddress } from './exchange.ts'
import { type DnsLookupResult, type LookupTimes, queryServers } from './lookup.ts'
import { DnsQuestion } from './question.ts'
import { aged, shortestTtl } from './ttl.ts'

/** Maximum concurrent forwarded queries. Further ones get SERVFAIL. */
const PENDING_MAX = 256
const ANSWERS_MAX = 1_000
/** A client's own timeout is usually 5 s, with two attempts. A server's turn ends before the first one does. */
export const FORWARDING: LookupTimes = { staggerMs: 1_500, graceMs: 4_000, limitMs: 10_000 }

type Lookup = (question: Question) => Promise<DnsLookupResult>

interface CacheEntry {
  readonly answer: Uint8Array
  readonly since: Instant
  readonly until: Instant
}

export class Forwarder {
  /** Set it to false on a host that is not notified when the network changes. */
  caches = true
  private readonly host: SocketHost
  private readonly servers: readonly ServerAddress[]
  /** Answers without OPT records, by network, flags and question; the oldest first. */
  private readonly cache = new BoundedMap<string, CacheEntry>(ANSWERS_MAX)
  private readonly pending = new Map<string, Promise<Uint8Array | null>>()
  private readonly question = new DnsQuestion()
  private readonly pendingMax: number
  private isClosed = false

  constructor(host: SocketHost, servers: readonly ServerAddress[], pendingMax = PENDING_MAX) {
    this.pendingMax = pendingMax
    this.host = host
    this.servers = servers
  }

  /**
   * @param query - already validated
   * @param limit - maximum answer size in bytes; a longer answer is truncated, so that the client retries over TCP
   * @param inquire - asks other servers, or with other times
   * @returns null if no server answers
   */
  async forward(query: Uint8Array, limit: number, inquire?: Lookup): Promise<Uint8Array | null> {
    this.question.read(query, 0, query.length)
    const { end, hasEdns, isDnssecOk, optBytes: ownBytes } = this.question
    const bare = bareQuery(query, end)
    const key = `${networkChanges(this.host.runtime)} ${isDnssecOk} ${Buffer.from(bare).toString('latin1')}`
    const found = this.findCached(key) ?? (await this.queryOnce(key, { query: bare, isDnssecOk }, inquire))
    if (found === null) return null
    const isLong = found.length + ownBytes > limit
    const answer = isLong ? found.slice(0, end) : found.slice()
    answer.set(query.subarray(0, 2))
    answer.set(query.subarray(HEADER_BYTES, end), HEADER_BYTES)
    if (isLong) {
      answer[2] = answer[2]! | (FLAG.TC >> 8)
      answer.fill(0, 6, HEADER_BYTES)
    }
    return hasEdns ? withOpt(answer, isDnssecOk) : answer
  }

  private findCached(key: string): Uint8Array | null {
    const cached = this.cache.get(key)
    if (cached === undefined) return null
    const now = this.host.runtime.clock.now()
    if (cached.until > now) return aged(cached.answer, Math.floor((now - cached.since) / 1_000_000))
    this.cache.delete(key)
    return null
  }

  /** Clients with the same question share one inquiry. */
  private queryOnce(key: string, question: Question, inquire?: Lookup): Promise<Uint8Array | null> {
    const known = this.pending.get(key)
    if (known !== undefined) return known
    if (this.pending.size >= this.pendingMax || this.isClosed) return Promise.resolve(null)
    const outcome =
      inquire?.(question) ?? queryServers(this.host, () => this.servers, { ...question, ...FORWARDING })
    const pending = outcome.then(({ answer }) => {
      this.pending.delete(key)
      if (answer !== null) this.store(key, answer)
      return answer
    })
    this.pending.set(key, pending)
    return pending
  }

  private store(key: string, answer: Uint8Array): void {
    const seconds = shortestTtl(answer)
    if (seconds === 0 || this.isClosed || !this.caches) return
    const since = this.host.runtime.clock.now()
    this.cache.set(key, { answer, since, until: after(since, milliseconds(seconds * 1_000)) })
  }

  close(): void {
    this.isClosed = true
    this.cache.clear()
  }
}

/**
 * Reduces a query to its flags and question. The ID, letter case and EDNS options such as cookies differ between
 * clients.
 */
function bareQuery(query: Uint8Array, questionEnd: number): Uint8Array {
  const bare = query.slice(0, questionEnd).fill(0, 0, 2).fill(0, 6, HEADER_BYTES)
  for (let i = HEADER_BYTES; i < questionEnd - 4; i++) bare[i] = LOWER[bare[i]!]!
  return bare
}
