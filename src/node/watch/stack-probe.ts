/** The hooks of one stack, which all its watches share. A node has one stack for each processor. */
import { SELF_LINK } from '../../stack/base/address/hosts.ts'
import { StackError } from '../../stack/base/errors.ts'
import { earlierMark, type Mark } from '../../stack/base/mark.ts'
import type { Mblk } from '../../stack/streams/mblk/mblk.ts'
import { messageBytes } from '../../stack/streams/mblk/message.ts'
import type { Runtime, StackWatcher } from '../../stack/streams/runtime.ts'
import type { Stream } from '../../stack/streams/stream.ts'
import { affectsDataPath } from '../base/failed-module.ts'
import { FAILED_ROLE, failureMarks } from '../base/failure-words.ts'
import { failedModulesOf } from '../plumbing/failed-modules.ts'
import type { ConnectionEntry, EventEntry } from './entries.ts'
import { EventTap, type TapOptions } from './event-tap.ts'
import { type LinkCounts, LinkMeter } from './link-meter.ts'
import { type PlumbingSnapshot, snapshotPlumbing } from './plumbing-snapshot.ts'
import { QueueMeter } from './queue-meter.ts'
import { type RateQueue, readRateQueues } from './rate-queues.ts'

export const WATCHES_MAX = 8
/** Time for which messages and copies are counted after a snapshot of the plumbing, in µs. */
export const PLUMBING_US = 5_000_000
/** Packets after a snapshot of the plumbing from which the next reading pauses the counting. */
export const COUNTED_PACKETS = 2_000

export interface ProbedStack {
  readonly runtime: Runtime
  readonly links: ReadonlyMap<string, { readonly stream: Stream }>
  /** The links without those that are deferred. These have no traffic, and reading `links` would open them. */
  readonly openLinks?: ProbedStack['links']
}

/** The news of one stack for one watch. */
export interface ProbeReading {
  /** The time up to which `events` are complete. */
  readonly us: number
  readonly events: readonly (EventEntry | ConnectionEntry)[]
  readonly counts: ReadonlyMap<string, LinkCounts>
  readonly queues: ReadonlyMap<string, RateQueue>
}

export class StackProbe implements StackWatcher {
  private readonly stack: ProbedStack
  private taps: readonly EventTap[] = []
  private readonly meters = new Map<string, LinkMeter>()
  /** The link of the last packet, which saves looking up its meter. */
  private lastLink = ''
  private lastMeter = new LinkMeter()
  private readonly queueMeter: QueueMeter
  private lastSnapshotUs = 0
  /** Packets and frames since the last snapshot, and those of them that passed before the counting paused. */
  private packets = 0
  private countedPackets = 0
  /** The stack's list of failures at the last reading. Each change makes a new list. */
  private failures: unknown = null

  private constructor(stack: ProbedStack) {
    this.stack = stack
    this.queueMeter = new QueueMeter(stack.runtime.arena.copies)
    for (const [name, { stream }] of this.links) this.meters.set(name, new LinkMeter(stream))
  }

  private get links(): ProbedStack['links'] {
    return this.stack.openLinks ?? this.stack.links
  }

  static forStack(stack: ProbedStack): StackProbe {
    const { watcher } = stack.runtime
    return watcher instanceof StackProbe ? watcher : new StackProbe(stack)
  }

  /** Begins a watch, with the marks of the present roles. @throws StackError `ERR_BUSY` */
  open(options: TapOptions): EventTap {
    const { runtime } = this.stack
    if (this.taps.length >= WATCHES_MAX)
      throw new StackError('ERR_BUSY', `${options.node} has ${WATCHES_MAX} watches, which is the limit`, {
        hint: 'end a "putnext view" or a recording of it',
      })
    const tap = new EventTap(runtime, options)
    this.taps = [...this.taps, tap]
    runtime.watcher = this
    for (const mark of runtime.roles.values()) tap.mark(earlierMark(mark))
    return tap
  }

