// @module-tag short
/** The witness process of a quorum device, asked over the network in virtual time. */
import { describe, expect, it } from 'vitest'
import { WITNESS_PORT } from '../../../src/distributed/store/device/port.ts'
import { RemoteWitness } from '../../../src/distributed/store/device/remote.ts'
import { parseLab } from '../../../src/entry/lab.ts'
import { startSimulation } from '../../support/sim/simulation.ts'
import { hold, LOOK, verdictOf, vote } from './device-rule.ts'

const LAB = `
version: 1
name: witness
nodes: { a: , b: , w: { services: { witness: { directory: votes } } } }
links: [a -- w, b -- w]
events:
  - at 10s: power-off w for=5s
  - at 20s: cut a--w for=5s
`
const A = 1n
const B = 2n

describe('store/device: a witness', () => {
  it('has one vote for two nodes, keeps it when its machine loses its power, and is no vote while it does not answer', async () => {
    const lab = await startSimulation(parseLab('f', LAB, { mode: 'sim' }), {
      log: () => {},
      isSilent: true,
    })
    const { world } = lab
    const address = lab.topology.nodes.find(({ name }) => name === 'w')!.addresses[0]!.split('/')[0]!
    const witnessOf = (name: string): Promise<RemoteWitness> =>
      RemoteWitness.connect(lab.lab.node(name), address, WITNESS_PORT)
    const [a, b] = await world.until(Promise.all([witnessOf('a'), witnessOf('b')]))
    const says = (...[device, question]: Parameters<typeof verdictOf>): Promise<string> =>
      world.until(verdictOf(device, question))

    expect(await says(a, LOOK)).toBe('EMPTY')
    expect(await says(a, vote(2, A, '1.1'))).toBe('EMPTY')
    expect(await says(a, hold(A, '1.1', [A, B], true))).toBe('YES')
    expect(await says(b, vote(2, B, '1.1'))).toBe('YES')
    await lab.runTo(12_000)
    await expect(says(a, vote(3, A, '1.1'))).rejects.toMatchObject({ outcome: expect.any(String) })
    await lab.runTo(16_000)
    expect(await says(a, vote(2, A, '1.1'))).toBe('HAS_VOTED')

    await lab.runTo(21_000)
    await expect(says(a, LOOK)).rejects.toMatchObject({ code: 'ERR_TIMED_OUT' })
    expect(await says(b, vote(3, B, '1.1'))).toBe('YES')
    await lab.runTo(30_000)
    expect(await says(a, vote(3, A, '1.1'))).toBe('HAS_VOTED')
    for (const device of [a, b]) await world.until(device.close())
    await lab.end()
  })
})
