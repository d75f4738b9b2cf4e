import { expect, it } from 'vitest'
import { parseLab } from '../file/lab-file.ts'
import { Simulation } from './lab.ts'

it('pings beyond what a node lets wait count as unanswered, and the lab goes on', async () => {
  const text = `version: 1
name: far
mode: sim
nodes: { a: , b: }
links: [{ endpoints: [a, b], impair: { delay: 300ms } }]
events:
  - at 0s: ping a b every=1ms
  - at 0s: ping a b every=1ms
`
  const simulation = await Simulation.start(parseLab('far.yaml', text), { say() {} })
  await simulation.runTo(700)
  const [first] = (await simulation.end()).traffic
  expect(first!.answered).toBeGreaterThan(0)
  expect(first!.answered).toBeLessThan(first!.sent)
})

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
  const simulation = await Simulation.start(parseLab('nat.yaml', text), { say() {} })
  await simulation.runTo(5_500)
  expect((await simulation.end()).traffic).toMatchObject([{ sent: 3, answered: 3 }])
})

it.each(['true', '[null]', '{address: [1]}', '{address: x}'])(
  'balancer: %s is a mistake of the file',
  async farm => {
    const text = `{version: 1, name: l, mode: sim, nodes: {a: {services: {balancer: ${farm}}}, b: }, links: [a -- b]}`
    const start = async () => Simulation.start(parseLab('l.yaml', text), { say() {} })
    await expect(start()).rejects.toMatchObject({ code: 'ERR_BAD_CONFIG' })
  },
)
