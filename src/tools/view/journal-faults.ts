/** Finds the faults of a lab in namespaces: in its journal, which every command writes, and in its processes. */
import { isImpairedAlike, trafficEvents, type UntimedEvent } from '../../lab/file/events/differences.ts'
import { optionTexts } from '../../lab/file/events/events.ts'
import { IMPAIR_FAULT, impairedNow } from '../../lab/file/impairments.ts'
import { LINK_FAULT, PARTITION_FAULT, senderOf } from '../../lab/netns/link-faults.ts'
import { TRAFFIC_FAULT, type TrafficRecord, trafficFaults } from '../../lab/netns/traffic-journal.ts'
import { type JournalEntry, type LifecycleState, readSummary } from '../../lab/state/journal.ts'
import { JournalTail } from '../../lab/state/journal-tail.ts'
import { incarnationOf, type NodeIncarnation, stateOfIncarnation } from '../../lab/state/node-incarnation.ts'
import { findLink, type Topology } from '../../lab/topology/topology.ts'
import type { FaultEntry } from '../../node/watch/entries.ts'

type Happening = Pick<FaultEntry, 'action' | 'targets' | 'options'>

/** A hangup within this time before a node is found dead is taken as its death, in µs. */
const DYING_US = 1_000_000

const STATE_AFTER: Readonly<Record<string, LifecycleState>> = {
  start: 'running',
  continue: 'running',
  pause: 'paused',
}

const on = (action: string, target: string, options = {}): Happening => ({
  action,
  targets: [target],
  options,
})

const inWords = ({ action, targets, options }: UntimedEvent): Happening => ({
  action,
  targets,
  options: optionTexts(options),
})

export class JournalFaults {
  /** True once the lab has gone down. */
  isGone = false
  /** Number of the changed files that `lab up --reconfigure` has applied. */
  changes = 0
  /** The latest start of each node, in µs. */
  readonly startsUs = new Map<string, number>()
  private readonly path: string
  private readonly topology: Topology
  private labId: string | null = null
  /** Offset of the first entry that has not been read, in bytes; null before the first read. */
  private position: number | null = null
  private readonly lives = new Map<string, NodeIncarnation>()
  /** The state of each node as the timeline has it, and as its process had it at the last look. */
  private readonly shown = new Map<string, LifecycleState>()
  private readonly seen = new Map<string, LifecycleState>()
  /** Faults that were shown when they began. */
  private readonly applying = new Set<string>()
  private readonly hangups = new Map<string, { readonly action: string; readonly us: number }>()

  constructor(path: string, topology: Topology) {
    this.path = path
    this.topology = topology
  }

  isDead(node: string): boolean {
    return this.shown.get(node) === 'ended'
  }

  /** Notes that a node's control port has closed, which shows when and how it has ended. */
  hungUp(node: string, action: 'stop' | 'kill', us: number): void {
    this.hangups.set(node, { action, us })
  }

  /** @returns the faults that last at this time. Call it first. */
  standing(us: number): FaultEntry[] {
    this.newEntries()
    const { faults } = readSummary(this.path)
    // The order matters: the impairment of a link replaces those of its directions.
    const latest = [...faults].flatMap(([what, value]) =>
      what.startsWith(TRAFFIC_FAULT) ? [] : (this.linkFaultOf(what, value) ?? []),
    )
    const changed = this.topology.links.filter(link => !isImpairedAlike(link, impairedNow(link, faults)))
    const ofLinks = latest.filter(({ action, targets }) =>
      action === 'impair' || action === 'clear'
        ? changed.some(({ name }) => name === targets[0])
        : action !== 'join' && action !== 'heal',
    )
    const ofTraffic = trafficFaults(this.topology, faults).flatMap(trafficEvents).map(inWords)
    return [
      ...[...ofLinks, ...ofTraffic].map(one => ({ type: 'fault', us, ...one }) as const),
      ...this.ofProcesses(us),
      ...this.ofHosts(us),
    ]
  }

  /** A kernel host has no process that would show its state. */
  private ofHosts(us: number): FaultEntry[] {
    const { stopped, paused } = readSummary(this.path)
    const hosts = [...stopped, ...paused].filter(node => !this.lives.has(node))
    return hosts.flatMap(node => this.ofNode(stopped.has(node) ? 'kill' : 'pause', node, us))
  }

