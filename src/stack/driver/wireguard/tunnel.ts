/**
 * The protocol core of a WireGuard link: handshakes, sessions and timers. It has no I/O and no clock: its caller sets
 * `now` before each call, and calls `expire` at `pollAt`. Data messages pass `sender.ts` and `receiver.ts`, which ask
 * and notify this core. Section numbers are those of the paper, https://www.wireguard.com/papers/wireguard.pdf.
 *
 * Unlike in Linux, the last four initiations can be answered, for 20 s each, so that a path with a round trip above 5 s
 * still connects. Handshakes are never queued, so the node is under load above 50 of them per second.
 */
import { i32le } from '../../base/bytes.ts'
import { milliseconds, seconds } from '../../base/time.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { AllowedIps } from './allowed-ips.ts'
import type { TunnelOutlet } from './carrier.ts'
import type { WireguardConf } from './conf.ts'
import { HandshakeGate, PENDING_HANDSHAKES_MAX } from './cookies.ts'
import type { TunnelCounters } from './counters.ts'
import { copyEndpoint, ENDPOINT_PORT, makeEndpoint, sameEndpoint } from './endpoint.ts'
import { COOKIE_REPLY, INITIATION, RECEIVER, RESPONSE_RECEIVER, SENDER } from './messages.ts'
import { encodeTai64n, readInitiation, readResponse, writeInitiation, writeResponse } from './noise.ts'
import { type HandshakeAttempt, NEVER, TunnelPeer, TunnelSession } from './peer.ts'
import { formatKey, KEY_BYTES, KeyPair } from './primitives.ts'

// §6.1. The paper's limits of messages are 2^60 and almost 2^64, but our counters are JavaScript numbers.
export const REKEY_AFTER_MESSAGES = 2 ** 52
export const REJECT_AFTER_MESSAGES = 2 ** 53 - 2 ** 16
const REKEY_AFTER_TIME = seconds(120)
const REJECT_AFTER_TIME = seconds(180)
const REKEY_TIMEOUT = seconds(5)
const KEEPALIVE_TIMEOUT = seconds(10)
/** Silence after an initiation before the endpoint's name is looked up. The answer has until the next one to arrive. */
const LOOKUP_AFTER = seconds(2)
/** Age at which an initiation takes no more response. The peer's half of such a session would expire too early. */
const INITIATION_LIFETIME = seconds(20)
/** Responses without a session after which the peer is reported. Fewer can be plain loss. */
const UNCONFIRMED_MAX = 3
/** Repetitions of an initiation: 90 seconds of them. */
const RETRIES_MAX = 18
/** Longest random delay of an initiation, in µs. It keeps two peers from initiating together again and again. */
const JITTER_MAX = milliseconds(333)
/** Shortest time between two initiations of one peer. */
const INITIATION_GAP = milliseconds(20)
/** Most packets that wait for a session: of one peer, and of all. */
export const STAGED_PER_PEER = 128
const STAGED_MAX = 1_024

/** The effects of the core. None may call back into it. */
export interface TunnelEffects {
  /** Returns unpredictable bytes. */
  random(bytes: number): Uint8Array
  wallMs(): number
  /** Sends a handshake message or a cookie reply. @param to - borrowed */
  send(message: Uint8Array, to: Int32Array, outlet: TunnelOutlet | null): void
  /** Sends a data message without a packet. */
  sendKeepalive(peer: TunnelPeer): void
  /** Sends packets that have waited for a session, before any others. @param packets - consumed */
  resume(packets: Mblk[]): void
  /** Looks up the name of a peer's endpoint, if it has one. The answer goes to {@link Tunnel.setResolvedEndpoints}. */
  lookUp(peer: TunnelPeer): void
  /** Reports that the first initiation of a handshake got no response. */
  onUnanswered(peer: TunnelPeer, at: Int32Array): void
  /** Reports that a peer goes on initiating, although it was answered. */
  unconfirmed(peer: TunnelPeer): void
  /** Reports the first session with a peer, or the first after unanswered initiations. */
  connected(peer: TunnelPeer): void
}

