import { expect, it } from 'vitest'
import { startSimulation } from '../../../../test/support/sim/simulation.ts'
import { parseLab } from '../../../entry/lab.ts'

it("a backend behind a balancer has a route to the virtual address on the clients' link", async () => {
  const text = `version: 1
name: nat
mode: sim
ethernet: true
nodes:
  client: { addresses: [10.5.0.1/24] }
  front:
    addresses: [10.5.0.2/24, 10.6.0.1/24]
    services: { balancer: { address: 10.5.0.100, port: 111, backends: [10.6.0.2] } }
  server: { addresses: [10.6.0.2/24] }
links: [client -- front, front -- server]
events:
  - at 3s: call client front at=10.5.0.100
`
  const simulation = await startSimulation(parseLab('nat.yaml', text), { log() {} })
  await simulation.runTo(5_500)
  expect((await simulation.end()).traffic).toMatchObject([{ sent: 3, answered: 3 }])
})

it.each(['true', '[null]', '{address: [1]}', '{address: x}'])(
  'balancer: %s is a mistake of the file',
  async farm => {
    const text = `{version: 1, name: l, mode: sim, nodes: {a: {services: {balancer: ${farm}}}, b: }, links: [a -- b]}`
    const start = async () => startSimulation(parseLab('l.yaml', text), { log() {} })
    await expect(start()).rejects.toMatchObject({ code: 'ERR_BAD_CONFIG' })
  },
)
