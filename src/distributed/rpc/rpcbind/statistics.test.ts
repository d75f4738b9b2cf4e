import { expect, it } from 'vitest'
import { RpcbindStatistics } from './statistics.ts'

it('rpcbind/statistics: counts wrap as the ints that carry them do', () => {
  const statistics = new RpcbindStatistics()
  statistics.countLookup(2, 100_003, 3, 'tcp', true)
  const counts = statistics['of'](2)
  counts.set = counts.addresses[0]!.success = 2 ** 31 - 1
  statistics.countChange(2, 'set')
  statistics.countLookup(2, 100_003, 3, 'tcp', true)
  expect(statistics.byVersion()[0]).toMatchObject({ set: -(2 ** 31), addresses: [{ success: -(2 ** 31) }] })
})
