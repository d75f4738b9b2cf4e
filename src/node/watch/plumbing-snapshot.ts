/** Describes the streams of one stack for the page, in a time that does not depend on their number. */

import { isLinkStream } from '../../stack/checks/hosted-driver.ts'
import { PacketTally } from '../../stack/packet/tally.ts'
import type { AnyQueue, DriverInfo } from '../../stack/streams/module.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import type { Stream } from '../../stack/streams/stream.ts'
import { withFailures } from '../base/failed-module.ts'
import { failedModulesOf } from '../plumbing/failed-modules.ts'
import { describeStreams } from '../plumbing/plumbing.ts'
import type { PlumbingEntry, PlumbingStream } from './entries.ts'
import type { QueueMeter } from './queue-meter.ts'

/** Number of the oldest streams, and of the newest, that are searched for those to show. */
export const SEARCHED_STREAMS = 512
/** Most connections and listeners that are shown: the oldest half, and the newest. */
export const UNNAMED_MAX = 32

export type PlumbingSnapshot = Pick<
  PlumbingEntry,
  'streams' | 'more' | 'copied' | 'isEstimate' | 'failedModules'
>

const readQueues = (stream: Stream): AnyQueue[] => [
  stream.topNow,
  ...stream.instances().map(({ queue }) => queue),
  stream.bottomNow,
]

/** True for the control stream of TCP or UDP. Describing its driver would walk through all connections. */
const listsConnections = ({ driver, linked }: Stream): boolean =>
  linked.size > 0 && (driver.name === 'tcp' || driver.name === 'udp')

/** True for IP while links are deferred. Describing it would open them all. */
const listsDeferred = ({ driver, runtime }: Stream): boolean =>
  driver.name === 'ip' && runtime.deferred !== null

const isCostly = (stream: Stream): boolean => listsConnections(stream) || listsDeferred(stream)

/** A packet module counts its drops under reasons of its own choice. */
function packetDrops({ state }: AnyQueue): { dropped?: number } {
  const tally = (state as { tally?: unknown } | null | undefined)?.tally
  if (!(tally instanceof PacketTally)) return {}
  return { dropped: [...tally.drops.values()].reduce((sum, count) => sum + count, 0) }
}

function shownStreams(runtime: Runtime, links: readonly Stream[]): Stream[] {
  // A resting stream is idle, and describing it would wake it.
  const found = [...new Set([...runtime.streams.ends(SEARCHED_STREAMS), ...links])].filter(
    stream => !stream.isResting && !stream.isClosed,
  )
  const hidden = new Set(found.filter(({ isNamed }) => !isNamed).slice(UNNAMED_MAX / 2, -UNNAMED_MAX / 2))
  return found.filter(stream => !hidden.has(stream))
}

/** Also has the meter count for the streams that are shown. */
export function snapshotPlumbing(
  runtime: Runtime,
  links: readonly Stream[],
  meter: QueueMeter,
): PlumbingSnapshot {
  const streamsToShow = shownStreams(runtime, links)
  const queues = streamsToShow.map(readQueues)
  meter.track(queues.flat().flatMap(read => [read, read.other]))
  const streams = describeStreams(streamsToShow, isCostly).map((view, index): PlumbingStream => {
    const driver: DriverInfo = streamsToShow[index]!.driver
    const instances = view.instances.map(({ wrongPacket: _, ...instance }, at) => {
      const read = queues[index]![at]!
      return {
        ...instance,
        read: { ...instance.read, messages: meter.messagesOf(read) },
        write: { ...instance.write, messages: meter.messagesOf(read.other) },
        copied: meter.copiedBy(read),
        ...packetDrops(read),
      }
    })
    return { ...view, over: isLinkStream(streamsToShow[index]!) ? null : driver.name, instances }
  })
  const copied = Object.entries(runtime.arena.copies).map(([site, { bytes }]) => [site, bytes] as const)
  return {
    streams,
    more: runtime.streams.size - streamsToShow.length,
    copied: Object.fromEntries(copied),
    ...withFailures(failedModulesOf(runtime)),
  }
}
