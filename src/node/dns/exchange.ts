/**
 * Asks one DNS server one question: over UDP, and over TCP if the answer is too long for that. With `trust`, only over
 * TLS (RFC 7858, in the strict profile of RFC 8310).
 */

import { putU16, u16 } from '../../stack/base/bytes.ts'
import { backoff } from '../../stack/base/delay.ts'
import { destination, UdpEndpoint } from '../../stack/socket/endpoint.ts'
import type { TcpConnection } from '../../stack/socket/tcp/connection.ts'
import { connectTrusted, trustFor } from '../../stack/socket/trusted.ts'
import { freemsg } from '../../stack/streams/mblk/alloc.ts'
import { messageBytes } from '../../stack/streams/mblk/message.ts'
import { readMessage } from '../../stack/streams/mblk/pullup.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { DNS_TLS_PORT, DNS_TLS_PROTOCOLS, FLAG, HEADER_BYTES, LOWER, RCODE, TYPE } from './constants.ts'
import { withOpt, withoutOpt } from './edns.ts'
import { skipName } from './question.ts'
import { parseRecords } from './records.ts'

/** Time from a query to its first repeat, in ms. It doubles with each one. */
const RETRY_MS = 1_000
const RETRY_MS_MAX = 8_000
/** Shortest time between two queries, in ms: from one that has failed to the next. */
const GAP_MS = 100
/** Unanswered queries after which EDNS is omitted, since some firewalls drop it. */
const EDNS_SENDS = 2
/** Failed queries after which a server is given up. */
const FAILURES_MAX = 2
const NEVER = Number.POSITIVE_INFINITY

export interface ServerAddress {
  readonly address: string
  readonly port: number
}

/** A question for other servers. */
export interface Question {
  /** Header and question, without records. */
  readonly query: Uint8Array
  /** Whether DNSSEC signatures are requested (RFC 3225). */
  readonly isDnssecOk: boolean
  /** Send the query over TCP only. */
  readonly isTcp?: boolean
  /** Send the query without EDNS. */
  readonly omitsEdns?: boolean
}

interface Query {
  readonly bytes: Uint8Array
  /** False once it has failed. */
  isOpen: boolean
  /** The connection that carries it, if UDP does not. */
  conn?: TcpConnection
}

/** Each exchange has a new port and each query a random ID, so that answers are hard to forge (RFC 5452). */
export class DnsExchange {
  readonly server: ServerAddress
  /** The reply that says whether the records exist, and the last one with an error code. Both are without OPT. */
  answer: Uint8Array | null = null
  error: Uint8Array | null = null
  /** What the server did, for a message. */
  failure = 'does not answer'
  hasReplied = false
  /** When the first query was sent, and when the next is due, in ms of the inquiry. */
  firstMs: number | null = null
  dueMs = 0
  private lastMs = 0
  private sends = 0
  private failures = 0
  private isUnreachable = false
  private lacksEdns = false
  private isClosed = false
  private endpoint: UdpEndpoint | null = null
  private readonly queries: Query[] = []
  private readonly runtime: Runtime
  private readonly question: Question
  private readonly onChange: () => void

  constructor(runtime: Runtime, server: ServerAddress, question: Question, onChange: () => void) {
    this.runtime = runtime
    this.server = server
    this.question = question
    this.onChange = onChange
  }

  get isFinished(): boolean {
    return this.failures >= FAILURES_MAX && !this.queries.at(-1)!.isOpen
  }

  /** True after an error or an ICMP report, so that the next server is asked at once. */
  get hasFailed(): boolean {
    return this.failures > 0 || this.isUnreachable
  }

  /** Whether an answer is worth waiting for, although a later server has given one. */
  get mayOverrule(): boolean {
    return !this.isFinished && !this.isUnreachable
  }