export class Tunnel {
  readonly counters: TunnelCounters
  readonly staticKeys: KeyPair
  /** Peers by their public keys in base64. */
  readonly peers = new Map<string, TunnelPeer>()
  readonly allowed = new AllowedIps<TunnelPeer>()
  /** The time of the current call, in µs. As an argument it would be allocated for each packet. */
  now = 0
  /** The outlet with the address to which the message of the current call was sent. */
  localOutlet: TunnelOutlet | null = null
  /** No timer is due before this time, in µs. */
  pollAt = NEVER
  private readonly effects: TunnelEffects
  private readonly gate: HandshakeGate
  /** Sessions by their indices, at most three for each peer. */
  private readonly sessions = new Map<number, TunnelSession>()
  /** The attempts of all peers, by their indices. */
  private readonly attempts = new Map<number, HandshakeAttempt>()
  private stagedCount = 0

  /** @param conf - as `parseConf` returns it */
  constructor(conf: WireguardConf, effects: TunnelEffects, counters: TunnelCounters) {
    this.counters = counters
    this.effects = effects
    this.staticKeys = new KeyPair(conf.privateKey)
    this.gate = new HandshakeGate(this.staticKeys.publicKey, bytes => effects.random(bytes))
    for (const each of conf.peers) {
      const peer = new TunnelPeer(each, this.staticKeys.agree(each.publicKey)!)
      this.peers.set(formatKey(each.publicKey), peer)
      for (const prefix of each.allowedIps) this.allowed.add(prefix, peer)
      if (each.endpoint?.address) peer.endpoint.set(makeEndpoint(each.endpoint.address, each.endpoint.port))
      peer.prefersEndpoint = peer.endpoint[ENDPOINT_PORT] !== 0
      if (each.keepaliveSeconds > 0) peer.persistentAt = this.deadline(0)
    }
  }

  /** Frees all staged packets and erases all session keys. */
  close(): void {
    for (const peer of this.peers.values()) {
      this.dropStaged(peer)
      this.erase(peer)
    }
  }

  // ---- data

  /** @returns the session for sending to a peer; null if there is none, and then a handshake is under way */
  sessionTo(peer: TunnelPeer): TunnelSession | null {
    const session = peer.current
    if (session !== null && session.counter < REJECT_AFTER_MESSAGES && !this.isExpired(session))
      return session
    this.requestHandshake(peer)
    return null
  }

  /** Keeps a packet until there is a session. When there are too many, the peer's oldest goes. @param mp - consumed */
  stage(peer: TunnelPeer, mp: Mblk): void {
    if (!isReachable(peer)) {
      this.counters['tx-no-endpoint']++
      return freemsg(mp)
    }
    peer.staged.push(mp)
    if (peer.staged.length > STAGED_PER_PEER || this.stagedCount === STAGED_MAX) {
      this.counters['tx-staged-dropped']++
      if (peer.staged.length <= STAGED_PER_PEER) this.counters['tx-staged-full']++
      freemsg(peer.staged.shift()!)
    } else this.stagedCount++
  }

  /** Records that data messages were sent. @param hasPacket - false for a keepalive */
  onDataSent(session: TunnelSession, hasPacket: boolean): void {
    const { peer } = session
    this.onAuthenticSent(peer)
    // §6.5: the peer answers data within KEEPALIVE_TIMEOUT, so silence means that it has lost the session.
    if (hasPacket && peer.answerDueAt === NEVER)
      peer.answerDueAt = this.deadline(KEEPALIVE_TIMEOUT + REKEY_TIMEOUT + peer.jitter)
    // §6.2: only the initiator renews by time, or both peers would at once.
    const isOld = session.isInitiator && this.now - session.createdAt >= REKEY_AFTER_TIME
    if (isOld || session.counter >= REKEY_AFTER_MESSAGES) this.requestHandshake(peer)
  }

  /** @returns the session that a data message names, if it may still receive */
  sessionAt(index: number): TunnelSession | null {
    const session = this.sessions.get(index)
    return session === undefined || this.isExpired(session) ? null : session
  }

  /** Records an authentic data message that was no replay. @param from - its source is the endpoint at word `at` */
  onDataReceived(session: TunnelSession, hasPacket: boolean, from: Int32Array, at: number): void {
    const { peer } = session
    this.onAuthenticReceived(peer, from, at)
    if (session === peer.next) {
      peer.next = null
      this.establish(session)
    }
    if (hasPacket && peer.keepaliveAt === NEVER) peer.keepaliveAt = this.deadline(KEEPALIVE_TIMEOUT)
    // §6.2: an initiator that only receives must renew the session, too.
    const { current } = peer
    if (current === null || !current.isInitiator || peer.isRenewing) return
    if (this.now - current.createdAt < REJECT_AFTER_TIME - KEEPALIVE_TIMEOUT - REKEY_TIMEOUT) return
    peer.isRenewing = true
    this.requestHandshake(peer)
  }

