/** The receiving end of a workload on one node. */

import type { BulkListener } from '../services/iperf/bulk.ts'
import type { FlowContext } from './context.ts'
import { DatagramSink } from './datagram-sink.ts'
import type { OpenSink, ReceivedFlow, SinkOrder } from './orders.ts'
import { StreamSink } from './stream-sink.ts'

/**
 * @param lent - a listener that already has the port
 * @throws Error if the port is in use
 */
export function openFlowSink(
  context: FlowContext,
  order: SinkOrder,
  onFlow: (flow: ReceivedFlow) => void,
  lent: BulkListener | null = null,
): Promise<OpenSink> {
  if (order.settings.transport === 'udp') return new DatagramSink(context, order, onFlow).listen()
  return new StreamSink(context, order, onFlow).listen(lent)
}
