/** `putnext bench wireguard` runs and gives figures. Their size is not judged here. */
import { expect, it } from 'vitest'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { run } from '../../../src/tools/bench/wireguard/wireguard.ts'

const tools = ['wireguard-go', 'wg'].filter(name => findProgram([name]) === null).map(name => `no ${name}`)
const reason = [missing('shim', 'namespaces', 'tun'), ...tools].filter(Boolean).join(', ')

it.skipIf(reason !== '')(
  titleWithSkipReason('bench wireguard measures both directions of both arms', reason),
  async () => {
    const { scenarios, requirements } = await run({ rounds: 1, seconds: 1, warmupSeconds: 0.5 })
    const medians = scenarios[0]!.arms.flatMap(({ figures }) =>
      Object.values(figures).map(({ median }) => median),
    )
    expect([medians.map(median => median > 0), requirements.length]).toEqual([[true, true, true, true], 2])
  },
)
