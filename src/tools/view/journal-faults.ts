/** Finds the faults of a lab in namespaces: in its journal, which every command writes, and in its processes. */
import { hasSameImpairment, trafficEvents, type UntimedEvent } from '../../lab/file/events/differences.ts'
import { optionTexts } from '../../lab/file/events/events.ts'
import { IMPAIR_FAULT, impairedNow } from '../../lab/file/impairments.ts'
import { LINK_FAULT, PARTITION_FAULT, senderOf } from '../../lab/netns/link-faults.ts'
import { TRAFFIC_FAULT, type TrafficRecord, trafficFaults } from '../../lab/netns/traffic-journal.ts'
import { type JournalEntry, type LifecycleState, readSummary } from '../../lab/state/journal.ts'
import { JournalTail } from '../../lab/state/journal-tail.ts'
import { incarnationOf, type NodeIncarnation, stateOfIncarnation } from '../../lab/state/node-incarnation.ts'
import { findLink, type Topology } from '../../lab/topology/topology.ts'
import type { FaultEntry } from '../../node/watch/entries.ts'

type FaultEvent = Pick<FaultEntry, 'action' | 'targets' | 'options'>

/** A hangup within this time before a node is found dead is taken as its death, in µs. */
const HANGUP_WINDOW_US = 1_000_000

const STATE_AFTER: Readonly<Record<string, LifecycleState>> = {
  start: 'running',
  continue: 'running',
  pause: 'paused',
}

const faultEvent = (action: string, target: string, options = {}): FaultEvent => ({
  action,
  targets: [target],
  options,
})

const toFaultEvent = ({ action, targets, options }: UntimedEvent): FaultEvent => ({
  action,
  targets,
  options: optionTexts(options),
})

export class JournalFaults {
  /** True once the lab has gone down. */
  isLabDown = false
  /** Number of the changed files that `lab up --reconfigure` has applied. */
  changes = 0
  /** The latest start of each node, in µs. */
  readonly startsUs = new Map<string, number>()
  private readonly path: string
  private readonly topology: Topology
  private labId: string | null = null
  /** Offset of the first entry that has not been read, in bytes; null before the first read. */
  private position: number | null = null
  private readonly incarnations = new Map<string, NodeIncarnation>()
  /** The state of each node as the timeline has it, and as its process had it at the last poll. */
  private readonly reported = new Map<string, LifecycleState>()
  private readonly polled = new Map<string, LifecycleState>()
  /** Faults that were shown when they began. */
  private readonly applying = new Set<string>()
  private readonly hangups = new Map<string, { readonly action: string; readonly us: number }>()

  constructor(path: string, topology: Topology) {
    this.path = path
    this.topology = topology
  }

  isDead(node: string): boolean {
    return this.reported.get(node) === 'ended'
  }

  /** Notes that a node's control port has closed, which shows when and how it has ended. */
  noteHangup(node: string, action: 'stop' | 'kill', us: number): void {
    this.hangups.set(node, { action, us })
  }

  /** @returns the faults that last at this time. Call it first. */
  activeFaults(us: number): FaultEntry[] {
    this.newEntries()
    const { faults } = readSummary(this.path)
    // The order matters: the impairment of a link replaces those of its directions.
    const latest = [...faults].flatMap(([key, value]) =>
      key.startsWith(TRAFFIC_FAULT) ? [] : (this.parseLinkFault(key, value) ?? []),
    )
    const changed = this.topology.links.filter(link => !hasSameImpairment(link, impairedNow(link, faults)))
    const ofLinks = latest.filter(({ action, targets }) =>
      action === 'impair' || action === 'clear'
        ? changed.some(({ name }) => name === targets[0])
        : action !== 'join' && action !== 'heal',
    )
    const ofTraffic = trafficFaults(this.topology, faults).flatMap(trafficEvents).map(toFaultEvent)
    return [
      ...[...ofLinks, ...ofTraffic].map(one => ({ type: 'fault', us, ...one }) as const),
      ...this.processFaults(us),
      ...this.hostFaults(us),
    ]
  }

  /** A kernel host has no process that would show its state. */
  private hostFaults(us: number): FaultEntry[] {
    const { stopped, paused } = readSummary(this.path)
    const hosts = [...stopped, ...paused].filter(node => !this.incarnations.has(node))
    return hosts.flatMap(node => this.nodeFaults(stopped.has(node) ? 'kill' : 'pause', node, us))
  }

