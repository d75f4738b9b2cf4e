/** A watch of a node with several processors: each has a probe, and the first merges their readings. */
import { sumCounters } from '../../stack/base/counters.ts'
import { withFailures } from '../base/failed-module.ts'
import { mergeFailures } from '../plumbing/failed-modules.ts'
import { processorTask } from '../tasks/tasks.ts'
import type { ConnectionEntry, EventEntry, PlumbingStream } from '../watch/entries.ts'
import type { EventTap, TapOptions } from '../watch/event-tap.ts'
import { hostNowUs } from '../watch/host-clock.ts'
import type { LinkCounts } from '../watch/link-meter.ts'
import type { OtherProbes } from '../watch/node-watch.ts'
import { type PlumbingSnapshot, SEARCHED_STREAMS } from '../watch/plumbing-snapshot.ts'
import { type ProbeReading, StackProbe } from '../watch/stack-probe.ts'
import { mergeStreams } from './merge.ts'
import { asJson, endsWithin, isCommon, type NodeShare } from './node-share.ts'

/** Longest wait for a busy processor, in ms. Its entries then come later, with the time of the batch before. */
const REPLY_TIMEOUT_MS = 250

interface WatchStart extends Omit<TapOptions, 'nowUs' | 'promptSink'> {
  readonly id: number
  /** The watch's clock minus the host's. */
  readonly offsetUs: number
}

type SharedSnapshot = PlumbingSnapshot & { readonly common: readonly string[] }

const OPEN = processorTask<WatchStart>('watch.open')
const READ = processorTask<number, ProbeReading>('watch.read')
const SNAPSHOT = processorTask<undefined, SharedSnapshot>('watch.look')
const CLOSE = processorTask<number>('watch.close')

function withCommon({ node, links }: NodeShare, snapshot: PlumbingSnapshot): SharedSnapshot {
  const common = node.runtime.streams.ends(SEARCHED_STREAMS).filter(isCommon)
  return { ...snapshot, common: [...links.keys(), ...common.map(({ name }) => name)] }
}

/** Sets up the part of a further processor. */
export function serveWatches(share: NodeShare): void {
  const { processors, node, links } = share
  const probe = (): StackProbe => StackProbe.forStack({ runtime: node.runtime, links })
  const taps = new Map<number, EventTap>()
  processors.handle(OPEN, ({ id, offsetUs, ...options }) => {
    taps.set(id, probe().open({ ...options, nowUs: () => hostNowUs() + offsetUs, promptSink: null }))
  })
  processors.handle(READ, id => probe().read(taps.get(id)!))
  processors.handle(SNAPSHOT, () => withCommon(share, asJson(probe().snapshot())))
  processors.handle(CLOSE, id => {
    probe().close(taps.get(id)!)
    taps.delete(id)
  })
}

/** The first processor's knowledge of another's probe. */
interface OtherProbe {
  readonly index: number
  counts: ProbeReading['counts']
  queues: ProbeReading['queues']
  snapshot: SharedSnapshot | undefined
  /** The tasks that it has not answered yet. It is not given the same again, so no calls pile up. */
  readonly pending: Set<object>
}

export class MergedWatch implements OtherProbes {
  private readonly share: NodeShare
  private readonly id: number
  private readonly others: readonly OtherProbe[]
  /** Events that are newer than the first processor's last reading. */
  private held: (EventEntry | ConnectionEntry)[] = []
  private releasedUs = Number.NEGATIVE_INFINITY

  constructor(share: NodeShare, id: number, { nowUs, promptSink: _, ...options }: TapOptions) {
    const { processors } = share
    this.share = share
    this.id = id
    this.others = Array.from({ length: processors.count - 1 }, (_, at) => ({
      index: at + 1,
      counts: new Map(),
      queues: new Map(),
      snapshot: undefined,
      pending: new Set(),
    }))
    const offsetUs = nowUs === hostNowUs ? 0 : nowUs() - hostNowUs()
    processors.callOthers(OPEN, { ...options, id, offsetUs }).catch(() => {})
  }

  async read(own: ProbeReading): Promise<ProbeReading> {
    await this.queryOthers(READ, async other => {
      const { events, counts, queues } = await this.share.processors.call(other.index, READ, this.id)
      for (const event of events) this.held.push({ ...event, us: Math.max(event.us, this.releasedUs) })
      other.counts = counts
      other.queues = queues
    })
    const all = [...own.events, ...this.held].sort((one, other) => one.us - other.us)
    this.held = all.filter(({ us }) => us > own.us)
    this.releasedUs = own.us
    const sum = (link: string, first: LinkCounts): LinkCounts =>
      sumCounters([first, ...this.others.flatMap(({ counts }) => counts.get(link) ?? [])])
    const counts = new Map([...own.counts].map(([link, first]) => [link, sum(link, first)]))
    const queues = new Map(
      [...own.queues].map(([link, first]) => {
        const shares = [first, ...this.others.flatMap(other => other.queues.get(link) ?? [])]
        const totals = sumCounters(shares.map(({ flows, ...counts }) => counts))
        return [link, { ...totals, rate: first.rate, flows: shares.flatMap(({ flows = [] }) => flows) }]
      }),
    )
    return { us: own.us, events: all.slice(0, all.length - this.held.length), counts, queues }
  }

  async snapshot(own: PlumbingSnapshot): Promise<PlumbingSnapshot> {
    const first = withCommon(this.share, own)
    await this.queryOthers(SNAPSHOT, async other => {
      other.snapshot = await this.share.processors.call(other.index, SNAPSHOT, undefined)
    })
    const all = [first, ...this.others.map(({ snapshot }) => snapshot)]
    const united = mergeStreams(
      all.map(snapshot => snapshot && { views: snapshot.streams, common: snapshot.common }),
    )
    const known = all.filter(snapshot => snapshot !== undefined)
    const open = known.reduce((sum, { streams, more }) => sum + streams.length + more, 0)
    return {
      streams: united as unknown as PlumbingStream[],
      more: united.reduce((left, { processors }) => left - processors!.length, open),
      copied: sumCounters(known.map(({ copied }) => copied)),
      ...(known.some(({ isEstimate }) => isEstimate) && { isEstimate: true }),
      ...withFailures(mergeFailures(known.map(({ failedModules = [] }) => failedModules))),
    }
  }

  close(): void {
    this.share.processors.callOthers(CLOSE, this.id).catch(() => {})
  }

  /** A call fails only if its processor has ended, which has its own event. */
  private async queryOthers(task: object, call: (other: OtherProbe) => Promise<void>): Promise<void> {
    const calls = this.others
      .filter(({ pending }) => !pending.has(task))
      .map(other => {
        other.pending.add(task)
        return call(other).finally(() => other.pending.delete(task))
      })
    await endsWithin(REPLY_TIMEOUT_MS, Promise.allSettled(calls))
  }
}
