import { availableParallelism } from 'node:os'
import { describe, expect, it } from 'vitest'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { run } from '../../../src/tools/bench/processors/processors.ts'

const reason = availableParallelism() < 2 ? 'one core' : missing('shim', 'namespaces', 'tun')

describe.skipIf(reason !== '')(titleWithSkipReason('bench processors in namespaces', reason), () => {
  it('measures one and two processors, of a node and of node:cluster', async () => {
    const { scenarios, requirements } = await run({
      only: ['compute'],
      rounds: 1,
      seconds: 0.1,
      warmupSeconds: 0,
    })
    const served = scenarios[0]!.arms.filter(({ figures }) => figures['requests/s']!.median > 0)
    expect(served.map(({ name }) => name)).toEqual(['node1', 'node2', 'kernel1', 'kernel2'])
    expect(requirements.map(({ limit }) => limit)).toEqual([{ atLeast: 1.3 }])
  })
})
