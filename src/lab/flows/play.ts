/** Plays one workload on any nodes: opens the sinks, starts the sources, and collects what both have seen. */

import { ARRIVAL_US_MAX } from '../../node/flows/context.ts'
import {
  type FlowNode,
  type OpenSink,
  type OpenSource,
  type ReceivedFlow,
  type SentFlow,
  STRAYS_ID,
} from '../../node/flows/orders.ts'
import { plannedFlows } from '../../node/flows/schedule.ts'
import type { WorkloadPlan } from './plan.ts'

/** The lab in which workloads are played. */
export interface FlowStage {
  /** @throws Error if the node does not run */
  node(name: string): FlowNode
  addressOf(name: string): string
  /** Reads the lab's clock. */
  nowUs(): number
  /** Calls back at a time of the lab's clock, in µs. @returns a function that cancels that */
  at(us: number, callback: () => void): () => void
  /** The time that an order needs to reach a node, in µs. */
  readonly leadUs: number
  /** Aborted when the lab ends. Its reason is the error of each workload that is then still running. */
  readonly signal: AbortSignal
}

export interface WorkloadContext {
  readonly beginUs: number
  readonly port: number
  /** The receivers whose service `iperf` lends the port. */
  readonly lenders: readonly string[]
  /** As in a source's order, by sender. */
  capOf(sender: string): number
  readonly name: string
  /** As in a sink's order. */
  readonly totalFromUs: number
  readonly graceUs: number
  /** With connections that stay open: resolves when the workload may begin. */
  readonly due: Promise<void>
  /** Called when the beginning is certain. It is later than planned if such connections were not open in time. */
  onBegin(beginUs: number): void
  /** Called when the sources are done. */
  onSent(): void
  /** Called when the last flow has ended, before the wait for what is still on its way. It may be called again. */
  onEnded(): void
}

/** The records of a workload, by flow. */
export interface WorkloadRecords {
  readonly beginUs: number
  readonly sent: readonly (SentFlow | undefined)[]
  readonly received: readonly (ReceivedFlow | undefined)[]
  /** The number of connections or datagrams at the sinks that named no flow, or a flow that had arrived before. */
  readonly strays: number
  /** The reasons why nodes did not play to the end, by name. */
  readonly lost: ReadonlyMap<string, string>
  /** True if the lab ended first. */
  readonly isCutShort: boolean
}

/** Longest time by which a workload waits for its connections, in µs. It covers three SYNs that are lost. */
const CONNECT_US_MAX = 10_000_000

/** Time since its beginning after which a workload's open flows are given up, in µs. */
function deadlineUs({ schedule, timeoutMs }: WorkloadPlan): number {
  if (schedule.sizes === null) return schedule.forUs! + 3 * ARRIVAL_US_MAX
  let lastUs = 0
  for (const { startUs } of plannedFlows(schedule)) lastUs = startUs
  return lastUs + timeoutMs * 1_000
}

/** Collects the records of a workload's sinks. */
class Arrivals {
  readonly received: ReceivedFlow[] = []
  strays = 0
  private missing = 0
  private readonly onLast: () => void

  /** @param onLast - called when the last flow with a size has arrived */
  constructor({ schedule }: WorkloadPlan, onLast: () => void) {
    this.onLast = onLast
    if (schedule.sizes !== null) for (const _ of plannedFlows(schedule)) this.missing++
  }

  take(flow: ReceivedFlow): void {
    if (flow.id === STRAYS_ID) this.strays += flow.bytes
    else if (this.received[flow.id] !== undefined) this.strays += flow.datagrams?.count ?? 1
    else {
      if (--this.missing === 0) this.onLast()
      this.received[flow.id] = flow
    }
  }
}

/** The flows, or over UDP the datagrams, that each receiver should get. */
function expectedAt(
  { schedule, settings, receivers }: WorkloadPlan,
  sent: WorkloadRecords['sent'],
): number[] {
  const expected = receivers.map(() => 0)
  for (const { id, receiver } of plannedFlows(schedule))
    expected[receiver]! +=
      settings.transport === 'udp' ? (sent[id]?.datagrams ?? 0) : Number(!!sent[id]?.isWhole)
  return expected
}

/** True if the datagrams that a sink still waited for are overdue by twice the longest delay. */
function isDrained(
  { schedule }: WorkloadPlan,
  { beginUs, sent, received }: Omit<WorkloadRecords, 'isCutShort'>,
  nowUs: number,
): boolean {
  const delays = received.flatMap(flow => flow?.datagrams?.delays ?? [])
  const longestUs = delays.reduce((most, [us]) => Math.max(most, us), 0)
  const isOverdue = delays.length > 0 && nowUs >= beginUs + schedule.forUs! + 2 * longestUs
  return isOverdue && sent.every(flow => flow!.isWhole)
}

