import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import {
  marked,
  played,
  received,
  sent,
  type TestSegment,
  timelineOf,
} from '../../../test/support/timeline-entries.ts'
import type { TimelineEntry } from '../../node/watch/entries.ts'
import type { EventFilter, RowsQuery } from './api-types.ts'
import { Timeline } from './timeline.ts'

const NODES = [1, 2, 3, 4]

/** Plays steps, in which a node marks, sends, or receives any message on its way. Each event gets a vector clock. */
function history(steps: readonly (readonly [number, number, number])[]) {
  const entries: TimelineEntry[] = []
  const clocks: number[][] = []
  const latest = NODES.map(() => NODES.map(() => 0))
  const flying: (TestSegment & { id: number })[] = []
  for (const [id, [action, own, choice]] of steps.entries()) {
    const message = action >= 2 ? flying.splice(choice % (flying.length || 1), 1)[0] : undefined
    const node = message?.to ?? own + 1
    const clock = latest[node - 1]!.map((count, at) => Math.max(count, clocks[message?.id ?? -1]?.[at] ?? 0))
    clock[node - 1]!++
    clocks.push((latest[node - 1] = clock))
    const segment = { from: node, to: ((node + (choice % 3)) % 4) + 1, id, length: choice % 2 }
    if (action === 1) flying.push(segment)
    if (message !== undefined) entries.push(received(id, message))
    else entries.push(action === 1 ? sent(id, segment) : marked(id, node, 'x', { key: `k${choice % 2}` }))
  }
  const precedes = (a: number, b: number): boolean =>
    a !== b && clocks[a]!.every((n, at) => n <= clocks[b]![at]!)
  return { entries, precedes }
}

const FILTERS: readonly EventFilter[] = [
  ...[{}, { kinds: ['vote'] as const }, { nodes: ['n1', 'n3'] }],
  ...[{ key: 'k1' }, { acks: false }, { connection: 'tcp n1:1 n2:2' }],
]

describe('timeline/rows', () => {
  it('orders and relates events as vector clocks do, also by way of events that the filter hides', async () => {
    const steps = fc.array(fc.tuple(fc.nat(2), fc.nat(3), fc.nat(11)), {
      minLength: 1,
      maxLength: 80,
      size: 'max',
    })
    await fc.assert(
      fc.property(steps, fc.constantFrom(...FILTERS), fc.nat(), (all, filter, choice) => {
        const { entries, precedes } = history(all)
        const selected = choice % entries.length
        const { events } = timelineOf(entries).rows({ ...filter, selected })
        expect(events.map(({ relation }) => relation)).toEqual(
          events.map(({ id }) =>
            id === selected
              ? 'selected'
              : precedes(id, selected)
                ? 'before'
                : precedes(selected, id)
                  ? 'after'
                  : 'beside',
          ),
        )
        // A row begins exactly where an event follows from one of the row before.
        let row = 0
        const rows = events.map(({ id }) =>
          events.some(other => other.row === row && precedes(other.id, id)) ? ++row : row,
        )
        expect(events.map(event => event.row)).toEqual(rows)
      }),
      { numRuns: 60 },
    )
  })

  it('finds a part of a key among many keys', () => {
    const timeline = timelineOf(
      Array.from({ length: 200 }, (_, at) => marked(at, 1, 'x', { key: `k${at}.` })),
    )
    expect(timeline.rows({ key: '99.' }).events.map(({ id }) => id)).toEqual([99, 199])
    expect(timeline.rows({ key: '.\nk' }).events).toEqual([])
  })

  it('finds rare events among many of another kind, also after the oldest have gone', () => {
    const rare = [3, 700, 767, 768, 1_279, 1_990]
    const timeline = new Timeline(timelineOf([]).outline, 1_800)
    timeline.add(
      Array.from({ length: 2_000 }, (_, at) =>
        rare.includes(at) ? marked(at, 1, 'x', { key: 'k' }) : sent(at, { from: 1, to: 2, id: at }),
      ),
    )
    const found = (question: RowsQuery) => timeline.rows(question).events.map(({ id }) => id)
    expect(found({ kinds: ['vote'] })).toEqual(rare.slice(1))
    expect(found({ key: 'k', around: 0, selected: 1_600 })).toEqual([700, 767, 768, 1_279, 1_600, 1_990])
  })

  it('shows the events that a filter asks for, and faults with any key or connection', () => {
    const timeline = timelineOf([
      sent(0, { from: 1, to: 2 }),
      sent(1, { from: 2, to: 3, length: 0 }),
      marked(2, 3, 'x', { key: 'a/k1/b' }),
      marked(3, 4, 'x'),
      played(4, 'partition n2 n1'),
    ])
    const shown = FILTERS.map(filter =>
      timeline
        .rows(filter)
        .events.map(({ id }) => id)
        .join(''),
    )
    expect(shown).toEqual(['01234', '23', '024', '24', '0234', '04'])
  })
})