  send(nowMs: number): void {
    const query = this.nextQuery()
    this.firstMs ??= nowMs
    this.lastMs = nowMs
    this.dueMs = nowMs + backoff(RETRY_MS, RETRY_MS_MAX, this.sends++)
    if (this.question.isTcp || trustFor(this.runtime, this.server.address) !== null)
      return this.sendOverTcp(query)
    try {
      const { address, port } = this.server
      this.endpoint ??= this.openUdp()
      // A query that finds no room counts as lost.
      this.endpoint.sendOwned(query.bytes, destination(address, port), () => {})
    } catch {
      this.onUnreachable()
    }
  }

  /** Omits EDNS after a failure, unless signatures are wanted and the server may have them. */
  private nextQuery(): Query {
    const { query, isDnssecOk, omitsEdns } = this.question
    const isFirstTry = this.failures === 0 && this.sends < EDNS_SENDS
    const hasEdns = !omitsEdns && !this.lacksEdns && (isDnssecOk || isFirstTry)
    const bytes = hasEdns ? withOpt(query, isDnssecOk) : query.slice()
    const last = this.queries.at(-1)
    if (last?.isOpen && last.bytes.length === bytes.length) return last
    // A new ID distinguishes a late error for the former query from one for this query.
    putU16(bytes, 0, this.runtime.random.below(65_536))
    const next = { bytes, isOpen: true }
    this.queries.push(next)
    return next
  }

  private openUdp(): UdpEndpoint {
    const { address, port } = this.server
    const endpoint = UdpEndpoint.open(this.runtime, { connect: { address, port } }, 'dns-client')
    endpoint.onError = ({ hard, refusedHere }) => {
      if (hard || refusedHere) return this.onUnreachable()
      this.failure = 'is unreachable'
      this.isUnreachable = true
      this.onChange()
    }
    endpoint.onMessage = mp => {
      const size = mp.cont === null ? 0 : messageBytes(mp.cont)
      const reply = new Uint8Array(size)
      if (mp.cont !== null) readMessage(mp.cont, 0, reply, 0, size, 'edge')
      freemsg(mp)
      const query = this.queries.findLast(({ bytes }) => isAnswer(reply, bytes))
      if (query === undefined) return
      this.hasReplied = true
      // A truncated answer is never used (RFC 2181 §9).
      if ((u16(reply, 2) & FLAG.TC) === 0) this.receive(query, reply)
      else if (query.isOpen && query.conn === undefined) this.sendOverTcp(query)
    }
    return endpoint
  }

  /** The next query gets a new endpoint, since the node's own address may have changed. */
  private onUnreachable(): void {
    this.endpoint?.close()
    this.endpoint = null
    this.fail(this.queries.at(-1)!, 'is unreachable')
  }

  private sendOverTcp(query: Query): void {
    const { runtime } = this
    const { address } = this.server
    const isTls = trustFor(runtime, address) !== null
    const failure = `does not answer over ${isTls ? 'TLS' : 'TCP'}`
    const fail = (): void => this.fail(query, failure)
    this.failure = failure
    // TCP repeats the query itself.
    if (query === this.queries.at(-1)) this.dueMs = NEVER
    try {
      const port = isTls ? DNS_TLS_PORT : this.server.port
      const conn = connectTrusted(runtime, { address, port }, DNS_TLS_PROTOCOLS)
      query.conn = conn
      conn.onClosed = (_, error) => {
        if (error !== null && isTls && !this.isClosed) warnOfTls(runtime, address, error)
        fail()
      }
      conn.onEnd = fail
      readFirstMessage(conn, reply => (isAnswer(reply, query.bytes) ? this.receive(query, reply) : fail()))
      const sent = Uint8Array.of(query.bytes.length >> 8, query.bytes.length, ...query.bytes)
      if (conn.write(sent) < sent.length) fail()
    } catch {
      fail()
    }
  }