/** Waits for the connections that stay open. @returns the time at which all sources can begin together */
async function whenConnected(
  stage: FlowStage,
  { beginUs, due }: WorkloadContext,
  sources: readonly Promise<OpenSource>[],
): Promise<number> {
  const connecting = sources.map(source =>
    source.then(({ gate, done }) => Promise.race([gate!.connected(), done])),
  )
  let cancel!: () => void
  const overdue = new Promise<void>(resolve => (cancel = stage.at(beginUs + CONNECT_US_MAX, resolve)))
  await Promise.race([Promise.allSettled(connecting), overdue])
  cancel()
  await due
  return Math.max(beginUs, Math.round(stage.nowUs()) + stage.leadUs)
}

/** The sources close first, so that none of them reports a sink's reset. */
async function closeEnds(ends: readonly (OpenSink | OpenSource)[]): Promise<void> {
  await Promise.allSettled(ends.filter(end => !('drain' in end)).map(end => end.close()))
  await Promise.allSettled(ends.filter(end => 'drain' in end).map(end => end.close()))
}

/** @throws Error if a sink cannot be opened */
export async function playWorkload(
  stage: FlowStage,
  plan: WorkloadPlan,
  context: WorkloadContext,
): Promise<WorkloadRecords> {
  const { port, lenders, capOf, name, onEnded, onSent, totalFromUs, graceUs } = context
  const { senders, receivers, schedule, settings, connections } = plan
  let { beginUs } = context
  const sent: SentFlow[] = []
  const arrivals = new Arrivals(plan, onEnded)
  const lost = new Map<string, string>()
  const ends: (OpenSink | OpenSource)[] = []
  const lose = (name: string) => (error: Error) => void lost.set(name, error.message)
  const naming = { name, isNumbered: schedule.count !== 1 }
  const common = { settings, beginUs, port, naming, ...(connections !== null && { connections }) }
  const openSink = async (name: string): Promise<OpenSink> => {
    const forUs = schedule.sizes === null ? schedule.forUs : null
    const order = { ...common, forUs, totalFromUs, patienceUs: graceUs, isBorrowed: lenders.includes(name) }
    const sink = await stage.node(name).openSink(order, flow => arrivals.take(flow))
    ends.push(sink)
    sink.done.catch(lose(name))
    return sink
  }
  const addresses = receivers.map(name => stage.addressOf(name))
  const openSource = async (name: string, sender: number): Promise<OpenSource> => {
    const ports = plan.hasSeededPorts && { hasSeededPorts: true }
    const order = { ...common, ...ports, schedule, sender, addresses, capBitsPerSecond: capOf(name) }
    const source = await stage.node(name).openSource(order, flow => (sent[flow.id] = flow))
    ends.push(source)
    if (isFinished) await source.close()
    return source
  }
  let [isFinished, isCutShort] = [false, false]
  const { promise: givenUp, resolve: giveUp } = Promise.withResolvers<void>()
  const abort = (): void => {
    isCutShort = true
    giveUp()
  }
  stage.signal.throwIfAborted()
  // Node warns of a signal with many listeners, and a lab may have many workloads.
  const signal = AbortSignal.any([stage.signal])
  signal.addEventListener('abort', abort)
  let cancel = (): void => {}
  const begin = (): void => {
    context.onBegin(beginUs)
    cancel = stage.at(beginUs + deadlineUs(plan), giveUp)
  }
  if (connections === null) begin()
  try {
    const opening = receivers.map(openSink)
    await Promise.allSettled(opening)
    const sinks = await Promise.all(opening)
    const played = async (): Promise<void> => {
      const sources = senders.map(openSource)
      const done = sources.map((source, i) => source.then(({ done }) => done).catch(lose(senders[i]!)))
      if (connections !== null) {
        beginUs = await whenConnected(stage, context, sources)
        if (isFinished) return
        begin()
        for (const source of sources) source.then(({ gate }) => gate!.begin(beginUs)).catch(() => {})
      }
      await Promise.all(done)
      onEnded()
      onSent()
      if (isFinished) return
      const expected = expectedAt(plan, sent)
      await Promise.all(sinks.map((sink, i) => sink.drain(expected[i]!).catch(lose(receivers[i]!))))
    }
    await Promise.race([played(), givenUp])
  } finally {
    isFinished = true
    cancel()
    signal.removeEventListener('abort', abort)
    await closeEnds(ends)
  }
  const records = { beginUs, sent, received: arrivals.received, strays: arrivals.strays, lost }
  return { ...records, isCutShort: isCutShort && !isDrained(plan, records, stage.nowUs() - graceUs) }
}
