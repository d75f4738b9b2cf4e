import { expect, it } from 'vitest'
import { outlineOfNodes } from '../../../test/support/timeline-entries.ts'
import type { RateQueueEntry } from '../../node/watch/entries.ts'
import { TimeSeries } from './time-series.ts'

it('timeline/time-series: tells drops from marks, and has no row for a value that was not measured', () => {
  const series = new TimeSeries({ ...outlineOfNodes(2, ['n1--n2']), mode: 'netns' })
  const rowsAt = (us: number, totals: Pick<RateQueueEntry, 'bytes' | 'dropped' | 'marked'>): string[] =>
    series
      .formatRows({ type: 'queue', node: 'n1', link: 'n1--n2', us, rate: 1e6, queued: 30, ...totals })
      .replaceAll(',queue,n1--n2,n1,', ' ')
      .split('\n')
      .filter(row => / (bits_per_second|drops|marks),/.test(row))
  expect(rowsAt(7_000_000, { bytes: 500, dropped: 5, marked: 2 })).toEqual(['0 drops,3,', '0 marks,2,'])
  expect(rowsAt(7_100_000, { bytes: 1_500, dropped: 5 })).toEqual(['0.1 bits_per_second,80000,'])
  expect(rowsAt(7_200_000, { bytes: 0, dropped: 0, marked: 0 })).toEqual(['0.2 drops,0,', '0.2 marks,0,'])
})
