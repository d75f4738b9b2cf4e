/** Runs a lab in virtual time, and gives the causes of its events as the page lists them. */

import { FEATURES } from '../../../src/entry/features.ts'
import type { Topology } from '../../../src/lab/topology/topology.ts'
import type { EventKind, EventView } from '../../../src/tools/timeline/api-types.ts'
import { Timeline } from '../../../src/tools/timeline/timeline.ts'
import { fastSimFeed } from '../../../src/tools/view/sim-feed.ts'

/** Without the numbers that depend on the seed: times, ids and hardware addresses. */
const plain = (text: string): string =>
  text.replace(/(?:[\da-f]{2}:){5}[\da-f]{2}|\b[\da-f]{6,8}\b/g, 'X').replace(/[\d.]+ (m?s)\b/g, 'N $1')

const lineOf = ({ lane, kind, text }: EventView): string => plain(kind === 'fault' ? text : `${lane} ${text}`)

export async function storiesOf(topology: Topology, seconds: number) {
  const feed = fastSimFeed(FEATURES, topology, seconds)
  const timeline = new Timeline(feed.outline)
  await feed.run(entries => timeline.add(entries), new AbortController().signal)
  return storiesIn(timeline)
}

export function storiesIn(timeline: Timeline) {
  const events: EventView[] = []
  for (let around = 0; around <= timeline.extent.last; around += 100)
    events.push(...timeline.rows({ around }).events.filter(({ id }) => id >= events.length))
  const find = (pattern: RegExp): EventView => {
    const found = events.find(event => pattern.test(lineOf(event)))
    if (found === undefined) throw new Error(`no event matches ${pattern}`)
    return found
  }
  return {
    timeline,
    find,
    lines: (kind: EventKind): string[] => events.filter(event => event.kind === kind).map(lineOf),
    /** The summary for the first event that matches, then its causes by depth. A likely one has a question mark. */
    why(pattern: RegExp, depthMax = Number.POSITIVE_INFINITY): string[] {
      const { summary, causes } = timeline.why(find(pattern).id)!
      return [
        plain(summary),
        ...causes
          .filter(({ depth }) => depth <= depthMax)
          .map(
            ({ depth, link, isProved, event }) => `${depth} ${link}${isProved ? ':' : '?'} ${lineOf(event)}`,
          ),
      ]
    },
  }
}
