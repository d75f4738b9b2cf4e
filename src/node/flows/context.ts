/** The network and the clock on which a source or a sink runs. */

import type { NamedEnd } from '../base/connection-names.ts'
import type { BulkNetwork, BulkSettings, DatagramListener } from '../services/iperf/bulk.ts'
import type { FlowSettings, SinkOrder, SourceOrder } from './orders.ts'

/** A timer that can be set again and again. It never rings before its time, nor from within `set`. */
export interface FlowAlarm {
  set(atUs: number): void
  cancel(): void
}

/** The lab's clock. A fault that changes a node's own clocks changes no measurement. */
export interface FlowClock {
  nowUs(): number
  alarm(ring: () => void): FlowAlarm
}

/** A sink still waits for its last datagrams when the next workload begins, so they share the port. */
export interface SharedSinkPort {
  readonly listener: Promise<DatagramListener>
  /** Set once it listens, so that a node that ends can close it at once. */
  socket?: DatagramListener
  readonly sinks: { readonly order: SinkOrder; take(head: Uint8Array, size: number): void }[]
}

export interface FlowContext {
  readonly network: Pick<
    BulkNetwork,
    'blockBytes' | 'connect' | 'listen' | 'apply' | 'openDatagrams' | 'listenDatagrams'
  >
  readonly clock: FlowClock
  /** The UDP ports on which the node's sinks listen. */
  readonly datagramPorts: Map<number, SharedSinkPort>
  /** Gives a TCP connection the name of its flow, for time series. */
  nameConnection?(end: NamedEnd, name: string, hasSize: boolean): void
}

export function nameFlow(
  context: FlowContext,
  order: SourceOrder | SinkOrder,
  id: number,
  end: NamedEnd,
): void {
  const { naming, settings } = order
  if (naming === undefined || settings.transport !== 'tcp' || end.includes(0)) return
  const hasSize = 'schedule' in order ? order.schedule.sizes !== null : order.forUs === null
  context.nameConnection?.(end, naming.isNumbered ? `${naming.name}[${id}]` : naming.name, hasSize)
}

/** Longest wait for a handshake that a duration counts from, and for the first of a sink's datagrams, in µs. */
export const ARRIVAL_US_MAX = 30_000_000

/** Longest time by which a slow handshake moves a flow's end, in µs. Beyond that, it would outlast its competitors. */
const HANDSHAKE_GRACE_US = 1_000_000

/** The end of a duration that counts from the handshake. The flow keeps at least half of it. */
export function endAfterHandshake(beginUs: number, forUs: number, handshakeUs: number): number {
  const latestUs = Math.max(beginUs + forUs + HANDSHAKE_GRACE_US, handshakeUs + Math.ceil(forUs / 2))
  return Math.min(handshakeUs + forUs, latestUs)
}

/** @param hasSize - Nagle's rule would hold back the last bytes of such a flow for a round trip */
export function connectionSettings(settings: FlowSettings, hasSize: boolean): BulkSettings {
  const { windowBytes, congestion, dscp } = settings
  return {
    noDelay: hasSize,
    maxSegment: 0,
    windowBytes,
    congestion: congestion ?? undefined,
    trafficClass: dscp === 0 ? undefined : dscp << 2,
  }
}
