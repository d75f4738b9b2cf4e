/**
 * Seals the connections of one listener, and hands the service only those whose handshake and rule succeeded. If the
 * port declares no ALPN protocol, clients may offer `http/1.1`, `h2` or none.
 */
import type { StackError } from '../../../stack/base/errors.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import type { Stream } from '../../../stack/streams/stream.ts'
import type { ConnectionEnd } from '../../../stack/transport/primitives.ts'
import type { Admission, BacklogSource, Seal, SealedBacklog, Trust } from '../../../stack/transport/trust.ts'
import type { AdmittedConnections, PortRule } from './admitted.ts'

/** Most handshakes of one listener at a time. A new connection displaces the oldest, so idle ones cannot block the port. */
export const HANDSHAKES_MAX = 512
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
  /** Running and failed handshakes, the oldest first. */
  private readonly pending = new Set<Stream>()
  private readonly ready: { readonly stream: Stream; readonly admission: Admission }[] = []
  private readonly finished: [Stream, Seal][] = []
  private readonly notifyTimer = new Timer(() => this.notify())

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
  }

  get services(): readonly string[] {
    return this.port.services
  }

  fill(): void {
    while (this.ready.length < READY_MAX) {
      let stream: Stream | null = null
      try {
        stream = this.source.accept()
        if (stream === null) return
        this.begin(stream)
      } catch (error) {
        // An autopushed module refused the connection, or the node's key is unusable.
        this.admitted.noteRefusal(stream, this.port, 'refused', error as StackError)
        if (stream !== null) reset(stream)
      }
    }
  }

  private begin(stream: Stream): void {
    const { pending } = this
    const allowsAnonymous = this.port.refusalOf(null) === null
    if (pending.size >= HANDSHAKES_MAX) {
      const [oldest] = pending
      this.admitted.counters.displaced++
      this.drop(oldest!)
    }
    const seal = this.trust.seal(stream, { role: 'server', protocols: this.port.protocols, allowsAnonymous })
    pending.add(stream)
    // The module limits the time of a handshake, logs its failure, and takes the stream down once its alert is out.
    stream.onDown = () => this.drop(stream)
    seal.onSealed = () => {
      // Leave the module's call first: the service may use the stream at once.
      this.finished.push([stream, seal])
      this.notifyAgain()
    }
  }

  notifyAgain(): void {
    if (!this.notifyTimer.armed) this.runtime.timers.arm(this.notifyTimer, this.runtime.clock.now())
  }

  private notify(): void {
    for (const [stream, seal] of this.finished.splice(0)) {
      if (stream.isClosed) continue
      if (seal.isSealed) this.admit(stream, seal)
      else if ((stream.bottom.state as ConnectionEnd).reason !== null) this.drop(stream)
    }
    if (this.ready.length > 0) this.source.onReady()
  }

  private admit(stream: Stream, seal: Seal): void {
    const { peer } = seal
    const { port, runtime } = this
    const refusal = port.refusalOf(peer)
    if (refusal === null) this.admitted.add(stream, seal, port)
    else this.admitted.noteRefusal(stream, port, 'refused', refusal)
    if (refusal !== null && !port.checksCalls) return this.drop(stream)
    this.pending.delete(stream)
    const leftMs = (): number => (peer?.untilMs ?? Number.POSITIVE_INFINITY) - runtime.wallMs()
    this.ready.push({ stream, admission: { peer, leftMs, refusal: () => port.refusalOf(peer) } })
  }

  private drop(stream: Stream): void {
    this.pending.delete(stream)
    reset(stream)
  }

  next(): { readonly stream: Stream; readonly admission: Admission } | null {
    for (let first = this.ready.shift(); first !== undefined; first = this.ready.shift()) {
      if (this.ready.length === READY_MAX - 1) this.fill()
      if (!first.stream.isClosed) return first
    }
    return null
  }

  close(): void {
    this.runtime.timers.cancel(this.notifyTimer)
    for (const stream of this.pending) this.drop(stream)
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