  close(tap: EventTap): void {
    if (!this.taps.includes(tap)) return
    this.taps = this.taps.filter(one => one !== tap)
    if (this.taps.length > 0) return
    this.stack.runtime.watcher = null
    this.queueMeter.track([])
  }

  read(tap: EventTap): ProbeReading {
    const { links } = this
    const { runtime } = this.stack
    this.limitCounting(runtime.clock.now())
    for (const name of this.meters.keys()) if (!links.has(name)) this.meters.delete(name)
    this.lastLink = ''
    const counts = new Map([...links].map(([name, { stream }]) => [name, this.meterOf(name).read(stream)]))
    this.markFailures()
    const events = tap.take()
    const us = tap.options.nowUs()
    return { events: [...events, ...tap.takeConnections(us)], counts, queues: readRateQueues(links), us }
  }

  /** Counting costs a busy stack 4 % of its packets. So it counts briefly after each call, and estimates the rest. */
  snapshot(): PlumbingSnapshot {
    const { links } = this
    const { runtime } = this.stack
    this.lastSnapshotUs = runtime.clock.now()
    const isEstimate = this.queueMeter.isPaused && this.packets > this.countedPackets
    if (isEstimate) this.queueMeter.scale(this.packets / this.countedPackets)
    this.packets = 0
    const streams = [...links.values()].map(({ stream }) => stream)
    return { ...snapshotPlumbing(runtime, streams, this.queueMeter), ...(isEstimate && { isEstimate }) }
  }

  packet(link: string, mp: Mblk, isSent: boolean): void {
    const isInner = link === SELF_LINK && this.hasInnerLink()
    if (isSent && link !== 'lo' && !isInner) this.frame(link, mp)
    else this.packets++
    // Loopback packets prove no order between nodes.
    if (link === 'lo') return
    const { taps } = this
    for (let i = 0; i < taps.length; i++) taps[i]!.packet(link, mp, isSent, isInner)
  }

  /** True if `self` leads to the node's kernel, and other links lead out. It repeats their packets then. */
  private hasInnerLink(): boolean {
    const { links } = this
    return links.size > 1 && links.get(SELF_LINK)?.stream.driver.name === 'tun'
  }

  frame(link: string, mp: Mblk): void {
    const meter = this.meterOf(link)
    this.packets++
    meter.packets++
    meter.bytes += messageBytes(mp)
  }

  refused(link: string): void {
    this.meterOf(link).lost++
  }

  copied(stream: Stream, bytes: number): void {
    this.queueMeter.chargeHead(stream, bytes)
  }

  mark(mark: Mark): void {
    for (const tap of this.taps) tap.mark(mark)
  }

  /** Gives the node a role for each failed module, so that the map shows it. */
  private markFailures(): void {
    const { runtime } = this.stack
    if (this.failures === runtime.failures.list()) return
    this.failures = runtime.failures.list()
    const marked = [...runtime.roles].flatMap(([part, { role }]) => (role?.[1] === FAILED_ROLE ? part : []))
    // All threads have the failures of links.
    const own = failedModulesOf(runtime).filter(one => !(runtime.siblings?.index && affectsDataPath(one)))
    for (const mark of failureMarks(marked, own)) runtime.markRole(mark)
  }

  private limitCounting(nowUs: number): void {
    const { queueMeter, packets } = this
    if (nowUs - this.lastSnapshotUs > PLUMBING_US) {
      queueMeter.track([])
      this.packets = 0
    } else if (packets >= COUNTED_PACKETS && !queueMeter.isPaused) {
      queueMeter.pause()
      this.countedPackets = packets
    }
  }

  private meterOf(link: string): LinkMeter {
    if (link === this.lastLink) return this.lastMeter
    if (!this.meters.has(link)) this.meters.set(link, new LinkMeter())
    this.lastLink = link
    this.lastMeter = this.meters.get(link)!
    return this.lastMeter
  }
}
