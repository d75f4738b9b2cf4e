/**
 * A client's half of a session: under which credentials calls go, and whether they may go. See `session-wire.ts` for what both halves say.
 *
 * A client that wants no session is ready from the first. One that wants one asks when it has a channel; a server that gives none is served
 * as any client does, unless it has to be one: then nothing is sent, and the next call asks again. A session that the server does not know any more is asked for anew, and every call belongs to the epoch under which it was sent.
 */
import { assert } from '../base/assert.ts'
import type { Random } from '../base/prng.ts'
import { AUTH_SHORT, AUTH_SYS, NO_AUTH, type OpaqueAuth, readSysAuth, shortAuth } from './auth.ts'
import { NO_DEADLINE, readSessionHandle, SessionVerifier, sessionRequest } from './session-wire.ts'

/** Nothing was asked yet, or what there was is lost; asked; given; this server has none. */
type State = 'none' | 'asking' | 'bound' | 'without'

const WINDOW_WITHOUT = 0x7fff_ffff
/**
 * Silence after which a client on UDP asks for its session again before it calls; microseconds. A server of ours keeps a session for longer,
 * even when others want its place.
 */
const TRUST_US = 30_000_000
/** The same of a session under which nothing was called yet. */
const TRUST_UNUSED_US = 5_000_000
/** Keeps milliseconds from being taken for {@link NO_DEADLINE}. */
const LONGEST_MS = 0xffff_fffe

export class RpcClientSession {
  /** 32 hexadecimal digits. */
  readonly clientId: string
  /** Credentials for calls from now on. */
  credentials: OpaqueAuth
  /** Counts up when {@link credentials} changes. */
  epoch = 0
  /** How far the xids of outstanding calls may reach. */
  windowCalls = WINDOW_WITHOUT
  private state: State
  private readonly isRequired: boolean
  private boot: number
  /** When the server last answered under it; microseconds. */
  private repliedAt = 0
  private isUsed = false
  /** The next request is for the same session again. */
  private isRenewal = false
  private readonly plain: OpaqueAuth
  private readonly sessionVerifier = new SessionVerifier()

  /** @param wanted - whether to ask for one; @param credentials - AUTH_NONE or AUTH_SYS if it is wanted */
  constructor(wanted: boolean | 'required', credentials: OpaqueAuth, random: Random) {
    this.state = wanted === false ? 'without' : 'none'
    this.isRequired = wanted === 'required'
    this.plain = credentials
    this.credentials = credentials
    this.boot = random.int32()
    this.clientId = Array.from({ length: 4 }, () => hex(random.int32())).join('')
  }

  /** Calls run once at the most from now on. */
  get isBound(): boolean {
    return this.state === 'bound'
  }

  /** Calls may be sent. */
  get isReady(): boolean {
    return this.state === 'bound' || this.state === 'without'
  }

  get isToBeAsked(): boolean {
    return this.state === 'none'
  }

  /** @returns the credentials of the call that asks for a session */
  ask(): OpaqueAuth {
    assert(this.state === 'none', 'a session is asked for once')
    this.state = 'asking'
    if (!this.isRenewal) this.boot = (this.boot + 1) | 0
    this.isRenewal = false
    const { clientId, boot, plain } = this
    const credentials = plain.flavor === AUTH_SYS ? readSysAuth(plain.body) : null
    return sessionRequest({ clientId, boot, credentials })
  }

  /** The server answered. @param verifier - of its reply; null if it denied or failed; @param now - microseconds */
  answered(verifier: OpaqueAuth | null, now: number): void {
    assert(this.state === 'asking', 'an answer to what was asked')
    this.epoch++
    this.repliedAt = now
    this.isUsed = false
    const handle = verifier?.flavor === AUTH_SHORT ? readSessionHandle(verifier.body) : null
    if (verifier === null || handle === null) {
      this.state = this.isRequired ? 'none' : 'without'
      this.credentials = this.plain
      this.windowCalls = WINDOW_WITHOUT
      return
    }
    this.state = 'bound'
    this.credentials = shortAuth(verifier.body)
    this.windowCalls = Math.min(handle.windowCalls, WINDOW_WITHOUT)
  }

  /** No answer came: it may be asked again. */
  unanswered(): void {
    if (this.state === 'asking') this.state = 'none'
  }

  /** A call got its results. @param now - microseconds */
  noteReply(now: number): void {
    this.repliedAt = now
    this.isUsed = true
  }

  /**
   * Called before a call on a UDP client with no calls outstanding. A call that the server rejects for an unknown
   * session may still have run, because the network may have duplicated it. So a client that was idle for long asks for
   * a session first.
   * @param now - microseconds
   */
  renewAfterSilence(now: number): void {
    if (this.state !== 'bound' || now - this.repliedAt < (this.isUsed ? TRUST_US : TRUST_UNUSED_US)) return
    this.state = 'none'
    this.isRenewal = true
  }

  /** The server does not know the session. @param epoch - under which the call was sent that it refused: an older one says nothing of this */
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
      ms === Number.POSITIVE_INFINITY ? NO_DEADLINE : Math.min(LONGEST_MS, ms),
    )
    return this.sessionVerifier
  }
}

function hex(word: number): string {
  return (word >>> 0).toString(16).padStart(8, '0')
}
