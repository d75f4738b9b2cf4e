import { describe, expect, it } from 'vitest'
import type { ReceivedFlow, SentFlow } from '../../node/flows/orders.ts'
import { lateFlows, lateStart } from './lateness.ts'

/** Flows that each take 50 ms. The first one has the given record. */
function records(count: number, first: Partial<SentFlow>) {
  const ids = Array.from({ length: count }, (_, id) => id)
  const usual = { startUs: 0, lateUs: 0, datagrams: 0, lateDatagrams: 0 }
  return {
    sent: ids.map(id => ({ ...usual, id, ...(id === 0 && first) }) as SentFlow),
    received: ids.map(id => ({ id, lastUs: 50_000 }) as ReceivedFlow),
  }
}

describe('flows/lateness', () => {
  it.each([
    [1, { lateUs: 5_000 }, null, undefined],
    [1, { lateUs: 5_100 }, null, 'of 1 behind schedule, by up to 5.1 ms'],
    [100, { lateUs: 40_000 }, null, undefined],
    [99, { lateUs: 40_000 }, null, 'of 99 behind schedule, by up to 40.0 ms'],
    [1, { lateUs: 100_000 }, 10e6, undefined],
    [1, { lateUs: 100_100 }, 10e6, 'of 1 behind schedule, by up to 100.1 ms'],
    [1, { lateUs: 9_000, datagrams: 1_000, lateDatagrams: 10 }, 10e6, undefined],
    [1, { lateUs: 9_000, datagrams: 1_000, lateDatagrams: 11 }, 10e6, 'of 1000 sent late, by up to 9.0 ms'],
  ])('judges %d flows, the first with %o', (count, first, forUs, text) => {
    expect(lateFlows(records(count, first), forUs)?.text).toBe(text)
  })

  it('lets a workload begin 100 ms late, or 1 % of its duration', () => {
    const late = [lateStart(100_000, null), lateStart(100_001, 1e6), lateStart(600_000, 60e6)]
    expect(late.map(one => one?.kind)).toEqual([undefined, 'late', undefined])
  })
})
