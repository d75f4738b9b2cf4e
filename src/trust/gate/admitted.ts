/** Watches the admitted connections of a node, and resets those whose client was revoked or has expired. */
import { makeCounters } from '../../base/counters.ts'
import type { StackError } from '../../base/errors.ts'
import { after, milliseconds } from '../../base/time.ts'
import { Timer } from '../../base/timers.ts'
import type { Runtime } from '../../streams/runtime.ts'
import type { Stream } from '../../streams/stream.ts'
import type { ConnectionEnd } from '../../transport/ends.ts'
import type { PeerIdentity } from '../../transport/trust.ts'

/** Interval of the checks, in ms. */
const CHECK_MS = 1_000
/** Shortest time between two warnings of one kind about one service, in ms. */
const WARN_MS = 10_000

const COUNTERS = ['admitted', 'refused', 'cut', 'displaced'] as const

export interface PortRule {
  /** Names of the rules. */
  readonly services: readonly string[]
  refusalOf(peer: PeerIdentity | null): StackError | null
}

export class AdmittedConnections {
  readonly counters = makeCounters(COUNTERS)
  private readonly runtime: Runtime
  private readonly open = new Map<Stream, { readonly peer: PeerIdentity; readonly rule: PortRule }>()
  private readonly warnedAtMs = new Map<string, number>()
  private readonly timer = new Timer(() => this.check())

  constructor(runtime: Runtime) {
    this.runtime = runtime
  }

  add(stream: Stream, peer: PeerIdentity | null, rule: PortRule): void {
    this.counters.admitted++
    if (peer === null) return
    // A byte stream has no calls between which a node could reconnect, so it outlives the certificate with which it
    // began. People and hosts are revoked only by serial number, and an expired one is on no list.
    const isNode = (peer.node ?? peer).kind === 'node'
    const lasting = isNode ? { ...peer, untilMs: Number.POSITIVE_INFINITY } : peer
    this.open.set(stream, { peer: lasting, rule })
    if (!this.timer.armed) this.checkLater()
  }

  private checkLater(): void {
    const { clock, timers } = this.runtime
    timers.arm(this.timer, after(clock.now(), milliseconds(CHECK_MS)))
  }

  private check(): void {
    for (const [stream, { peer, rule }] of this.open) {
      const refusal = stream.isClosed ? null : rule.refusalOf(peer)
      if (stream.isClosed || refusal !== null) this.open.delete(stream)
      if (refusal === null) continue
      this.noteRefusal(stream, rule, 'cut', refusal)
      ;(stream.bottom.state as ConnectionEnd).abort()
    }
    if (this.open.size > 0) this.checkLater()
  }

  /** Counts a refusal, and logs its reason. */
  noteRefusal(
    stream: Stream | null,
    { services }: PortRule,
    counter: 'refused' | 'cut',
    error: StackError,
  ): void {
    this.counters[counter]++
    const name = services.join(' or ')
    const address = (stream?.bottom.state as ConnectionEnd | undefined)?.remote.address ?? 'a client'
    this.runtime.watcher?.mark({ kind: 'trust', text: `refuses ${address} at ${name}: ${error.message}` })
    const nowMs = this.runtime.clock.now() / 1_000
    const key = `${counter} ${name}`
    if (nowMs < (this.warnedAtMs.get(key) ?? Number.NEGATIVE_INFINITY) + WARN_MS) return
    this.warnedAtMs.set(key, nowMs)
    const hint = error.hint === undefined ? '' : ` (${error.hint})`
    this.runtime.event('warn', 'trust.refused', `${name} refused ${address}: ${error.message}${hint}`)
  }
}
