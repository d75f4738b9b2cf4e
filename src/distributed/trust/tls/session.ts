/** The state of one TLS connection: its engine, the peer's identity, and how it fails. */

import { isLocalhost } from '../../../stack/base/address/hosts.ts'
import {
  type Counters,
  classifyAll,
  declareCounters,
  PROTOCOL,
  plainCounters,
  TALLY,
} from '../../../stack/base/counters.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { callGuarded } from '../../../stack/base/rethrow.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import type { Timer } from '../../../stack/base/timers.ts'
import { esballoc } from '../../../stack/streams/mblk/alloc.ts'
import { messageFrom } from '../../../stack/streams/mblk/pullup.ts'
import type { AnyQueue } from '../../../stack/streams/module.ts'
import { putnext } from '../../../stack/streams/putnext.ts'
import { qenable } from '../../../stack/streams/queue.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { type ConnectionEnd, makePrimitive, ORDREL_REQ } from '../../../stack/transport/primitives.ts'
import {
  FORWARDED_PROTOCOL,
  type PeerIdentity,
  type PeerRule,
  type Seal,
  type SealOptions,
} from '../../../stack/transport/trust.ts'
import { parseCertificates } from '../certificates/certificate.ts'
import type { CertifiedKey, Credentials } from '../credentials.ts'
import type { CertificateAlert, EngineInfo, EngineOptions, TlsEngine } from './engine.ts'
import { alertFor, engineError, handshakeTooSlow, oldVersionError, renegotiationError } from './errors.ts'
import type { HandshakePacer } from './pacer.ts'
import type { PeerWatch } from './peer-watch.ts'

const SESSION_COUNTERS = declareCounters({
  'in-bytes': TALLY,
  'out-bytes': TALLY,
  'no-buffers': TALLY,
})

/** Longest handshake, from the moment that TCP is connected, in ms. */
export const HANDSHAKE_MS = 10_000
/** Longest wait for the peer to read an alert and close, before the connection is reset, in ms. */
const LINGER_MS = 1_000
/** Most times that a peer with TLS 1.2 is refused a new handshake, before its connection ends. */
const RENEGOTIATIONS_MAX = 4

const FAULTS = [
  'plain-text',
  'handshake-timeouts',
  'handshakes-cut-off',
  'certificates-refused',
  'protocol-errors',
  'truncated',
  'peers-cut',
] as const
export type TlsFault = (typeof FAULTS)[number]
/**
 * Counts handshakes, and failed connections by cause. `certificates-refused`: the peer's certificate was refused or
 * missing. `plain-text`: the peer does not speak TLS. `handshake-timeouts`: the handshake took more than 10 s.
 * `protocol-errors`: the two sides had no version, cipher or protocol in common, a record was altered, or the peer
 * requested more than 4 renegotiations. `peers-cut`: the peer is no longer trusted. `handshakes-cut-off` and
 * `truncated`: the peer disconnected without `close_notify`.
 */
export type TlsCounters = Counters<TlsFault | 'handshakes'>

const COUNTERS = declareCounters({ handshakes: TALLY, ...classifyAll(FAULTS, PROTOCOL) })

export const makeTlsCounters = (): TlsCounters => plainCounters(COUNTERS)

/** The options of the module: what a stack's `Trust` provides for one connection. */
export interface SessionSetup {
  readonly options: SealOptions
  readonly credentials: Credentials
  readonly own: CertifiedKey | null
  readonly openEngine: (options: EngineOptions) => TlsEngine
  readonly pacer: HandshakePacer
  readonly watch: PeerWatch
  /** Counters of all connections of the stack. */
  readonly counters: TlsCounters
  /** Called for each failure, for the log. */
  readonly onFault: (fault: TlsFault, error: StackError, session: TlsSession) => void
}

const noRelease = (): void => {}

