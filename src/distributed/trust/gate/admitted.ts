/** Counts the connections that a node's gate admits, refuses and cuts, and logs the reasons. */

import { declareCounters, plainCounters, REQUESTED, TALLY } from '../../../stack/base/counters.ts'
import type { StackError } from '../../../stack/base/errors.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import type { Stream } from '../../../stack/streams/stream.ts'
import type { ConnectionEnd } from '../../../stack/transport/primitives.ts'
import type { PeerIdentity, Seal } from '../../../stack/transport/trust.ts'

/** Shortest time between two warnings of one kind about one service, in ms. */
const WARN_MS = 10_000

const COUNTERS = declareCounters({
  admitted: TALLY,
  refused: REQUESTED,
  cut: REQUESTED,
  displaced: REQUESTED,
})

export interface PortRule {
  /** Names of the rules. */
  readonly services: readonly string[]
  refusalOf(peer: PeerIdentity | null): StackError | null
}

export class AdmittedConnections {
  readonly counters = plainCounters(COUNTERS)
  private readonly runtime: Runtime
  private readonly warnedAtMs = new Map<string, number>()

  constructor(runtime: Runtime) {
    this.runtime = runtime
  }

  /** The connection ends when the rule no longer admits its client. */
  add(stream: Stream, seal: Seal, rule: PortRule): void {
    this.counters.admitted++
    seal.rule = {
      refusalOf: rule.refusalOf,
      onCut: refusal => this.noteRefusal(stream, rule, 'cut', refusal),
    }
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
