import { expect, it } from 'vitest'
import { startSimulation } from '../../../../test/support/sim/simulation.ts'
import { parseLab } from '../../../entry/lab.ts'

it.each([false, true])(
  'integrity carries calls over a bad link, and past a restart (ethernet: %s)',
  async ethernet => {
    const text = `version: 1
name: hashed
mode: sim
ethernet: ${ethernet}
nodes: { a: , b: }
links:
  - endpoints: [a, b]
    impair: { duplicate: 20%, corrupt: 10% }
    modules: [{ integrity: { secret: only for this test } }]
events:
  - at 0s: ping a b
  - at 1s: restart a
  - at 2s: call a b
`
    const simulation = await startSimulation(parseLab('hashed.yaml', text), { log() {} })
    await simulation.runTo(30_000)
    const metrics = JSON.stringify(simulation.lab.node('b').plumbing())
    for (const counter of ['accepted', 'altered', 'replayed'])
      expect(metrics).toMatch(new RegExp(`"${counter}":[1-9]`))
    expect((await simulation.end()).traffic.map(({ answered }) => answered > 0)).toEqual([true, true])
  },
)