  private receive(query: Query, reply: Uint8Array): void {
    const rcode = reply[3]! & 15
    const answer = withoutOpt(reply)
    this.hasReplied = true
    if (rcode !== RCODE.NOERROR && rcode !== RCODE.NXDOMAIN) {
      // FORMERR by RFC 6891 §7, and NOTIMP from some older servers.
      this.lacksEdns ||= rcode === RCODE.FORMERR || rcode === RCODE.NOTIMP
      this.error = answer ?? this.error
      const name = Object.entries(RCODE).find(([, code]) => code === rcode)?.[0]
      return this.fail(query, `answers ${name ?? `with the error ${rcode}`}`)
    }
    if (answer === null) return this.fail(query, 'sends a malformed answer')
    if ((u16(query.bytes, 2) & FLAG.RD) !== 0 && isReferral(answer))
      return this.fail(query, 'does not recurse')
    this.answer ??= answer
    this.onChange()
  }

  private fail(query: Query, failure: string): void {
    if (!query.isOpen || this.answer !== null || this.isClosed) return
    query.isOpen = false
    this.failures++
    this.failure = failure
    if (query === this.queries.at(-1)) this.dueMs = this.lastMs + GAP_MS
    this.onChange()
  }

  close(): void {
    this.isClosed = true
    this.endpoint?.close()
    for (const { conn } of this.queries) conn?.close()
  }
}

/**
 * Whether an empty answer says nothing about the name: its server neither has the zone nor recurses, or it only names
 * other servers (RFC 2308 §2.2).
 */
function isReferral(answer: Uint8Array): boolean {
  const flags = u16(answer, 2)
  if ((flags & (FLAG.AA | 15)) !== 0 || u16(answer, 6) > 0) return false
  const types = parseRecords(answer)!.map(({ type }) => type)
  return (flags & FLAG.RA) === 0 || (types.includes(TYPE.NS) && !types.includes(TYPE.SOA))
}

/**
 * Whether a message answers this query: the ID and the question (ignoring case) must match. A forger must also guess
 * the port.
 */
function isAnswer(answer: Uint8Array, query: Uint8Array): boolean {
  if (answer.length < HEADER_BYTES || u16(answer, 0) !== u16(query, 0)) return false
  if ((u16(answer, 2) & FLAG.QR) === 0) return false
  // Some servers omit the question from an error response.
  if (u16(answer, 4) === 0) return (answer[3]! & 15) !== 0
  const end = skipName(query, HEADER_BYTES, query.length) + 4
  if (answer.length < end) return false
  for (let i = HEADER_BYTES; i < end; i++) if (LOWER[answer[i]!] !== LOWER[query[i]!]) return false
  return true
}

/** Over TCP, a message has its length in front (RFC 1035 §4.2.2). */
function readFirstMessage(conn: TcpConnection, onMessage: (message: Uint8Array) => void): void {
  let bytes = new Uint8Array(2)
  let length = 0
  conn.onReadable = () => {
    while (length < bytes.length) {
      length += conn.fill(bytes, length, bytes.length - length)
      if (length < bytes.length) return
      if (length > 2 || u16(bytes, 0) === 0) return onMessage(bytes.subarray(2))
      bytes = new Uint8Array(2 + u16(bytes, 0))
    }
  }
}

/** Time of each stack's last warning, in µs. */
const warnedAt = new WeakMap<Runtime, number>()
const WARN_US = 60_000_000

/** Logs why a name server cannot be used, with the remedy. */
function warnOfTls(runtime: Runtime, address: string, { message }: Error): void {
  const now = runtime.clock.now()
  if (now < (warnedAt.get(runtime) ?? Number.NEGATIVE_INFINITY) + WARN_US) return
  warnedAt.set(runtime, now)
  const remedy = `if it has no TLS, add trust: {plain: [${address}]}`
  runtime.event(
    'warn',
    'dns.no-tls',
    `the name server ${address} does not answer over TLS (${message}); ${remedy}`,
  )
}
