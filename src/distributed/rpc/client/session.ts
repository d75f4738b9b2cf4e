/**
 * The client side of a session: which credentials calls use, and whether they may be sent. See `session-wire.ts` for
 * the protocol.
 *
 * A client that wants no session is ready from the start. Otherwise it requests one once it has a channel. If the
 * server grants none, the client continues without for a while, unless a session is required: then nothing is sent, and
 * the next call requests one again. A session that the server has forgotten is requested again. Every call belongs to
 * the epoch in which it was sent.
 */
import { assert } from '../../../stack/base/errors.ts'
import type { Random } from '../../../stack/base/prng.ts'
import { AUTH_SHORT, AUTH_SYS, NO_AUTH, type OpaqueAuth, readSysAuth, shortAuth } from '../auth.ts'
import { NO_DEADLINE, readSessionHandle, SessionVerifier, sessionRequest } from '../session-wire.ts'

/** `none`: not yet requested, or lost. `asking`: requested. `bound`: granted. `without`: the server has no sessions. */
type State = 'none' | 'asking' | 'bound' | 'without'

const SESSIONLESS_WINDOW = 0x7fff_ffff
/**
 * Idle time after which a UDP client renews its session before calling, in µs. A Putnext server keeps a session longer
 * than this, even when other clients need the room.
 */
const RENEW_IDLE_US = 30_000_000
/** Like `RENEW_IDLE_US`, for a session that no call has used yet. */
const RENEW_UNUSED_US = 5_000_000
/** Time after which a client that got no session asks again, in µs. The server may have been full, or replaced since. */
const RETRY_US = 30_000_000
/** Longest deadline in ms, so that it cannot be mistaken for {@link NO_DEADLINE}. */
const DEADLINE_MS_MAX = 0xffff_fffe

export class RpcClientSession {
  /** 32 hexadecimal digits. */
  readonly clientId: string
  /** Credentials for calls from now on. */
  credentials: OpaqueAuth
  /** Counts up when {@link credentials} changes. */
  epoch = 0
  /** Maximum span of the xids of outstanding calls. */
  windowCalls = SESSIONLESS_WINDOW
  private state: State
  private readonly isRequired: boolean
  private boot: number
  /** When the server last replied under this session, in µs. */
  private repliedAt = 0
  /** When to ask again for a session that was denied, in µs. */
  private retryAt = Number.POSITIVE_INFINITY
  private isUsed = false
  /** Whether the next request renews the current session. */
  private isRenewal = false
  private readonly plainCredentials: OpaqueAuth
  private readonly sessionVerifier = new SessionVerifier()

  /**
   * @param wanted - whether to request a session
   * @param credentials - must be AUTH_NONE or AUTH_SYS if a session is wanted
   */
  constructor(wanted: boolean | 'required', credentials: OpaqueAuth, random: Random) {
    this.state = wanted === false ? 'without' : 'none'
    this.isRequired = wanted === 'required'
    this.plainCredentials = credentials
    this.credentials = credentials
    this.boot = random.int32()
    this.clientId = Array.from({ length: 4 }, () => hex(random.int32())).join('')
  }

  /** Whether a session is established, so that calls run at most once. */
  get isBound(): boolean {
    return this.state === 'bound'
  }

  /** Whether calls may be sent. */
  get isReady(): boolean {
    return this.state === 'bound' || this.state === 'without'
  }

  get needsRequest(): boolean {
    return this.state === 'none'
  }

  /** @returns the credentials of the call that asks for a session */
  beginRequest(): OpaqueAuth {
    assert(this.state === 'none', 'a session is asked for once')
    this.state = 'asking'
    if (!this.isRenewal) this.boot = (this.boot + 1) | 0
    this.isRenewal = false
    const { clientId, boot, plainCredentials: plain } = this
    const credentials = plain.flavor === AUTH_SYS ? readSysAuth(plain.body) : null
    return sessionRequest({ clientId, boot, credentials })
  }

  /**
   * Handles the reply to the session request.
   * @param verifier - the reply's verifier; null if the server denied the request or failed
   * @param now - microseconds
   */
  onReply(verifier: OpaqueAuth | null, now: number): void {
    assert(this.state === 'asking', 'an answer to what was asked')
    this.epoch++
    this.repliedAt = now
    this.isUsed = false
    const handle = verifier?.flavor === AUTH_SHORT ? readSessionHandle(verifier.body) : null
    if (verifier === null || handle === null) {
      this.state = this.isRequired ? 'none' : 'without'
      if (!this.isRequired) this.retryAt = now + RETRY_US
      this.credentials = this.plainCredentials
      this.windowCalls = SESSIONLESS_WINDOW
      return
    }
    this.state = 'bound'
    this.credentials = shortAuth(verifier.body)
    this.windowCalls = Math.min(handle.windowCalls, SESSIONLESS_WINDOW)
  }

  /** The session request got no reply; allows another request. */
  onNoReply(): void {
    if (this.state === 'asking') this.state = 'none'
  }

  /** Called before each call. @param now - microseconds */
  retryIfDue(now: number): void {
    if (now < this.retryAt) return
    this.retryAt = Number.POSITIVE_INFINITY
    this.state = 'none'
  }

  /** A call got its results. @param now - microseconds */
  noteReply(now: number): void {
    this.repliedAt = now
    this.isUsed = true
  }

  /**
   * Marks the session for renewal after a long idle time. Called before a UDP call when none is outstanding. A call
   * rejected for an unknown session may still have run, because the network may have duplicated it.
   * @param now - microseconds
   */
  renewIfIdle(now: number): void {
    if (this.state !== 'bound' || now - this.repliedAt < (this.isUsed ? RENEW_IDLE_US : RENEW_UNUSED_US))
      return
    this.state = 'none'
    this.isRenewal = true
  }

  /**
   * The server rejected the session as unknown.
   * @param epoch - epoch of the rejected call; a rejection from an older epoch is ignored
   */
  rejected(epoch: number): void {
    if (epoch === this.epoch && this.state === 'bound') this.state = 'none'
  }

  /**
   * The verifier for a call that is about to be encoded: a reused object, valid until the next call.
   * @param leftUs - time until its deadline
   */
  verifier(oldestXid: number, leftUs: number): OpaqueAuth {
    if (this.state !== 'bound') return NO_AUTH
    const ms = Math.max(0, leftUs / 1_000)
    this.sessionVerifier.set(
      oldestXid,
      ms === Number.POSITIVE_INFINITY ? NO_DEADLINE : Math.min(DEADLINE_MS_MAX, ms),
    )
    return this.sessionVerifier
  }
}

function hex(word: number): string {
  return (word >>> 0).toString(16).padStart(8, '0')
}
