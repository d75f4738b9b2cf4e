/** Runs on each machine of a lab on several machines, and answers the requests of a `MachineFollower`. */
import type { RunningLab } from '../../lab/netns/running-lab.ts'
import { isHere } from '../../lab/topology/placement.ts'
import { findLink, type Topology } from '../../lab/topology/topology.ts'
import type { EntrySink, TimelineEntry } from '../../node/watch/entries.ts'
import { hostNowUs } from '../../node/watch/host-clock.ts'
import { StackError } from '../../stack/base/errors.ts'
import { finding } from './feed.ts'
import { type MachineReport, REPORTS_VERSION, type ReportRequest } from './machine-follower.ts'
import { NamespaceFeed } from './namespace-feed.ts'
import { followTunnels } from './tunnel-follower.ts'

/** Most entries that wait for the next request. Further ones are left out. */
const WAITING_MAX = 200_000

const LINK_ACTIONS = ['cut', 'join', 'impair', 'clear']

/** Every machine's journal has each fault of a link and each partition, so only one machine reports it. */
export function isReportedHere(topology: Topology, entry: TimelineEntry): boolean {
  if (entry.type !== 'fault') return true
  if (entry.action === 'partition' || entry.action === 'heal') return topology.machines!.here === 0
  if (!LINK_ACTIONS.includes(entry.action)) return true
  const link = findLink(topology, entry.targets[0]!)
  return link === undefined ? topology.machines!.here === 0 : isHere(topology, link.ends[0]!.node)
}

export class MachineReporter {
  private readonly lab: RunningLab
  private readonly feed: NamespaceFeed
  private readonly ended = new AbortController()
  private running: Promise<unknown> | null = null
  private failure: unknown = null
  private waiting: TimelineEntry[] = []
  private omitted = 0
  private untilUs = 0

  constructor(lab: RunningLab) {
    this.lab = lab
    // Only the follower has both ends of each packet, so it does all the merging.
    this.feed = new NamespaceFeed(lab, () => ({ take: this.take, release: this.release }))
  }

  async handleRequest({ version, entries: wanted }: ReportRequest): Promise<MachineReport> {
    if (version !== REPORTS_VERSION)
      throw new StackError('ERR_NOT_SUPPORTED', 'the lab was started by another version of Putnext', {
        hint: 'watch it with that version',
      })
    if (wanted === undefined) return { us: hostNowUs(), entries: [] }
    this.feed.hasPackets = wanted.hasPackets
    this.running ??= this.follow()
    for (const node of wanted.plumbingOf) this.feed.controls.lookAtPlumbing(node)
    if (wanted.isLast) await this.stop()
    if (this.failure !== null) throw this.failure
    const { waiting, omitted: leftOut } = this
    this.waiting = []
    this.omitted = 0
    const { names, here } = this.lab.topology.machines!
    if (leftOut > 0)
      waiting.push(...finding(`${leftOut} entries of ${names[here!]} were not fetched in time`, true))
    return { us: this.untilUs, entries: waiting }
  }

  async stop(): Promise<void> {
    this.ended.abort()
    await this.running
  }

  private async follow(): Promise<void> {
    const { signal } = this.ended
    try {
      await Promise.all([this.feed.run(this.take, signal), followTunnels(this.lab, this.take, signal)])
    } catch (error) {
      this.failure = error
    }
  }

  private readonly take: EntrySink = entries => {
    for (const entry of entries) {
      if (!isReportedHere(this.lab.topology, entry)) continue
      if (this.waiting.length < WAITING_MAX || entry.type === 'fault') this.waiting.push(entry)
      else this.omitted++
    }
  }

  private readonly release = (untilUs: number): void => {
    this.untilUs = Math.min(untilUs, hostNowUs())
  }
}