  private isExpired(session: TunnelSession): boolean {
    return this.now - session.createdAt >= REJECT_AFTER_TIME
  }

  private onAuthenticSent(peer: TunnelPeer): void {
    peer.keepaliveAt = NEVER
    this.postponePersistent(peer)
  }

  /** §2.1: a peer is where its last authentic message came from. */
  private onAuthenticReceived(peer: TunnelPeer, from: Int32Array, at: number): void {
    peer.answerDueAt = NEVER
    this.postponePersistent(peer)
    if (this.localOutlet !== null) this.localOutlet.isProven = true
    peer.heardAt = this.localOutlet
    if (peer.isCaller) peer.outlet = this.localOutlet
    if (sameEndpoint(peer.endpoint, 0, from, at)) return
    peer.prefersEndpoint = true
    if (peer.endpoint[ENDPOINT_PORT] !== 0) this.counters['endpoint-changes']++
    copyEndpoint(peer.endpoint, 0, from, at)
  }

  private postponePersistent(peer: TunnelPeer): void {
    const interval = peer.conf.keepaliveSeconds
    if (interval === 0) return
    peer.persistentAt = this.now + interval * 1_000_000
    if (peer.persistentAt < this.pollAt) this.pollAt = peer.persistentAt
  }

  // ---- handshakes

  /** Takes the addresses that the name of a peer's endpoint has now. They change where the timer sends, not how often. */
  setResolvedEndpoints(peer: TunnelPeer, found: readonly Int32Array[]): void {
    peer.candidates.update(found)
    if (peer.endpoint[ENDPOINT_PORT] !== 0) return
    peer.endpoint.set(found[0]!)
    // Nothing has been sent without an endpoint, so the first initiation is due.
    if (peer.retryAt !== NEVER) peer.retryAt = this.deadline(0)
  }

  private requestHandshake(peer: TunnelPeer): void {
    peer.retries = 0
    if (peer.retryAt !== NEVER || !isReachable(peer)) return
    // §6.1: at most one handshake message in REKEY_TIMEOUT. A response may still lead to a session meanwhile.
    const wait = peer.handshakeSentAt + REKEY_TIMEOUT - this.now
    if (wait > 0) peer.retryAt = this.deadline(wait + this.jitter())
    else this.initiate(peer)
  }

  private initiate(peer: TunnelPeer): void {
    peer.retryAt = this.deadline(REKEY_TIMEOUT + this.jitter())
    if (peer.prefersEndpoint) peer.candidates.prefer(peer.endpoint)
    peer.prefersEndpoint = false
    const to = peer.candidates.take()
    if (to === null) return this.effects.lookUp(peer)
    peer.lookupAt = this.deadline(LOOKUP_AFTER)
    // Once the peer has sent data, its data stays with that endpoint until another one answers.
    if (peer.receivedBytes === 0) peer.endpoint.set(to)
    // Every other repetition lets the routes choose: the peer's firewall may need the old source, or the path a new one.
    const outlet = peer.unanswered++ % 2 === 0 && sameEndpoint(to, 0, peer.endpoint, 0) ? peer.outlet : null
    // The peer refuses a timestamp that does not grow, and the time of day may step back.
    peer.initiationWallMs = Math.max(this.effects.wallMs(), peer.initiationWallMs + INITIATION_GAP / 1_000)
    const timestamp = encodeTai64n(peer.initiationWallMs)
    const { message, sent } = writeInitiation(
      this.staticKeys,
      peer,
      this.newEphemeral(),
      this.newIndex(),
      timestamp,
    )
    const attempt = { ...sent, peer, to, outlet, sentAt: this.now }
    this.dropAttempts(peer, peer.attempts.push(attempt) - PENDING_HANDSHAKES_MAX)
    this.attempts.set(sent.index, attempt)
    this.counters['initiations-sent']++
    this.sendHandshake(peer, message, to, outlet)
  }

