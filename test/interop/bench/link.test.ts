/** `putnext bench link` runs and gives figures. Their size is not judged here. */
import { expect, it } from 'vitest'
import { FEATURES } from '../../../src/entry/features.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { run } from '../../../src/tools/bench/link/link.ts'

const reason = missing('shim', 'namespaces', 'tun')

it.skipIf(reason !== '')(
  titleWithSkipReason('bench link measures delays, rates and queues', reason),
  async () => {
    const { requirements } = await run(FEATURES, { rounds: 1, seconds: 0.1, warmupSeconds: 0 })
    expect(requirements.map(({ measured }) => Number.isFinite(measured))).toEqual(Array(9).fill(true))
  },
)
