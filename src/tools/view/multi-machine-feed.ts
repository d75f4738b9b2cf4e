/** Follows a lab on several machines, by merging the entries of all its machines. */

import { setMaxListeners } from 'node:events'
import { setTimeout as delay } from 'node:timers/promises'
import { multiMachineStatus } from '../../lab/inspect/multi-machine.ts'
import { outlineOf } from '../../lab/inspect/outline.ts'
import { readSummary } from '../../lab/state/journal.ts'
import type { LabDirectory } from '../../lab/state/lab-directory.ts'
import { labEndReason } from '../../lab/state/launcher-state.ts'
import { isAlive } from '../../lab/state/marks.ts'
import { machineOf } from '../../lab/topology/placement.ts'
import type { Topology } from '../../lab/topology/topology.ts'
import type { Features } from '../../node/features.ts'
import type { EntrySink, FindingEntry, Outline } from '../../node/watch/entries.ts'
import { hostNowUs } from '../../node/watch/host-clock.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { unreadVerdict } from '../../stack/base/verdict-rules.ts'
import { EntryMerger } from '../timeline/merge.ts'
import { type Feed, finding } from './feed.ts'
import { MachineFollower } from './machine-follower.ts'
import { namespaceControls } from './namespace-controls.ts'
import { PagePings } from './node-commands.ts'
import type { LabControls } from './service/page-source.ts'

const POLL_MS = 100
/** Longest time that entries wait for those of a slow machine, in µs. */
const LATE_US = 15_000_000
/** Time after a machine's failure in which the end of the whole lab is taken as its cause, in ms. */
const ENDING_MS = 5_000

export class MultiMachineFeed implements Feed {
  readonly outline: Outline
  hasPackets = true
  readonly origin: string
  readonly controls: LabControls
  readonly expect: Feed['expect']
  readonly verdict: () => Promise<Verdict>
  private readonly directory: LabDirectory
  private readonly machines: readonly string[]
  private readonly pings = new PagePings()
  private readonly ended = new AbortController()
  private followers: readonly MachineFollower[] = []

  constructor(features: Features, directory: LabDirectory, topology: Topology) {
    this.directory = directory
    this.expect = topology.expect
    this.verdict = () =>
      multiMachineStatus(directory, topology).then(
        ({ verdict }) => verdict!,
        () => unreadVerdict(Date.now()),
      )
    this.machines = topology.machines!.names
    this.outline = outlineOf(topology)
    this.origin = `namespaces on ${this.machines.length === 1 ? this.machines[0] : `${this.machines.length} machines`}`
    const lookAtPlumbing = (node: string): void => {
      if (topology.nodes.some(({ name }) => name === node))
        this.followers[machineOf(topology, node)]?.plumbingOf.add(node)
    }
    const lab = { features, name: topology.name, directory, topology }
    this.controls = namespaceControls(features, () => lab, this.pings, lookAtPlumbing)
    setMaxListeners(0, this.ended.signal)
  }

  /** All machines then begin together. Else the first packets from a slow machine would lack their sendings. */
  async prepare(signal: AbortSignal): Promise<void> {
    if (this.followers.length > 0) return
    signal.addEventListener('abort', () => this.ended.abort(), { once: true })
    this.followers = this.machines.map((_, at) => new MachineFollower(this.directory, at, this.ended.signal))
    await Promise.all(this.followers.map(follower => follower.prepare()))
  }

  async run(sink: EntrySink, signal: AbortSignal): Promise<void> {
    await this.prepare(signal)
    const merger = new EntryMerger(sink, { correctsClockSkew: true })
    let watched = this.followers.length
    const followed = this.followers.map(async (follower, at) => {
      await follower.run(merger.take, this.ended.signal, this.hasPackets).catch(async (error: Error) => {
        const lost = finding(`the machine ${this.machines[at]} cannot be watched: ${error.message}`, true)
        if (!(await this.isEnding())) merger.take(lost)
      })
      watched--
    })
    try {
      for (; !signal.aborted && watched > 0; await delay(POLL_MS)) {
        merger.take(this.pings.pending.splice(0))
        const reportedUs = Math.min(...this.followers.map(({ untilUs }) => untilUs))
        merger.release(Math.max(reportedUs, hostNowUs() - LATE_US))
      }
    } finally {
      this.ended.abort()
      this.pings.stop()
      await Promise.all(followed)
    }
    merger.take(this.endOfLab())
    merger.release(Number.POSITIVE_INFINITY)
  }

  /** A lab that ends closes the connections to its machines before its state shows the end. */
  private async isEnding(): Promise<boolean> {
    for (let ms = 0; ms < ENDING_MS && this.endOfLab().length === 0; ms += POLL_MS) await delay(POLL_MS)
    return this.endOfLab().length > 0
  }

  /** @returns nothing while the lab runs */
  private endOfLab(): FindingEntry[] {
    const { id, owner } = readSummary(this.directory.journal)
    const reason = labEndReason(this.directory)
    if (reason !== undefined) return finding(reason, true)
    if (id === null) return finding('the lab has gone down')
    return owner === null || isAlive(owner)
      ? []
      : finding('the lab has ended, because its launcher died', true)
  }
}
