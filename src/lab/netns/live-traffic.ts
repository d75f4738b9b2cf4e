/** Faults of chosen traffic in namespaces. A stack runs them on its own links, and the cable process on a kernel host's. */
import { ControlClient } from '../../node/control/client.ts'
import { hostNowUs } from '../../node/watch/host-clock.ts'
import { type TrafficSelector, trafficName } from '../file/events/traffic.ts'
import {
  faultAfter,
  linksOfTraffic,
  type TrafficImpair,
  trafficImpairs,
} from '../file/events/traffic-faults.ts'
import { isHere } from '../topology/placement.ts'
import type { LabEvent, LinkEnd } from '../topology/topology.ts'
import { updateCable } from './cable.ts'
import { deferIfPaused } from './deferred-ends.ts'
import type { RunningLab } from './running-lab.ts'
import { TRAFFIC_FAULT, type TrafficRecord, trafficFaults } from './traffic-journal.ts'

/** @throws StackError `ERR_BAD_CONFIG` */
export async function changeTraffic(
  lab: RunningLab,
  traffic: TrafficSelector,
  event: LabEvent,
): Promise<void> {
  const { node } = traffic
  const faults = trafficFaults(lab.topology, lab.summary().faults)
  const faultKey = `${TRAFFIC_FAULT}${trafficName(traffic)}`
  const isOwn = isHere(lab.topology, node)
  const isStack = lab.node(node).kind !== 'linux'
  const apply = async (value: unknown): Promise<void> => {
    lab.record({ kind: 'fault', what: faultKey, value, us: hostNowUs() })
    if (!isOwn) return
    if (!isStack) await updateCable(lab)
    else if (lab.process(node) !== null) await updateStack(lab, node)
  }
  const before = lab.summary().faults.get(faultKey)
  const { action, targets, options } = event
  const record: TrafficRecord = {
    fault: faultAfter(faults, traffic, event),
    event: { action, targets, options },
  }
  await apply(record).catch(async error => {
    await apply(before).catch(() => {})
    throw error
  })
}

/** Ends the faults that name a node which leaves the lab. The cable follows later. */
export async function endTrafficOf(lab: RunningLab, leaving: readonly string[]): Promise<void> {
  for (const fault of trafficFaults(lab.topology, lab.summary().faults)) {
    const { node, peer = node } = fault
    if (!leaving.includes(node) && !leaving.includes(peer)) continue
    const faultKey = `${TRAFFIC_FAULT}${trafficName(fault)}`
    lab.record({ kind: 'fault', what: faultKey, value: undefined })
    if (!leaving.includes(node) && lab.node(node).kind !== 'linux' && lab.process(node) !== null)
      await updateStack(lab, node)
  }
}

async function updateStack(lab: RunningLab, node: string): Promise<void> {
  for (const link of linksOfTraffic(lab.topology, node))
    if (!deferIfPaused(lab, node, link)) await changeTrafficAt(lab, link.ends.find(end => end.node === node)!)
}

/** Gives one end of a running stack the faults of the journal. */
export async function changeTrafficAt(lab: RunningLab, { node, interface: stream }: LinkEnd): Promise<void> {
  const wanted = trafficImpairs(
    lab.features,
    lab.topology,
    trafficFaults(lab.topology, lab.summary().faults),
    node,
    stream,
  )
  await updateStream(new ControlClient(lab.directory.socket(node)), stream, wanted)
}

/** Each new or removed instance changes the labels of the others, so those that stay come first, then the lowest. */
async function updateStream(client: ControlClient, stream: string, wanted: TrafficImpair[]): Promise<void> {
  const { streams } = await client.plumbing()
  const there = (streams.find(({ name }) => name === stream)?.instances ?? []).flatMap(one => {
    const name = one.module === 'impair' && (one.settings as Partial<TrafficImpair> | null)?.only?.name
    return name ? { name, module: one.label, options: wanted.find(({ only }) => only.name === name) } : []
  })
  for (const { module, options } of there)
    if (options)
      await client.change({
        op: 'configure',
        stream,
        module,
        options: { ...options, reset: true },
        fault: true,
      })
  for (const { module, options } of there.toReversed())
    if (!options) await client.change({ op: 'remove', stream, module })
  for (const options of wanted.filter(({ only }) => !there.some(({ name }) => name === only.name)))
    await client.change({ op: 'insert', stream, module: 'impair', below: 'head', options, fault: true })
}
