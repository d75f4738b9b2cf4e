/** Watches one node for the timeline: its packets, marks, log, counts, connections, queues and plumbing. */

import { needsBuiltIn, protocolHosts } from '../../stack/transport/custom.ts'
import { pushableModules } from '../plumbing/plumbing.ts'
import type { CountsEntry, EntrySink, FindingEntry, TimelineEntry } from './entries.ts'
import type { EventTap, TapOptions } from './event-tap.ts'
import type { LinkCounts } from './link-meter.ts'
import type { PlumbingSnapshot } from './plumbing-snapshot.ts'
import { QueueReports } from './rate-queues.ts'
import { type ProbedStack, type ProbeReading, StackProbe } from './stack-probe.ts'

/** Log events for which the protocol has a mark of its own, beside those of TLS. */
const MARKED_EVENTS: ReadonlySet<string> = new Set([
  'store.leads',
  'store.follows',
  'machine.leads',
  'machine.follows',
  'election.won',
  'member.out',
  'farm.well',
  'farm.ill',
  'farm.serves',
  'farm.lost',
  'centre.active',
  'trust.refused',
  'code.verified',
  'authority.issued',
  'authority.revoked',
])
const LOG_CHARACTERS_MAX = 300

/** Key of the finding that a node's connections cannot be sampled. */
export const unsampledKey = (node: string): string => `unsampled ${node}`

/** The probes of a node's further processors. Each method adds their results to that of the first, and never rejects. */
export interface OtherProbes {
  read(own: ProbeReading): Promise<ProbeReading>
  snapshot(own: PlumbingSnapshot): Promise<PlumbingSnapshot>
  close(): void
}

export interface WatchedNode extends ProbedStack {
  readonly name: string
  readonly events: { listen(listener: (event: { name: string; text: string }) => void): () => void }
  readonly config?: { readonly services: object & { readonly view?: { readonly port: number } | null } }
  readonly processors?: { readonly count: number } | null
  readonly whole?: { watch(options: TapOptions): OtherProbes } | null
}

export interface NodeWatchOptions {
  /** Reads the clock that all watched nodes share. */
  readonly nowUs: () => number
  readonly sink: EntrySink
  /** True if the sink gets each packet and mark at once. Nodes of one process then need no merging. */
  readonly isImmediate?: boolean
  /** The node's TCP port that serves the page. Its packets are left out. Default: that of `services.view`. */
  readonly hiddenPort?: number | undefined
  /** False to leave out all packets. */
  readonly hasPackets?: boolean
}

/** A watch has no timer, so that a simulation runs the same with it: its owner calls {@link report}. */
export class NodeWatch {
  private readonly node: WatchedNode
  private readonly options: NodeWatchOptions
  private readonly probe: StackProbe
  private readonly tap: EventTap
  private readonly stopListening: () => void
  private reported: ReadonlyMap<string, LinkCounts> = new Map()
  private readonly queues = new QueueReports()
  private reportedUs: number
  /** Null with one processor. */
  private readonly otherProbes: OtherProbes | null
  private isWaitingForOthers = false
  private isClosed = false
  private hasWarned = false

  /** @throws StackError `ERR_BUSY` if the node has too many watches */
  constructor(node: WatchedNode, options: NodeWatchOptions) {
    const { nowUs, sink, isImmediate = false, hiddenPort = node.config?.services.view?.port ?? -1 } = options
    const processors = node.processors?.count ?? 1
    const promptSink = isImmediate && processors === 1 ? sink : null
    const { hasPackets = true } = options
    const tapOptions: TapOptions = { node: node.name, nowUs, hiddenPort, processors, promptSink, hasPackets }
    this.node = node
    this.options = options
    this.probe = StackProbe.forStack(node)
    this.tap = this.probe.open(tapOptions)
    this.otherProbes = node.whole?.watch(tapOptions) ?? null
    this.reportedUs = nowUs()
    this.stopListening = node.events.listen(({ name, text }) => {
      if (MARKED_EVENTS.has(name) || name.startsWith('tls.')) return
      const head = `${name}: `
      const detail = text.split('\n', 1)[0]!.slice(0, LOG_CHARACTERS_MAX - head.length)
      this.tap.mark({ kind: 'log', text: head + detail, event: name, detail })
    })
  }

  /** Gives the sink all that waits, and the counts that have changed. With several processors that happens soon after. */
  report(): void {
    if (this.isClosed || this.isWaitingForOthers) return
    const own = this.probe.read(this.tap)
    if (this.otherProbes === null) return this.emitReading(own)
    this.isWaitingForOthers = true
    void this.otherProbes.read(own).then(all => {
      this.isWaitingForOthers = false
      this.emitReading(all)
    })
  }

  /** Gives the sink the plumbing. Its messages and copies are counted from now on, until no call has come for 5 s. */
  reportPlumbing(): void {
    if (this.isClosed) return
    this.report()
    const own = this.probe.snapshot()
    if (this.otherProbes === null) this.emitPlumbing(own)
    else void this.otherProbes.snapshot(own).then(all => this.emitPlumbing(all))
  }

  /** Begins or ends the tapping of packets. Further processors keep the setting with which the watch began. */
  tapPackets(hasPackets: boolean): void {
    this.tap.hasPackets = hasPackets
  }

  /** Lets the next reports have the counts and connections that have not changed too, for a new reader. */
  repeat(): void {
    this.reported = new Map()
    this.hasWarned = false
    this.tap.reports.repeat()
  }

  /** Entries that wait are dropped: call {@link report} first. */
  close(): void {
    if (this.isClosed) return
    this.isClosed = true
    this.otherProbes?.close()
    this.stopListening()
    this.probe.close(this.tap)
  }

  private emitReading({ us, events, counts, queues }: ProbeReading): void {
    const changed = [...counts]
      .filter(([link, now]) => !isSame(now, this.reported.get(link)))
      .map(([link, now]): CountsEntry => ({ type: 'counts', node: this.node.name, us, link, ...now }))
    this.reported = counts
    this.reportedUs = us
    const entries: TimelineEntry[] = [...events, ...changed, ...this.queues.take(this.node.name, us, queues)]
    if (!this.hasWarned) entries.push(...this.unsampledFindings(us))
    this.hasWarned = true
    if (entries.length > 0) this.options.sink(entries)
  }

  /** Without this warning, a node with a user's TCP would seem to have no connections. */
  private unsampledFindings(us: number): FindingEntry[] {
    const { name, runtime } = this.node
    const replace = protocolHosts.get(runtime)?.replace
    if (replace?.tcp === undefined) return []
    const text = needsBuiltIn(`sampling the connections of ${name}`, 'tcp', replace).message
    return [{ type: 'finding', us, text, isProblem: true, isWarning: true, key: unsampledKey(name) }]
  }

  private emitPlumbing(snapshot: PlumbingSnapshot): void {
    const { name, runtime } = this.node
    const us = this.reportedUs
    this.options.sink([{ type: 'plumbing', node: name, us, ...snapshot, modules: pushableModules(runtime) }])
  }
}

const isSame = (one: LinkCounts, other: LinkCounts | undefined): boolean =>
  one.packets === other?.packets && one.lost === other.lost && one.queued === other.queued
