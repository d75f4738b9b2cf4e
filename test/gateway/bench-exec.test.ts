/** `putnext bench exec` runs and gives figures. Times and rates are not judged here. */
import { expect, it } from 'vitest'
import { run } from '../../src/tools/bench/exec/exec.ts'
import { describeOutside } from '../support/gateway/outside.ts'

describeOutside('bench exec', ['slirp4netns', 'pasta', 'bash', 'nsenter'], () => {
  it('compares with both peers, and counts no copy', async () => {
    const { requirements, scenarios } = await run({ rounds: 1, seconds: 0.01, warmupSeconds: 0 })
    expect(requirements.map(({ measured }) => Number.isFinite(measured))).toEqual(Array(11).fill(true))
    expect(requirements.find(({ name }) => name.endsWith('bytes copied'))?.measured).toBe(0)
    expect(scenarios[0]!.arms.map(({ figures }) => 'send Gbit/s' in figures)).toEqual([true, true, false])
  })
})
