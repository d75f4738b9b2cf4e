/**
 * Follows the cable process of a lab in namespaces: the queues and losses of its links, and its failed modules. If a
 * module fails there, the map marks the node whose interface has it, and the timeline has the reason.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { queryFailedModules } from '../../lab/inspect/failed-modules.ts'
import { queryCable, WITH_FLOWS } from '../../lab/netns/cable.ts'
import type { LabDirectory } from '../../lab/state/lab-directory.ts'
import { type FailedModule, failureName } from '../../node/base/failed-module.ts'
import { failureMarks } from '../../node/base/failure-words.ts'
import type { CountsEntry, EntrySink, TimelineEntry } from '../../node/watch/entries.ts'
import { hostNowUs } from '../../node/watch/host-clock.ts'
import { QueueReports, readRateQueue } from '../../node/watch/rate-queues.ts'

const READ_MS = 100
const FAILURES_MS = 1_000
/** Time after which news no longer wait for the interface's next counts, in µs. */
const IDLE_US = 400_000

interface CableEnd {
  readonly reports: QueueReports
  /** The last counts of the sender's interface, which lack the cable's. */
  counts: CountsEntry | null
  lost: number
  queued: number
  isNews: boolean
}

export class CableFollower {
  private readonly ends = new Map<string, CableEnd>()

  /** Adds the cable's losses and queue to the counts of an interface. */
  readonly complete = (entry: TimelineEntry): TimelineEntry => {
    if (entry.type !== 'counts') return entry
    const end = this.endOf(entry)
    end.counts = entry
    end.isNews = false
    return { ...entry, lost: entry.lost + end.lost, queued: entry.queued + end.queued }
  }

  async run(directory: LabDirectory, take: EntrySink, signal: AbortSignal): Promise<void> {
    for (; !signal.aborted; await delay(READ_MS))
      for (const { node, link, lost, queued, impair, counters = {}, flows } of await queryCable(
        directory,
        WITH_FLOWS,
      )) {
        const [end, us] = [this.endOf({ node, link }), hostNowUs()]
        const queue = readRateQueue(impair ?? {}, counters, 'out')
        take(end.reports.take(node, us, new Map(queue && [[link, { ...queue, ...(flows && { flows }) }]])))
        end.isNews ||= lost !== end.lost || queued !== end.queued
        Object.assign(end, { lost, queued })
        if (end.isNews && end.counts !== null && us - end.counts.us > IDLE_US)
          take([this.complete({ ...end.counts, us })])
      }
  }

  private endOf({ node, link }: Pick<CountsEntry, 'node' | 'link'>): CableEnd {
    const key = `${node} ${link}`
    if (!this.ends.has(key))
      this.ends.set(key, { reports: new QueueReports(), counts: null, lost: 0, queued: 0, isNews: false })
    return this.ends.get(key)!
  }
}

/** The cable process is not on the map, so each of its failed modules is marked on the node whose interface has it. */
export async function followCableFailures(
  directory: LabDirectory,
  take: EntrySink,
  signal: AbortSignal,
): Promise<void> {
  const nodeOf = ({ stream }: FailedModule): string => stream.split(':')[0]!
  let marked: readonly FailedModule[] = []
  for (; !signal.aborted; await delay(FAILURES_MS, null, { signal }).catch(() => {})) {
    const failures = await queryFailedModules(directory, [])
    for (const node of new Set([...marked, ...failures].map(nodeOf))) {
      const isOwn = (one: FailedModule): boolean => nodeOf(one) === node
      const marks = failureMarks(marked.filter(isOwn).map(failureName), failures.filter(isOwn))
      take(marks.map(mark => ({ type: 'mark', node, us: hostNowUs(), ...mark })))
    }
    marked = failures
  }
}
