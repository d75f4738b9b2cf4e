/** Follows a lab in namespaces: the entries of its nodes, its faults, and the kernel's counters. */
import { setMaxListeners } from 'node:events'
import { setTimeout as delay } from 'node:timers/promises'
import { PlumbingTurns } from '../lab/plumbing-turns.ts'
import type { RunningLab } from '../lab/running-lab.ts'
import { TUN_DEVICE } from '../lab/topology.ts'
import type { ControlClient } from '../node/control-client.ts'
import { hostNowUs } from '../node/watch/host-clock.ts'
import type { LabControls } from '../service/view/shown.ts'
import type { EntrySink, Outline, TimelineEntry } from '../timeline/entries.ts'
import { EntryMerger } from '../timeline/merge.ts'
import { ACTIONS_OF, checkHappening, refusePace } from './abilities.ts'
import { causeFault } from './fault-command.ts'
import type { Feed } from './feed.ts'
import { JournalFaults } from './journal-faults.ts'
import { KernelCounts } from './kernel-counts.ts'
import { labNodeClient } from './lab-clients.ts'
import { outlineOf } from './outline.ts'
import { portControls } from './port-controls.ts'
import { WatchFollower } from './watch-follower.ts'

const LOOK_MS = 100
/** Time that entries wait for earlier ones of other nodes, and for faults, in µs. */
const MERGE_US = 300_000
/** Interval between two readings of the kernel's counters, in µs. */
const KERNEL_US = 250_000

/** The kernel counts again what a stack sends through its TUN device. Only the stack has its losses and its queue. */
const countedOnce = (entry: TimelineEntry): TimelineEntry =>
  entry.type === 'counts' && entry.link === TUN_DEVICE ? { ...entry, packets: 0, bytes: 0 } : entry

export class NamespaceFeed implements Feed {
  readonly outline: Outline
  readonly origin = 'namespaces'
  readonly controls: LabControls
  private readonly lab: RunningLab
  private readonly faults: JournalFaults
  private readonly followers = new Map<string, WatchFollower>()

  constructor(lab: RunningLab) {
    this.lab = lab
    this.outline = outlineOf(lab.topology)
    this.faults = new JournalFaults(lab.directory.journal, lab.topology)
    this.controls = {
      ...portControls(this.clientOf, node => this.followers.get(node)?.lookAtPlumbing()),
      abilities: () => ({ actions: ACTIONS_OF.netns, canPlumb: true, pace: null }),
      async happen(what) {
        checkHappening('netns', what)
        await causeFault(lab, what)
      },
      setPace: refusePace,
    }
  }

  private readonly clientOf = (node: string): ControlClient =>
    labNodeClient(this.lab.directory, this.lab.topology, node)

  async run(sink: EntrySink, signal: AbortSignal): Promise<void> {
    const { lab, faults, followers } = this
    const merger = new EntryMerger(sink)
    merger.take(faults.standing(hostNowUs()))
    for (const { name, kind } of lab.topology.nodes)
      if (kind !== 'linux') followers.set(name, this.followerOf(name, merger.take))
    const ended = new AbortController()
    setMaxListeners(0, ended.signal)
    const followed = [...followers.values()].map(follower => follower.run(ended.signal))
    try {
      await this.merge(merger, signal)
    } finally {
      ended.abort()
      await Promise.all(followed)
    }
    const us = hostNowUs()
    merger.take(faults.news(us))
    if (faults.isGone) merger.take([{ type: 'finding', us, text: 'the lab has gone down', isProblem: false }])
    merger.release(Number.POSITIVE_INFINITY)
  }

  private async merge(merger: EntryMerger, signal: AbortSignal): Promise<void> {
    const { faults, followers } = this
    const kernel = new KernelCounts(this.lab, node => faults.pidOf(node))
    const turns = new PlumbingTurns([...followers.keys()])
    for (let kernelAtUs = 0; !signal.aborted && !faults.isGone; await delay(LOOK_MS)) {
      const us = hostNowUs()
      merger.take(faults.news(us))
      if (us >= kernelAtUs) {
        kernelAtUs = us + KERNEL_US
        merger.take(kernel.read(us))
      }
      for (const node of turns.due(us)) followers.get(node)!.lookAtPlumbing(true)
      merger.release(us - MERGE_US)
    }
  }

  private followerOf(node: string, take: EntrySink): WatchFollower {
    return new WatchFollower(this.clientOf(node), {
      take: entries => take(entries.map(countedOnce)),
      shouldRun: () => !this.faults.isDead(node),
      onLost: () => this.faults.hungUp(node, hostNowUs()),
      onUnreachable: ({ message }) =>
        take([
          {
            type: 'finding',
            us: hostNowUs(),
            text: `${node} cannot be watched: ${message}`,
            isProblem: true,
          },
        ]),
    })
  }
}
