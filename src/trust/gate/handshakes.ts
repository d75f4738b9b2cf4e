/** Seals the connections of one listener, and hands the service only those whose handshake and rule succeeded. */
import type { StackError } from '../../base/errors.ts'
import { after, type Instant, milliseconds } from '../../base/time.ts'
import { Timer } from '../../base/timers.ts'
import type { Runtime } from '../../streams/runtime.ts'
import type { Stream } from '../../streams/stream.ts'
import type { ConnectionEnd } from '../../transport/ends.ts'
import type { Admission, BacklogSource, SealedBacklog } from '../../transport/gate.ts'
import type { PeerIdentity, Trust } from '../../transport/trust.ts'
import type { AdmittedConnections, PortRule } from './admitted.ts'

/** Most handshakes of one listener at a time. A new connection displaces the oldest, so silent ones lock no one out. */
export const HANDSHAKES_MAX = 512
/** Longest handshake, in ms. */
export const HANDSHAKE_MS = 10_000
/** Most sealed connections that wait for the service. Further ones stay in TCP's backlog. */
const READY_MAX = 128

export interface SealedPort extends PortRule {
  readonly protocols: readonly string[]
  readonly checksCalls: boolean
}

export class Handshakes implements SealedBacklog {
  private readonly runtime: Runtime
  private readonly trust: Trust
  private readonly source: BacklogSource
  private readonly admitted: AdmittedConnections
  private readonly port: SealedPort
  private readonly allowsAnonymous: boolean
  /** Deadlines of the running handshakes, the oldest first. */
  private readonly pending = new Map<Stream, Instant>()
  private readonly ready: { readonly stream: Stream; readonly admission: Admission }[] = []
  private readonly finished: [Stream, PeerIdentity | null, StackError | null][] = []
  private readonly notifying = new Timer(() => this.notify())
  private readonly timer = new Timer(now => this.expire(now))

  constructor(
    runtime: Runtime,
    trust: Trust,
    source: BacklogSource,
    admitted: AdmittedConnections,
    port: SealedPort,
  ) {
    this.runtime = runtime
    this.trust = trust
    this.source = source
    this.admitted = admitted
    this.port = port
    this.allowsAnonymous = port.refusalOf(null) === null
  }

  fill(): void {
    while (this.ready.length < READY_MAX) {
      let stream: Stream | null = null
      try {
        stream = this.source.accept()
        if (stream === null) return
        this.begin(stream)
      } catch (error) {
        // An autopushed module refused the connection, or the node has no certificate yet.
        if (stream === null) this.admitted.counters['handshakes-failed']++
        else this.refuse(stream, 'handshakes-failed', error as StackError)
      }
    }
  }

  private begin(stream: Stream): void {
    const { allowsAnonymous, runtime } = this
    if (this.pending.size >= HANDSHAKES_MAX) this.refuse(this.pending.keys().next().value!, 'displaced', null)
    const seal = this.trust.seal(stream, { role: 'server', protocols: this.port.protocols, allowsAnonymous })
    const deadline = after(runtime.clock.now(), milliseconds(HANDSHAKE_MS))
    this.pending.set(stream, deadline)
    if (!this.timer.armed) runtime.timers.arm(this.timer, deadline)
    seal.onSealed = error => {
      // Leave the module's call first: the stream may be closed next.
      this.finished.push([stream, seal.peer, error])
      this.notifyAgain()
    }
  }

  notifyAgain(): void {
    if (!this.notifying.armed) this.runtime.timers.arm(this.notifying, this.runtime.clock.now())
  }

  private notify(): void {
    for (const [stream, peer, error] of this.finished.splice(0)) this.settle(stream, peer, error)
    if (this.ready.length > 0) this.source.onReady()
  }

  private settle(stream: Stream, peer: PeerIdentity | null, error: StackError | null): void {
    if (!this.pending.delete(stream) || stream.isClosed) return
    if (error !== null) return this.refuse(stream, 'handshakes-failed', error)
    const refusal = this.port.refusalOf(peer)
    if (refusal !== null && !this.port.checksCalls) return this.refuse(stream, 'refused', refusal)
    if (refusal === null) this.admitted.add(stream, peer, this.port)
    else this.admitted.noteRefusal(stream, this.port, 'refused', refusal)
    const leftMs = (): number => (peer?.untilMs ?? Number.POSITIVE_INFINITY) - this.runtime.wallMs()
    this.ready.push({ stream, admission: { peer, leftMs, refusal: () => this.port.refusalOf(peer) } })
  }

  private expire(now: Instant): void {
    for (const [stream, deadline] of this.pending) {
      if (deadline > now) return this.runtime.timers.arm(this.timer, deadline)
      this.refuse(stream, 'handshakes-late', null)
    }
  }

  private refuse(
    stream: Stream,
    reason: 'refused' | 'handshakes-failed' | 'handshakes-late' | 'displaced',
    error: StackError | null,
  ): void {
    this.pending.delete(stream)
    if (stream.isClosed) return
    this.admitted.noteRefusal(stream, this.port, reason, error)
    // After a failed handshake, an orderly close lets the alert reach the client.
    if (reason === 'handshakes-failed') stream.close()
    else reset(stream)
  }

  next(): { readonly stream: Stream; readonly admission: Admission } | null {
    const first = this.ready.shift() ?? null
    if (this.ready.length === READY_MAX - 1) this.fill()
    return first
  }

  close(): void {
    this.runtime.timers.cancel(this.timer)
    this.runtime.timers.cancel(this.notifying)
    for (const stream of this.pending.keys()) reset(stream)
    this.pending.clear()
    for (const { stream } of this.ready.splice(0)) reset(stream)
  }
}

function reset(stream: Stream): void {
  if (stream.isClosed) return
  const end = stream.bottom.state as ConnectionEnd
  end.silent = true
  end.abort()
  stream.close()
}
