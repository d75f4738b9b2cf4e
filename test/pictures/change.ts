/** A change's way through a store on three nodes, from the timeline of a simulated lab. */

import { FEATURES } from '../../src/entry/features.ts'
import { readLab } from '../../src/entry/lab.ts'
import type { EventView } from '../../src/tools/timeline/api-types.ts'
import { Timeline } from '../../src/tools/timeline/timeline.ts'
import { fastSimFeed } from '../../src/tools/view/sim-feed.ts'
import { box, path, picture, text } from './svg.mjs'

const LANES = ['anna', 'n1', 'n2', 'n3']
const [LANE_WIDTH, STEP, MARK_WIDTH] = [230, 30, 200]

/** The marks and arriving packets from a client's call to its reply. */
async function eventsOfPut(): Promise<EventView[]> {
  const feed = fastSimFeed(FEATURES, readLab('docs/examples/labs/dying-leader.yaml'), 4)
  const timeline = new Timeline(feed.outline)
  await feed.run(entries => timeline.add(entries), new AbortController().signal)
  const puts = timeline.rows({ kinds: ['entry'], nodes: ['n1'], key: 'count' }).events
  const around = puts.findLast(({ text }) => text.startsWith('appends'))!.id
  const events = timeline
    .rows({ kinds: ['entry', 'packet'], acks: false, around })
    .events.filter(({ kind, from }) => kind === 'entry' || from !== undefined)
  const first = events.findLastIndex(({ id, from }) => id < around && from?.lane === 'anna')
  const last = events.findIndex(({ id, lane }) => id > around && lane === 'anna')
  return events.slice(first, last + 1)
}

export async function drawChange(): Promise<string> {
  const events = await eventsOfPut()
  const xOf = (lane: string): number => (LANES.indexOf(lane) + 0.5) * LANE_WIDTH
  const height = 70 + events.length * STEP
  const heads = LANES.flatMap((lane, at) => [
    path(`M${xOf(lane)} 36V${height - 8}`, 'faint'),
    box(
      { x: xOf(lane) - 60, y: 10, width: 120, height: 26 },
      `${lane}, ${['client', 'leader'][at] ?? 'follower'}`,
      'a',
    ),
  ])
  const steps = events.flatMap(({ kind, lane, from, text: words }, at) => {
    const [x, y] = [xOf(lane), 66 + at * STEP]
    if (kind === 'entry')
      return box({ x: x - MARK_WIDTH / 2, y: y - 14, width: MARK_WIDTH, height: 22 }, words, 'b')
    const start = xOf(from!.lane)
    const label = text(Math.min(start, x) + 12, y - 8, words.replace(/^from \S+ /, ''), 'muted')
    return [path(`M${start} ${y}H${x}`, 'arrow strong'), label]
  })
  const title = 'A change goes to the leader, which answers when a majority has it'
  return picture(title, LANES.length * LANE_WIDTH, height, [...heads, ...steps])
}