  /** @returns the faults since the last call */
  news(nowUs: number): FaultEntry[] {
    const written = this.newEntries().flatMap(entry => {
      const us = ('us' in entry ? entry.us : undefined) ?? nowUs
      if (entry.kind === 'process') return this.ofNode('start', entry.node, us)
      if (entry.kind === 'stopped') return this.ofNode(entry.action ?? 'kill', entry.node, us)
      if (entry.kind === 'signalled') return this.ofNode(entry.action, entry.node, us)
      if (entry.kind !== 'fault' && entry.kind !== 'applying') return []
      const isShown = entry.kind === 'fault' && this.applying.delete(entry.what)
      if (entry.kind === 'applying') this.applying.add(entry.what)
      const happening = isShown ? null : this.linkFaultOf(entry.what, entry.value)
      return happening === null ? [] : [{ type: 'fault', us, ...happening } as const]
    })
    return this.isGone ? [] : [...written, ...this.ofProcesses(nowUs)]
  }

  private newEntries(): JournalEntry[] {
    const { id } = readSummary(this.path)
    this.labId ??= id
    this.isGone = id === null || id !== this.labId
    const tail = this.isGone ? null : JournalTail.open(this.path, this.position ?? 'end')
    if (tail === null) return []
    const [update, isFirst] = [tail.read(), this.position === null]
    this.position = tail.position
    tail.close()
    if (update.length === 0 && !isFirst) return []
    for (const entry of update) {
      if (entry.kind === 'changed') this.changes++
      if (entry.kind !== 'process') continue
      this.lives.delete(entry.node)
      this.seen.delete(entry.node)
    }
    const summary = readSummary(this.path)
    for (const { name } of this.topology.nodes) {
      const incarnation = incarnationOf(summary, name)
      if (incarnation !== null) this.lives.set(name, incarnation)
    }
    return update
  }

  private linkFaultOf(what: string, value: unknown): Happening | null {
    if (what === PARTITION_FAULT) {
      const groups = (value ?? []) as string[][]
      return { action: value ? 'partition' : 'heal', targets: groups.map(group => group.join()), options: {} }
    }
    if (what.startsWith(LINK_FAULT)) {
      const [link, from] = [what.slice(LINK_FAULT.length), senderOf(value)]
      return from === undefined ? on(value === 'down' ? 'cut' : 'join', link) : on('cut', link, { from })
    }
    if (what.startsWith(TRAFFIC_FAULT))
      return value ? inWords((value as TrafficRecord).event) : on('clear', what.slice(TRAFFIC_FAULT.length))
    if (!what.startsWith(IMPAIR_FAULT)) return null
    const [link = '', from] = what.slice(IMPAIR_FAULT.length).split(' ')
    const sender = from === undefined ? {} : { from }
    // Without a value, the link is as the file says again.
    const impair = value === undefined ? findLink(this.topology, link)?.impair : value
    return impair ? on('impair', link, { ...sender, ...optionTexts(impair) }) : on('clear', link, sender)
  }

  /** Only a change counts, since a command writes to the journal shortly before or after it sends its signal. */
  private ofProcesses(nowUs: number): FaultEntry[] {
    return [...this.lives].flatMap(([node, latest]) => {
      const incarnation = stateOfIncarnation(latest)
      const before = this.seen.get(node) ?? 'running'
      this.seen.set(node, incarnation)
      if (incarnation === before) return []
      if (incarnation !== 'ended')
        return this.ofNode(incarnation === 'paused' ? 'pause' : 'continue', node, nowUs)
      const hangup = this.hangups.get(node)
      const isRecent = hangup !== undefined && nowUs - hangup.us < DYING_US
      return isRecent ? this.ofNode(hangup.action, node, hangup.us) : this.ofNode('kill', node, nowUs)
    })
  }

  /** @returns nothing if the timeline has that state already */
  private ofNode(action: string, node: string, us: number): FaultEntry[] {
    const incarnation = STATE_AFTER[action] ?? 'ended'
    const before = this.shown.get(node) ?? 'running'
    const isNews = action === 'start' || (incarnation !== before && before !== 'ended')
    if (!isNews || !this.topology.nodes.some(({ name }) => name === node)) return []
    this.shown.set(node, incarnation)
    if (action === 'start') this.startsUs.set(node, us)
    return [{ type: 'fault', us, ...on(action, node) }]
  }
}