export class TlsSession implements Seal {
  isSealed = false
  peer: PeerIdentity | null = null
  refusal: StackError | null = null
  protocol: string | null = null
  onSealed: ((error: StackError | null) => void) | null = null
  rule: PeerRule | null = null
  /** The module's read queue. */
  readonly q: AnyQueue
  readonly runtime: Runtime
  readonly connection: ConnectionEnd
  readonly engine: TlsEngine
  /** Bytes of plain text, and waits for memory, of this connection. */
  readonly counters: Counters<'in-bytes' | 'out-bytes' | 'no-buffers'> = plainCounters(SESSION_COUNTERS)
  readonly isServer: boolean
  info: EngineInfo | null = null
  failure: StackError | null = null
  /** Whether the report of {@link failure} waits for the peer to read an alert. */
  isLingering = false
  /** Whether the timer has run out since {@link failure} was set. */
  hasLingered = false
  /** True while {@link onSealed} runs. If it rejects the peer with a reset, that peer must not get the queued data. */
  isAuthorizing = false
  /** Whether any byte has arrived. */
  hasInput = false
  /** Estimate of the bytes of an incomplete record in the engine. */
  partialBytes = 0
  /** Whether the program was sent the end of the data. */
  isReadEnded = false
  /** Whether the program was sent the end of the connection. */
  isEndReported = false
  /** Whether this side's data has ended. */
  isWriteEnded = false
  private readonly setup: SessionSetup
  private readonly timer: Timer
  /** The identity in the peer's chain. It becomes {@link peer} when the peer has proved that it holds the key. */
  private claimed: PeerIdentity | null = null
  private renegotiations = 0

  constructor(q: AnyQueue, setup: SessionSetup) {
    const { role, protocols = [], serverName = '', allowsAnonymous = false } = setup.options
    this.q = q
    this.setup = setup
    this.runtime = q.stream.runtime
    this.connection = q.stream.bottom.state as ConnectionEnd
    this.isServer = role === 'server'
    this.engine = setup.openEngine({
      isServer: this.isServer,
      needsCertificate: !(this.isServer && allowsAnonymous),
      protocols: this.isServer && protocols.length > 0 ? [FORWARDED_PROTOCOL, ...protocols] : protocols,
      // RFC 6066 §3: SNI has no addresses, and no final dot.
      serverName: this.isServer || /:|^[\d.]*$/.test(serverName) ? '' : serverName.replace(/\.$/, ''),
      verify: chain => this.verify(chain),
    })
    this.timer = this.runtime.timer(q, () => this.onTimer())
    if (this.connection.stateName !== 'SYN-SENT') this.connected()
  }

  get isStale(): boolean {
    const { credentials, own } = this.setup
    return credentials.own !== own || (this.peer !== null && credentials.lapseOf(this.peer) !== null)
  }

  get untilMs(): number {
    const { own } = this.setup
    const holders = [this.peer ?? [], own === null ? [] : parseCertificates(own.chain)].flat()
    return Math.min(...holders.map(({ untilMs }) => untilMs))
  }

  checkPeer(peer: PeerIdentity): void {
    const refusal = this.rule === null ? this.setup.credentials.lapseOf(peer) : this.rule.refusalOf(peer)
    if (refusal === null || this.failure !== null) return
    callGuarded(() => this.rule?.onCut?.(refusal))
    this.fail('peers-cut', refusal)
    this.connection.abort()
  }

  /** Whether this connection may work on its handshake now. If not, its read side is enabled later. */
  mayHandshake(): boolean {
    return this.setup.pacer.admits(this.q)
  }

  /** Starts the handshake's deadline. */
  connected(): void {
    if (!this.isSealed && this.failure === null) this.arm(HANDSHAKE_MS)
  }

  private verify(chain: readonly Uint8Array[]): CertificateAlert | null {
    const { credentials, options } = this.setup
    try {
      this.claimed = this.isServer
        ? credentials.verify(chain, 'client')
        : verifyServer(credentials, chain, options.serverName, this.connection.remote.address)
      return null
    } catch (cause) {
      this.refusal =
        cause instanceof StackError
          ? cause
          : new StackError('ERR_ACCESS', `the peer's certificate cannot be checked: ${String(cause)}`, {
              cause,
            })
      if (!(this.isServer && options.explainsRefusal === true)) return alertFor(this.refusal)
      this.setup.onFault('certificates-refused', this.refusal, this)
      return null
    }
  }

