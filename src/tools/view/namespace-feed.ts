/** Follows a lab in namespaces: the entries of its nodes and of its kernels, and its faults. */

import { setMaxListeners } from 'node:events'
import { dirname } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { PlumbingSchedule } from '../../lab/base/plumbing-schedule.ts'
import { outlineOf } from '../../lab/inspect/outline.ts'
import { readTunnels } from '../../lab/netns/relay.ts'
import { RunningLab } from '../../lab/netns/running-lab.ts'
import { queryLabVerdict } from '../../lab/netns/verdicts.ts'
import { nodesHere } from '../../lab/topology/placement.ts'
import type { EntrySink, Outline, TimelineEntry } from '../../node/watch/entries.ts'
import { hostNowUs } from '../../node/watch/host-clock.ts'
import { INBOUND } from '../../node/watch/rate-queues.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { locateVerdict } from '../../stack/base/verdict-span.ts'
import { uniteVerdicts } from '../../stack/base/verdict-sum.ts'
import { EntryMerger } from '../timeline/merge.ts'
import { CableFollower, followCableFailures } from './cable-follower.ts'
import { type Feed, finding } from './feed.ts'
import { healthOf } from './health-follower.ts'
import { JournalFaults } from './journal-faults.ts'
import { followKernels } from './kernel-follower.ts'
import { labNodeClient } from './lab-clients.ts'
import { namespaceControls } from './namespace-controls.ts'
import { PagePings } from './node-commands.ts'
import type { LabControls } from './service/page-source.ts'
import { followVerdict } from './verdict-follower.ts'
import { WatchFollower } from './watch-follower.ts'

const POLL_MS = 100
/** Time that entries wait for earlier ones of other nodes, and for faults, in µs. */
const MERGE_US = 300_000
/** Longest time that entries wait for the first steps of a node that starts, in µs. */
const START_US = 3_000_000

/** A stack impairs the packets of a kernel host at the other end of a pair as it receives them. */
function atSender(entry: TimelineEntry, { links }: Outline): TimelineEntry {
  if (entry.type !== 'queue') return entry
  const pair = links.find(
    ({ ends }) =>
      ends.length === 2 &&
      ends.some(end => end.node === entry.node && end.interfaces[0] + INBOUND === entry.link),
  )
  const sender = pair?.ends.find(({ node }) => node !== entry.node)
  return sender === undefined ? entry : { ...entry, node: sender.node, link: sender.interfaces[0]! }
}

type MergerFactory = (sink: EntrySink) => Pick<EntryMerger, 'take' | 'release'>

export class NamespaceFeed implements Feed {
  outline: Outline
  hasPackets = true
  readonly origin = 'namespaces'
  readonly controls: LabControls
  private readonly pings = new PagePings()
  private readonly createMerger: MergerFactory
  private lab: RunningLab
  private followers: ReadonlyMap<string, WatchFollower> = new Map()

  /** @param lab - on one of several machines, only that machine's nodes are followed */
  constructor(lab: RunningLab, mergerOf: MergerFactory = sink => new EntryMerger(sink)) {
    this.lab = lab
    this.outline = outlineOf(lab.topology)
    this.createMerger = mergerOf
    const lookAtPlumbing = (node: string): void => this.followers.get(node)?.pollPlumbing()
    this.controls = namespaceControls(lab.features, () => this.lab, this.pings, lookAtPlumbing)
  }

  get expect(): Feed['expect'] {
    return this.lab.topology.expect
  }

  async verdict(): Promise<Verdict> {
    const { machines } = this.lab.topology
    const verdict = await queryLabVerdict(this.lab)
    if (machines === undefined) return verdict
    const tunnels = (await readTunnels(this.lab).catch(() => null)) ?? {}
    return locateVerdict({ machine: machines.names[machines.here!]! }, uniteVerdicts([verdict, tunnels]))
  }