  private sendHandshake(
    peer: TunnelPeer,
    message: Uint8Array,
    to: Int32Array,
    outlet: TunnelOutlet | null,
  ): void {
    peer.cookies.addMacs(message, this.now)
    peer.handshakeSentAt = this.now
    peer.sentBytes += message.length
    this.onAuthenticSent(peer)
    this.effects.send(message, to, outlet)
  }

  /** Handles an initiation, a response or a cookie reply. @param message - borrowed; has the size of its type */
  receiveHandshake(message: Uint8Array, from: Int32Array): void {
    this.counters[this.handle(message, from)]++
  }

  /** @returns the counter of the outcome */
  private handle(message: Uint8Array, from: Int32Array): keyof TunnelCounters {
    if (message[0] === COOKIE_REPLY) return this.consumeCookie(message)
    const verdict = this.gate.check(message, from, this.now)
    if (typeof verdict === 'string') return verdict
    if (verdict === null)
      return message[0] === INITIATION ? this.respond(message, from) : this.consumeResponse(message, from)
    this.effects.send(verdict, from, this.localOutlet)
    return 'cookies-sent'
  }

  /** §6.6: the next repetition uses the cookie. An immediate one would add to the load. */
  private consumeCookie(message: Uint8Array): keyof TunnelCounters {
    const index = i32le(message, RECEIVER)
    const attempt = this.attempts.get(index)
    const peer = (attempt ?? this.sessions.get(index))?.peer
    if (peer === undefined) return 'handshake-unexpected'
    if (!peer.cookies.accept(message, this.now)) return 'handshake-invalid'
    // The cookie is bound to this link's outer address, which may differ on the way to another candidate.
    if (attempt !== undefined) peer.candidates.prefer(attempt.to)
    return 'cookies-received'
  }

  private respond(message: Uint8Array, from: Int32Array): keyof TunnelCounters {
    const initiation = readInitiation(this.staticKeys, message, key => this.peers.get(formatKey(key)))
    if (typeof initiation === 'string') return initiation
    const { peer, timestamp } = initiation
    if (Buffer.compare(timestamp, peer.timestamp) <= 0) return 'handshake-replayed'
    if (this.now - peer.initiationAcceptedAt < INITIATION_GAP) return 'handshake-limited'
    peer.timestamp = timestamp
    peer.initiationAcceptedAt = this.now
    // A server that calls back where it was called from must not end a client's roaming, unless it gets no response.
    if (this.localOutlet !== peer.heardAt || peer.unconfirmed > 0) peer.isCaller = true
    peer.receivedBytes += message.length
    this.onAuthenticReceived(peer, from, 0)
    const [index, remoteIndex] = [this.newIndex(), i32le(message, SENDER)]
    const response = writeResponse(initiation, this.newEphemeral(), index, remoteIndex)
    this.retire(peer.next)
    peer.next = this.register(new TunnelSession(peer, response.keys, false, index, remoteIndex, this.now))
    this.sendHandshake(peer, response.message, peer.endpoint, peer.outlet)
    if (++peer.unconfirmed === UNCONFIRMED_MAX) this.effects.unconfirmed(peer)
    return 'responses-sent'
  }

  private consumeResponse(message: Uint8Array, from: Int32Array): keyof TunnelCounters {
    const index = i32le(message, RESPONSE_RECEIVER)
    const attempt = this.attempts.get(index)
    if (attempt === undefined || this.now - attempt.sentAt >= INITIATION_LIFETIME)
      return 'handshake-unexpected'
    const { peer } = attempt
    const keys = readResponse(this.staticKeys, peer, attempt, message)
    if (keys === null) return 'handshake-invalid'
    // Later attempts stay: if one of them has arrived, the peer has replaced this session with its own.
    this.dropAttempts(peer, peer.attempts.indexOf(attempt) + 1)
    peer.isCaller = attempt.outlet !== null || peer.conf.endpoint === null
    peer.outlet = null
    peer.receivedBytes += message.length
    this.onAuthenticReceived(peer, from, 0)
    const session = this.register(
      new TunnelSession(peer, keys, true, index, i32le(message, SENDER), this.now),
    )
    // §5.4.5: the responder cannot send before it has received, so send even if no packet waits.
    if (peer.staged.length === 0) this.effects.sendKeepalive(peer)
    this.establish(session)
    return 'responses-received'
  }