  /** Continues the handshake. The program's callback may close the stream. */
  handshake(input: Uint8Array, start: number, end: number): void {
    const { engine } = this
    engine.handshake(input, start, end)
    if (engine.state === 'failed') return this.engineFailed()
    this.sendOutput()
    if (engine.state === 'handshake') return
    this.info = engine.info()
    if (this.setup.options.needsTls13 === true && this.info.version !== 'TLSv1.3')
      return this.fail('protocol-errors', oldVersionError(this.info.version))
    this.runtime.timers.cancel(this.timer)
    this.protocol = this.info.protocol
    const { claimed } = this
    this.peer =
      this.isServer && this.protocol === FORWARDED_PROTOCOL && claimed?.kind === 'node'
        ? { ...claimed, kind: 'balancer', groups: [], node: claimed }
        : claimed
    this.isSealed = true
    if (this.peer !== null) this.setup.watch.add(this, this.peer)
    this.setup.counters.handshakes++
    this.runtime.watcher?.mark({
      kind: 'trust',
      text: `has a ${this.info.version} connection ${this.isServer ? 'from' : 'to'} ${this.connection.remote.address}, which ${this.peer === null ? 'shows no certificate' : `proves to be ${this.peer.kind}:${this.peer.name}`}`,
    })
    qenable(this.q.other)
    this.isAuthorizing = true
    this.notify(null)
    this.isAuthorizing = false
  }

  /** Sends the engine's own messages. They are few and small, so they ignore flow control. @returns whether any were sent */
  sendOutput(): boolean {
    const bytes = this.engine.takeOutput()
    if (bytes === null) return false
    const { arena } = this.runtime
    const mp = messageFrom(arena, bytes, 0, bytes.length, 'stack') ?? esballoc(arena, bytes, noRelease)
    if (mp === null) this.connection.abort()
    else putnext(this.q.other, mp)
    return true
  }

  /** Sends what the engine answers to the peer's records. Each request for a new handshake gets an alert, read or not. */
  sendResponses(): void {
    if (this.sendOutput() && this.info!.version !== 'TLSv1.3' && ++this.renegotiations > RENEGOTIATIONS_MAX)
      this.fail('protocol-errors', renegotiationError())
  }

  /** Ends TCP's sending side. */
  endWriting(): void {
    this.isWriteEnded = true
    const mp = makePrimitive(this.runtime.arena, ORDREL_REQ)
    if (mp === null) this.connection.abort()
    else putnext(this.q.other, mp)
  }

  engineFailed(): void {
    const error = (this.isSealed ? null : this.refusal) ?? engineError(this.engine.info().reason)
    // A reset could overtake the alert, so close in order and give the peer time to read it.
    this.isLingering = this.sendOutput()
    if (this.isLingering) this.endWriting()
    this.fail(error.code === 'ERR_ACCESS' ? 'certificates-refused' : 'protocol-errors', error)
  }

  /** Stops all traffic. The read side reports the error after the data that arrived before it. */
  fail(fault: TlsFault, error: StackError): void {
    if (this.failure !== null) return
    this.failure = error
    this.setup.onFault(fault, error, this)
    this.arm(LINGER_MS)
    qenable(this.q)
    qenable(this.q.other)
    if (!this.isSealed) this.notify(error)
  }

  /** Reports the end of the handshake, once. */
  notify(error: StackError | null): void {
    const { onSealed } = this
    this.onSealed = null
    callGuarded(() => onSealed?.(error))
  }

  /** Records that the program gets the end of the connection now. */
  end(): void {
    this.isEndReported = true
    this.setup.watch.delete(this)
    this.runtime.timers.cancel(this.timer)
    qenable(this.q.other)
  }

  private onTimer(): void {
    if (this.failure === null) return this.fail('handshake-timeouts', handshakeTooSlow(HANDSHAKE_MS))
    this.hasLingered = true
    qenable(this.q)
  }

  private arm(ms: number): void {
    this.runtime.timers.arm(this.timer, after(this.runtime.clock.now(), milliseconds(ms)))
  }
}

/** A node's certificate need not list loopback addresses: they cannot lead to another machine. */
function verifyServer(
  credentials: Credentials,
  chain: readonly Uint8Array[],
  name: string | undefined,
  address: string,
): PeerIdentity {
  const isLocal = name !== undefined && /^(?:127(?:\.\d+){3}|::1)$/.test(isLocalhost(name) ? address : name)
  const local = isLocal ? credentials.verify(chain, 'server') : null
  return local?.kind === 'node' ? local : credentials.verify(chain, 'server', name)
}
