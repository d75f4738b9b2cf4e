/** A backend on another continent, in virtual time. */
import { expect, it } from 'vitest'
import { startLab } from '../../src/entry/sim.ts'
import { Caller, ECHO } from './farm-world.ts'

const VIRTUAL = '10.5.0.100'

it('a backend 600 ms away stays in service under load, and is doubted when it dies', async () => {
  const balancer = { address: VIRTUAL, port: ECHO, backends: ['10.6.0.2'], checkMs: 20_000 }
  const { world, lab } = await startLab({
    ethernet: true,
    nodes: {
      client: { addresses: ['10.5.0.1/24'] },
      front: { addresses: ['10.5.0.2/24', '10.6.0.1/24'], services: { balancer } },
      server: { addresses: ['10.6.0.2/24'], services: { echo: true } },
    },
    links: ['client -- front', 'front -- server'],
  })
  // The first checks are quick, so the time-out has to grow.
  await world.run(21_000)
  lab.impair('front--server', { delay: '300ms' })
  await world.run(200_000)
  const states = new Set<string>()
  const call = async (): Promise<number> => {
    const caller = new Caller(lab.node('client'), VIRTUAL)
    caller.ask()
    for (let step = 0; step < 40; step++) {
      await world.run(100)
      states.add(lab.node('front').balancer!.status().farms[0]!.backends[0]!.state)
    }
    caller.close()
    return caller.answers
  }
  expect([await call(), [...states]]).toEqual([1, ['well']])
  await world.kill('server')
  expect([await call(), [...states]]).toEqual([0, ['well', 'silent']])
  await world.end()
})
