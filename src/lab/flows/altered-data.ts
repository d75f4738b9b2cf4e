/**
 * Finds data that was altered on its way, by comparing what the sinks saw with the plan. A sink reads only the first
 * bytes of a flow or a datagram, and counts the rest. Pure.
 */

import type { NoteDeviation } from '../../node/flows/channel-client.ts'
import type { PlannedFlow, ReceivedFlow, SentFlow } from '../../node/flows/orders.ts'
import { plannedFlows } from '../../node/flows/schedule.ts'
import type { WorkloadPlan } from './plan.ts'
import type { WorkloadRecords } from './play.ts'

const ALTERED = 'its data was altered on the way'
const REMEDY = 'undo the change with a module at the other end, or measure with a program of your own'

/** The bytes of a flow with a size that its sink never got, although the transport had nothing left to deliver. */
export function missingBytes({ bytes }: PlannedFlow, sent?: SentFlow, received?: ReceivedFlow): number {
  return sent?.isAcknowledged && sent.failed === null ? Math.max(0, bytes! - (received?.bytes ?? 0)) : 0
}

/** @param hasStrays - true if a sink got a connection that belongs to no flow */
function changeOf(
  { bytes }: PlannedFlow,
  sent: SentFlow | undefined,
  received: ReceivedFlow | undefined,
  hasStrays: boolean,
): string | null {
  if (received === undefined)
    return hasStrays && sent?.bytes ? 'its first bytes, which identify the flow, arrived changed' : null
  const { announcedBytes = bytes ?? 0 } = received
  if (announcedBytes !== (bytes ?? 0)) return "its first bytes, which hold the flow's size, arrived changed"
  return bytes !== null && received.bytes > bytes ? `more than its ${bytes} bytes arrived` : null
}

/**
 * Adds the altered flows and datagrams of a workload to the verdict.
 * @param location - the event, for the verdict
 * @throws Error if the change makes the workload's figures void
 */
export function judgeData(
  note: NoteDeviation,
  location: string,
  plan: WorkloadPlan,
  records: WorkloadRecords,
): void {
  const { sent, received } = records
  const report = (count: number, unit: string, text: string): void => {
    if (count > 0) note({ kind: 'skipped', place: location, count, unit, text, remedy: REMEDY })
  }
  const flows = [...plannedFlows(plan.schedule)]
  const unplanned = received.filter((_, id) => id >= flows.length)
  const strays = unplanned.reduce((sum, flow) => sum + (flow!.datagrams?.count ?? 1), records.strays)
  if (plan.settings.transport === 'udp') {
    const lostOf = (id: number): number => (sent[id]?.datagrams ?? 0) - (received[id]?.datagrams?.count ?? 0)
    const lost = flows.reduce((sum, { id }) => sum + Math.max(0, lostOf(id)), 0)
    const count = Math.min(strays, lost)
    report(count, 'datagram', 'altered on the way, and counted as lost')
    if (count > 0 && flows.every(({ id }) => received[id] === undefined))
      throw new Error(`${ALTERED}: its datagrams arrived with another size or other first bytes`)
    return
  }
  const changes = flows.flatMap(flow => changeOf(flow, sent[flow.id], received[flow.id], strays > 0) ?? [])
  report(changes.length, 'flow', 'altered on the way')
  if (changes.length > 0) throw new Error(`${ALTERED}: ${changes[0]}`)
  const short = flows
    .filter(({ receiver }) => !records.lost.has(plan.receivers[receiver]!))
    .filter(flow => missingBytes(flow, sent[flow.id], received[flow.id]) > 0)
  report(short.length, 'flow', 'with bytes that were dropped or held back above the transport')
}
