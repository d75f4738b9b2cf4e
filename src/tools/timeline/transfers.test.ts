import { describe, expect, it } from 'vitest'
import { outlineOfNodes, played, received, sent, timelineOf } from '../../../test/support/timeline-entries.ts'
import type { TimelineEntry } from '../../node/watch/entries.ts'
import type { RowsQuery } from './api-types.ts'
import { Timeline } from './timeline.ts'

/** The four events of a segment on its way to n3 through the router n2. Sequence numbers wrap after ten segments. */
function routed(from: number, at: number, ms = at): TimelineEntry[] {
  const segment = { from, to: 3, id: ms, sequence: ((at - 10) * 1_000) >>> 0, length: 1_000 }
  const passed = { ...segment, hops: 63 }
  return [sent(ms, segment), received(ms, segment, 2), sent(ms, passed, 2), received(ms, passed)]
}
const each = (start: number, end: number, make: (at: number) => TimelineEntry[]): TimelineEntry[] =>
  Array.from({ length: end - start }, (_, at) => make(start + at)).flat()
const both = (at: number): TimelineEntry[] => [...routed(1, at), ...routed(4, at)]
const lines = (timeline: Timeline, question: RowsQuery = {}): string[] =>
  timeline
    .rows({ opened: [], ...question })
    .events.map(({ transfer, text }) =>
      transfer
        ? `${transfer.from} ${transfer.bytes} ${transfer.retransmissions}${transfer.hasGaps ? '+' : ''}`
        : text,
    )

describe('bulk transfers', () => {
  const two = timelineOf([
    ...each(0, 50, both),
    played(50, 'heal'),
    ...routed(1, 20, 50),
    sent(50, { from: 3, to: 1, length: 0 }),
    ...each(51, 100, both),
  ])

  it('are one row each, which counts bytes and retransmissions once across a router', () => {
    expect(lines(two)).toEqual(['n1:1 100000 1', 'n4:4 100000 0', 'heal'])
    expect(lines(two, { nodes: ['n3'] })).toEqual(lines(two))
    expect(lines(two, { nodes: ['n4'] })).toEqual(['n4:4 100000 0', 'heal'])
  })

  it('open one by one, and lead to their retransmissions', () => {
    const { events, pinned } = two.rows({ opened: [1], around: 0, count: 6 })
    expect(events.map(({ id, transfer }) => transfer?.from ?? id)).toEqual([0, 1, 2, 3, 'n4:4', 8, 9])
    expect(pinned).toMatchObject([{ firstId: 0, retransmissionId: 401 }])
    const there = two.rows({ opened: [1, 99], around: 401, selected: 401 })
    expect(there.events.filter(one => one.isRetransmission).map(({ id }) => id)).toEqual([401])
    expect(there.pinned).toMatchObject([{ retransmissionId: null }, { number: 2 }])
  })

  it('hold their gaps, which show whenever the row does not', () => {
    const gap = (node: string): TimelineEntry => ({ type: 'gap', node, us: 60_000, count: 7 })
    const timeline = timelineOf([
      ...each(0, 50, at => routed(1, at)),
      gap('n1'),
      gap('n4'),
      ...routed(1, 999),
    ])
    expect(lines(timeline)).toEqual(['n1:1 1000000 0+', '7 events left out'])
    for (const question of [{ opened: [1] }, { kinds: ['gap'] as const }])
      expect(lines(timeline, question).filter(text => text.endsWith('left out'))).toHaveLength(2)
  })

  it('end with a pause, but not with an outage', () => {
    const resumedAt = (next: number): string[] =>
      lines(
        timelineOf([...each(0, 50, at => routed(1, at)), ...each(next, 90, at => routed(1, at, 9_000 + at))]),
      )
    expect(resumedAt(50)).toEqual(['n1:1 50000 0', 'n1:1 40000 0'])
    expect(resumedAt(48)).toEqual(['n1:1 90000 2'])
  })

  it('keep their row after their first packets have gone', () => {
    const timeline = new Timeline(outlineOfNodes(4), 300)
    timeline.add(each(0, 500, at => routed(1, at)))
    expect(lines(timeline)).toEqual(['n1:1 500000 0'])
  })

  it('leave large calls with their replies in view', () => {
    const calls = each(0, 60, at => [...routed(1, at), sent(at, { from: 3, to: 1, id: at })])
    expect(timelineOf(calls).rows({ opened: [] }).events).toEqual(timelineOf(calls).rows({}).events)
  })
})
