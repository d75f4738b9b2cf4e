/** `putnext bench watch` runs and gives figures. Their size is not judged here. */
import { expect, it } from 'vitest'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { run } from '../../../src/tools/bench/watch/watch.ts'

const reason = missing('shim', 'namespaces', 'tun')

it.skipIf(reason !== '')(
  titleWithSkipReason('bench watch compares watched nodes with their twins', reason),
  async () => {
    const { requirements } = await run({ rounds: 1, seconds: 0.2, warmupSeconds: 0.5 })
    expect(requirements.map(({ limit, measured }) => [limit, measured > 0])).toEqual([
      [{ atLeast: 80 }, true],
    ])
  },
)