  /** §6.3: makes a session the one for sending. */
  private establish(session: TunnelSession): void {
    const { peer } = session
    this.retire(peer.previous)
    peer.previous = peer.current
    peer.current = session
    if (peer.handshakeWallMs === 0 || peer.unanswered > 1) this.effects.connected(peer)
    peer.retryAt = NEVER
    peer.lookupAt = NEVER
    peer.prefersEndpoint = true
    peer.retries = 0
    peer.unanswered = 0
    peer.unconfirmed = 0
    peer.isRenewing = false
    peer.handshakeWallMs = this.effects.wallMs()
    this.counters.handshakes++
    this.stagedCount -= peer.staged.length
    if (peer.staged.length > 0) this.effects.resume(peer.staged.splice(0))
  }

  private register(session: TunnelSession): TunnelSession {
    this.sessions.set(session.index, session)
    session.peer.jitter = this.jitter()
    session.peer.eraseAt = this.deadline(3 * REJECT_AFTER_TIME)
    return session
  }

  private retire(session: TunnelSession | null): void {
    if (session === null) return
    this.sessions.delete(session.index)
    session.keys.send.fill(0)
    session.keys.receive.fill(0)
  }

  /** Forgets the oldest `count` attempts. */
  private dropAttempts(peer: TunnelPeer, count = PENDING_HANDSHAKES_MAX): void {
    for (const { index } of peer.attempts.splice(0, count)) this.attempts.delete(index)
  }

  private newEphemeral(): KeyPair {
    const secret = this.effects.random(KEY_BYTES)
    const pair = new KeyPair(secret)
    secret.fill(0)
    return pair
  }

  private newIndex(): number {
    for (;;) {
      const index = i32le(this.effects.random(4), 0)
      if (!this.sessions.has(index) && !this.attempts.has(index)) return index
    }
  }

  // ---- timers

  /** Runs the timers that are due. */
  expire(): void {
    this.pollAt = NEVER
    for (const peer of this.peers.values()) {
      this.expirePeer(peer)
      const { retryAt, lookupAt, keepaliveAt, answerDueAt, persistentAt, eraseAt } = peer
      this.pollAt = Math.min(this.pollAt, retryAt, lookupAt, keepaliveAt, answerDueAt, persistentAt, eraseAt)
    }
  }

  private expirePeer(peer: TunnelPeer): void {
    const { now } = this
    if (now >= peer.eraseAt) this.erase(peer)
    if (now >= peer.lookupAt) {
      peer.lookupAt = NEVER
      this.effects.lookUp(peer)
    }
    if (now >= peer.retryAt) this.retry(peer)
    if (now >= peer.answerDueAt) {
      peer.answerDueAt = NEVER
      this.requestHandshake(peer)
    }
    if (now >= peer.keepaliveAt || now >= peer.persistentAt) {
      this.onAuthenticSent(peer)
      if (this.sessionTo(peer) !== null) this.effects.sendKeepalive(peer)
    }
  }

  /** §6.4. */
  private retry(peer: TunnelPeer): void {
    const last = peer.attempts.at(-1)
    if (peer.unanswered === 1 && last !== undefined) this.effects.onUnanswered(peer, last.to)
    if (peer.retries++ < RETRIES_MAX) return this.initiate(peer)
    peer.retryAt = NEVER
    peer.keepaliveAt = NEVER
    this.counters['handshakes-given-up']++
    this.dropAttempts(peer)
    this.dropStaged(peer)
  }

  private dropStaged(peer: TunnelPeer): void {
    this.counters['tx-staged-dropped'] += peer.staged.length
    this.stagedCount -= peer.staged.length
    for (const mp of peer.staged.splice(0)) freemsg(mp)
  }

  private erase(peer: TunnelPeer): void {
    for (const slot of ['previous', 'current', 'next'] as const) {
      this.retire(peer[slot])
      peer[slot] = null
    }
    peer.eraseAt = NEVER
    if (peer.retryAt === NEVER) this.dropAttempts(peer)
  }

  private deadline(delay: number): number {
    const at = this.now + delay
    if (at < this.pollAt) this.pollAt = at
    return at
  }

  private jitter(): number {
    return (i32le(this.effects.random(4), 0) >>> 0) % JITTER_MAX
  }
}

/** Whether the peer has an endpoint, or a name that may give one. */
const isReachable = (peer: TunnelPeer): boolean =>
  peer.endpoint[ENDPOINT_PORT] !== 0 || peer.conf.endpoint !== null