  /** @returns the faults since the last call */
  poll(nowUs: number): FaultEntry[] {
    const written = this.newEntries().flatMap(entry => {
      const us = ('us' in entry ? entry.us : undefined) ?? nowUs
      if (entry.kind === 'process') return this.nodeFaults('start', entry.node, us)
      if (entry.kind === 'stopped') return this.nodeFaults(entry.action ?? 'kill', entry.node, us)
      if (entry.kind === 'signalled') return this.nodeFaults(entry.action, entry.node, us)
      if (entry.kind !== 'fault' && entry.kind !== 'applying') return []
      const isReported = entry.kind === 'fault' && this.applying.delete(entry.what)
      if (entry.kind === 'applying') this.applying.add(entry.what)
      const happening = isReported ? null : this.parseLinkFault(entry.what, entry.value)
      return happening === null ? [] : [{ type: 'fault', us, ...happening } as const]
    })
    return this.isLabDown ? [] : [...written, ...this.processFaults(nowUs)]
  }

  private newEntries(): JournalEntry[] {
    const { id } = readSummary(this.path)
    this.labId ??= id
    this.isLabDown = id === null || id !== this.labId
    const tail = this.isLabDown ? null : JournalTail.open(this.path, this.position ?? 'end')
    if (tail === null) return []
    const [update, isFirst] = [tail.read(), this.position === null]
    this.position = tail.position
    tail.close()
    if (update.length === 0 && !isFirst) return []
    for (const entry of update) {
      if (entry.kind === 'changed') this.changes++
      if (entry.kind !== 'process') continue
      this.incarnations.delete(entry.node)
      this.polled.delete(entry.node)
    }
    const summary = readSummary(this.path)
    for (const { name } of this.topology.nodes) {
      const incarnation = incarnationOf(summary, name)
      if (incarnation !== null) this.incarnations.set(name, incarnation)
    }
    return update
  }

  private parseLinkFault(key: string, value: unknown): FaultEvent | null {
    if (key === PARTITION_FAULT) {
      const groups = (value ?? []) as string[][]
      return { action: value ? 'partition' : 'heal', targets: groups.map(group => group.join()), options: {} }
    }
    if (key.startsWith(LINK_FAULT)) {
      const [link, from] = [key.slice(LINK_FAULT.length), senderOf(value)]
      return from === undefined
        ? faultEvent(value === 'down' ? 'cut' : 'join', link)
        : faultEvent('cut', link, { from })
    }
    if (key.startsWith(TRAFFIC_FAULT))
      return value
        ? toFaultEvent((value as TrafficRecord).event)
        : faultEvent('clear', key.slice(TRAFFIC_FAULT.length))
    if (!key.startsWith(IMPAIR_FAULT)) return null
    const [link = '', from] = key.slice(IMPAIR_FAULT.length).split(' ')
    const sender = from === undefined ? {} : { from }
    // Without a value, the link is as the file says again.
    const impair = value === undefined ? findLink(this.topology, link)?.impair : value
    return impair
      ? faultEvent('impair', link, { ...sender, ...optionTexts(impair) })
      : faultEvent('clear', link, sender)
  }

  /** Only a change counts, since a command writes to the journal shortly before or after it sends its signal. */
  private processFaults(nowUs: number): FaultEntry[] {
    return [...this.incarnations].flatMap(([node, latest]) => {
      const incarnation = stateOfIncarnation(latest)
      const before = this.polled.get(node) ?? 'running'
      this.polled.set(node, incarnation)
      if (incarnation === before) return []
      if (incarnation !== 'ended')
        return this.nodeFaults(incarnation === 'paused' ? 'pause' : 'continue', node, nowUs)
      const hangup = this.hangups.get(node)
      const isRecent = hangup !== undefined && nowUs - hangup.us < HANGUP_WINDOW_US
      return isRecent ? this.nodeFaults(hangup.action, node, hangup.us) : this.nodeFaults('kill', node, nowUs)
    })
  }

  /** @returns nothing if the timeline has that state already */
  private nodeFaults(action: string, node: string, us: number): FaultEntry[] {
    const incarnation = STATE_AFTER[action] ?? 'ended'
    const before = this.reported.get(node) ?? 'running'
    const isChange = action === 'start' || (incarnation !== before && before !== 'ended')
    if (!isChange || !this.topology.nodes.some(({ name }) => name === node)) return []
    this.reported.set(node, incarnation)
    if (action === 'start') this.startsUs.set(node, us)
    return [{ type: 'fault', us, ...faultEvent(action, node) }]
  }
}
