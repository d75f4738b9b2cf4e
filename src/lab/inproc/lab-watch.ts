/** Makes the timeline's entries of a lab in one process. Its nodes share one thread, so the entries need no merging. */

import type { Node } from '../../node/node.ts'
import type { EntrySink, FaultEntry, FindingEntry, TimelineEntry } from '../../node/watch/entries.ts'
import { hostNowUs } from '../../node/watch/host-clock.ts'
import { NodeWatch } from '../../node/watch/node-watch.ts'
import { StackError } from '../../stack/base/errors.ts'
import { earlierMark } from '../../stack/base/mark.ts'
import { callGuarded } from '../../stack/base/rethrow.ts'
import { PlumbingSchedule } from '../base/plumbing-schedule.ts'
import { optionTexts } from '../file/events/events.ts'
import type { LabEvent, Topology } from '../topology/topology.ts'

/** Interval between two reports of the nodes' counts, in µs. */
const COUNTS_US = 100_000
/** Most entries that wait for an event to succeed. More are passed on, with the event. */
const WAITING_MAX = 10_000

/** For each action with a lasting effect: the kind of state that it sets, and true if that state is a fault. */
const STATEFUL_ACTIONS: Readonly<Record<string, readonly [kind: string, isFault: boolean]>> = {
  cut: ['cut', true],
  join: ['cut', false],
  impair: ['impair', true],
  clear: ['impair', true],
  partition: ['partition', true],
  heal: ['partition', false],
  kill: ['life', true],
  stop: ['life', true],
  'power-off': ['life', true],
  rot: ['life', true],
  restore: ['life', true],
  start: ['life', false],
  restart: ['life', false],
  clock: ['clock', true],
  disk: ['disk', true],
  pause: ['pause', true],
  continue: ['pause', false],
}

/** Nodes are watched only while a sink follows. There is no timer, so that a simulation runs the same when watched. */
export class LabWatch {
  /** Reads the lab's clock, in µs. A simulation replaces it before its nodes start. */
  nowUs = hostNowUs
  private readonly nodes = new Map<string, Node>()
  private readonly watches = new Map<string, NodeWatch>()
  private readonly sinks = new Set<EntrySink>()
  /** The sinks that want packets and plumbing. While there is one, all sinks get them. */
  private readonly packetSinks = new Set<EntrySink>()
  /** The faults that last, for sinks that come later. */
  private readonly activeFaults = new Map<string, FaultEntry>()
  private readonly schedule: PlumbingSchedule
  private waiting: TimelineEntry[] = []
  /** Number of events that are being played. */
  private playing = 0
  private countsAtUs = 0

  constructor({ nodes }: Topology) {
    this.schedule = new PlumbingSchedule(nodes.map(({ name }) => name))
  }

  /** Gives a sink the faults that last, and all entries from now on. @returns a function that ends this */
  follow(sink: EntrySink, hasPackets = true): () => void {
    this.flush()
    const us = this.nowUs()
    sink([...this.activeFaults.values()].map(fault => ({ ...fault, us })))
    if (this.sinks.size > 0) sink([...this.nodes.values()].flatMap(node => rolesOf(node, us)))
    for (const watch of this.watches.values()) watch.repeat()
    this.countsAtUs = 0
    this.sinks.add(sink)
    if (hasPackets) this.packetSinks.add(sink)
    this.tapPackets()
    if (this.sinks.size === 1) for (const node of this.nodes.values()) this.started(node)
    return () => {
      this.flush()
      if (this.sinks.delete(sink) && this.sinks.size === 0) this.unwatch([...this.watches.keys()])
      this.packetSinks.delete(sink)
      this.tapPackets()
    }
  }

  private tapPackets(): void {
    for (const watch of this.watches.values()) watch.tapPackets(this.packetSinks.size > 0)
  }

  started(node: Node): void {
    this.unwatch([node.name])
    this.nodes.set(node.name, node)
    if (this.sinks.size === 0) return
    // Further processors cannot begin to tap later, when a page may join.
    const hasPackets = this.packetSinks.size > 0 || (node.processors?.count ?? 1) > 1
    try {
      this.watches.set(
        node.name,
        new NodeWatch(node, { nowUs: this.nowUs, sink: this.enqueue, isImmediate: true, hasPackets }),
      )
    } catch (error) {
      if (!(error instanceof StackError)) throw error
      this.find({ text: `${node.name} cannot be watched: ${error.message}`, isProblem: true })
    }
  }

