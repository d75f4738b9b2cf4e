import { describe, expect, it } from 'vitest'
import type { EventKind, PlacedEvent } from '../../timeline/api-types.ts'
import { linesOf } from './grid.ts'

const event = (lane: string, kind: EventKind): PlacedEvent => ({
  id: 0,
  seconds: 0,
  text: '',
  row: 0,
  lane,
  kind,
})

describe('page/timeline/grid', () => {
  it('puts the fault of a node between the events before it and after it', () => {
    const row = [event('a', 'vote'), event('b', 'fault'), event('c', 'election'), event('d', 'election')]
    expect(linesOf(row).map(line => line.map(({ lane }) => lane).join())).toEqual(['a', 'b', 'c,d'])
  })
})