  async run(sink: EntrySink, signal: AbortSignal, onOutline?: (outline: Outline) => void): Promise<void> {
    while (await this.follow(sink, signal, onOutline !== undefined)) {
      const { name, site, directory } = this.lab
      this.lab = new RunningLab(this.lab.features, name, site.shim, dirname(directory.path))
      this.outline = outlineOf(this.lab.topology)
      onOutline!(this.outline)
      sink(finding('the lab has changed, so its timeline begins again'))
    }
  }

  /** @returns true if it has ended because the lab has another outline */
  private async follow(sink: EntrySink, signal: AbortSignal, endsAtChange: boolean): Promise<boolean> {
    const { lab } = this
    const faults = new JournalFaults(lab.directory.journal, lab.topology)
    const merger = this.createMerger(sink)
    const health = healthOf(lab.directory, nodesHere(lab.topology))
    merger.take(health.observe(faults.activeFaults(hostNowUs())))
    const cable = new CableFollower()
    const take: EntrySink = entries =>
      merger.take(entries.map(entry => cable.complete(atSender(entry, this.outline))))
    const stacks = nodesHere(lab.topology).flatMap(({ name, kind }) => (kind === 'linux' ? [] : name))
    this.followers = new Map(stacks.map(node => [node, this.createFollower(node, faults, take)]))
    const turns = new PlumbingSchedule(stacks)
    const ended = new AbortController()
    setMaxListeners(0, ended.signal)
    const followed = [...this.followers.values()].map(follower => follower.run(ended.signal))
    followed.push(
      followKernels(lab, take, ended.signal, this.hasPackets),
      cable.run(lab.directory, merger.take, ended.signal),
      followCableFailures(lab.directory, merger.take, ended.signal),
      health.run(merger.take, ended.signal),
      followVerdict(this, merger.take, ended.signal),
    )
    try {
      for (let { changes } = faults; !signal.aborted && !faults.isLabDown; await delay(POLL_MS)) {
        const us = hostNowUs()
        merger.take([...health.observe(faults.poll(us)), ...this.pings.pending.splice(0)])
        if (faults.changes > changes && this.isOutdated()) {
          if (endsAtChange) return true
          merger.take(finding('the lab has changed; its first map stays, and new nodes are left out'))
        }
        changes = faults.changes
        for (const node of turns.due(us)) this.followers.get(node)!.pollPlumbing()
        merger.release(this.reportedUntil(us, faults))
      }
    } finally {
      ended.abort()
      this.pings.stop()
      await Promise.all(followed)
    }
    merger.take(faults.poll(hostNowUs()))
    // The end of a lab on several machines is reported once, by its `MultiMachineFeed`.
    if (faults.isLabDown && lab.topology.machines === undefined) merger.take(finding('the lab has gone down'))
    merger.release(Number.POSITIVE_INFINITY)
    return false
  }

  private isOutdated(): boolean {
    const topology = this.lab.directory.readTopology()
    return topology !== null && !isDeepStrictEqual(outlineOf(topology), this.outline)
  }

  /** The time up to which all nodes should have reported. A node that starts reports once its control port is open. */
  private reportedUntil(nowUs: number, faults: JournalFaults): number {
    const starts = [...faults.startsUs].flatMap(([node, us]) =>
      nowUs - us < START_US && !faults.isDead(node) && this.followers.get(node)?.hasReported === false
        ? us
        : [],
    )
    return Math.min(nowUs - MERGE_US, ...starts)
  }

  private createFollower(node: string, faults: JournalFaults, take: EntrySink): WatchFollower {
    return new WatchFollower(labNodeClient(this.lab.directory, this.lab.topology, node), {
      take,
      hasPackets: this.hasPackets,
      shouldRun: () => !faults.isDead(node),
      onLost: isOrderly => faults.noteHangup(node, isOrderly ? 'stop' : 'kill', hostNowUs()),
      onUnreachable: ({ message }) => take(finding(`${node} cannot be watched: ${message}`, true)),
    })
  }
}