  ended(name: string): void {
    this.unwatch([name])
    this.nodes.delete(name)
  }

  private unwatch(names: readonly string[]): void {
    for (const name of names) {
      this.watches.get(name)?.close()
      this.watches.delete(name)
    }
  }

  /** Plays an event. If that succeeds, the event stands on the timeline, before its effects. */
  async during({ action, targets, options }: Omit<LabEvent, 'atMs'>, play: () => unknown): Promise<void> {
    const fault: FaultEntry = {
      type: 'fault',
      us: this.nowUs(),
      action,
      targets,
      options: optionTexts(options),
    }
    this.enqueue([fault])
    this.playing++
    try {
      await play()
      this.remember(fault)
    } catch (error) {
      this.waiting = this.waiting.filter(entry => entry !== fault)
      throw error
    } finally {
      this.playing--
    }
  }

  private remember(fault: FaultEntry): void {
    const [kind, isFault] = STATEFUL_ACTIONS[fault.action] ?? []
    const key = kind === 'partition' ? kind : `${kind} ${fault.targets[0]}`
    if (kind === 'life') this.activeFaults.delete(`pause ${fault.targets[0]}`)
    const from = kind === 'impair' ? fault.options['from'] : undefined
    if (from !== undefined) return void this.activeFaults.set(`${key} ${from}`, fault)
    // The impairment of a link replaces those of its directions.
    for (const other of this.activeFaults.keys())
      if (other.startsWith(`${key} `)) this.activeFaults.delete(other)
    const isMended = (kind === 'clock' || kind === 'disk') && Object.keys(fault.options).length === 0
    if (isFault === true && !isMended) this.activeFaults.set(key, fault)
    else this.activeFaults.delete(key)
  }

  /** The nodes that events have left with each of these faults. */
  nodeFaults(): Record<'pause' | 'clock' | 'disk', string[]> {
    const nodesWith = (fault: string): string[] =>
      [...this.activeFaults.values()].flatMap(({ action, targets }) => (action === fault ? targets : []))
    return { pause: nodesWith('pause'), clock: nodesWith('clock'), disk: nodesWith('disk') }
  }

  get isFollowed(): boolean {
    return this.sinks.size > 0
  }

  find(finding: Omit<FindingEntry, 'type' | 'us'>): void {
    this.enqueue([{ type: 'finding', us: this.nowUs(), ...finding }])
  }

  inspectPlumbing(node: string): void {
    this.watches.get(node)?.reportPlumbing()
    if (this.playing === 0) this.flush()
  }

  /** Gives the sinks all that waits, with the counts and the plumbing that are due. Call it often. */
  report(): void {
    if (this.sinks.size === 0) return
    const us = this.nowUs()
    if (us >= this.countsAtUs) {
      this.countsAtUs = us + COUNTS_US
      for (const watch of this.watches.values()) watch.report()
      if (this.packetSinks.size > 0)
        for (const node of this.schedule.due(us)) this.watches.get(node)?.reportPlumbing()
    }
    if (this.playing === 0) this.flush()
  }

  /** Gives the sinks their last entries. The lab's shutdown is not shown. */
  close(): void {
    for (const watch of this.watches.values()) watch.report()
    this.flush()
    this.sinks.clear()
    this.unwatch([...this.watches.keys()])
  }

  private readonly enqueue: EntrySink = entries => {
    if (this.sinks.size === 0) return
    for (const entry of entries) this.waiting.push(entry)
    if (this.waiting.length > WAITING_MAX) this.flush()
  }

  private flush(): void {
    const { waiting } = this
    if (waiting.length === 0) return
    this.waiting = []
    for (const sink of this.sinks) callGuarded(() => sink(waiting))
  }
}

const rolesOf = ({ name, runtime }: Node, us: number): TimelineEntry[] =>
  [...runtime.roles.values()].map(mark => ({ type: 'mark', node: name, us, ...earlierMark(mark) }))
