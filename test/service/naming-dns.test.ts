/** Services found by DNS: a node answers, and the sockets of another one ask it, in virtual time. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { RpcClient } from '../../src/distributed/rpc/index.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { type Simulation, startSimulation } from '../support/sim/simulation.ts'

/** Too many for a datagram: instances with 16 addresses each. */
const FARM = Array.from({ length: 6 }, (_, i) => Array.from({ length: 16 }, (_, k) => `10.9.${i}.${k}`))
const LAB = `version: 1
name: dns
nodes:
  n1: { services: { store: { directory: /store }, names: {}, dns: true, echo: true } }
  n2: { dns: { servers: [10.77.9.9, 10.77.1.2], search: [lan] }, services: { dns: { domain: other, forward: [10.77.1.2] } } }
  n3: { dns: { servers: [10.77.2.2] } }
  n4: {}
links: [n1 -- n2, n2 -- n3, n3 -- n4]
`

let lab: Simulation
const until = <T>(promise: Promise<T>): Promise<T> => lab.world.until(promise)
const find = (node: string, name: string, family: 0 | 4 | 6 = 4): Promise<readonly string[] | null> =>
  until(lab.lab.node(node).findName(name, family))

beforeEach(async () => {
  lab = await startSimulation(parseLab('f', LAB, { mode: 'sim' }), {
    log: () => {},
    isSilent: true,
  })
  const names = lab.lab.node('n1').names!
  await until(names.register('web', { port: 7, addresses: ['10.77.1.2', 'fd77:1::2'] }))
  await until(names.register('many', { port: 7, addresses: ['10.8.0.1'] }))
  for (const [i, addresses] of FARM.entries())
    await until(names.register('farm', { port: 7, name: `a${i}`, addresses }))
  expect(await until(names.find('farm'))).toHaveLength(FARM.length)
})
afterEach(() => lab.end())

describe('naming/dns', () => {
  it('sockets find services by name, by the next server if one is silent, and over TCP if there are many', async () => {
    expect(await find('n2', 'web.lan')).toEqual(['10.77.1.2'])
    expect(await find('n2', 'web', 0)).toEqual(['10.77.1.2', 'fd77:1::2'])
    expect(await find('n2', 'farm.lan')).toHaveLength(96)
    expect(await find('n2', 'nobody.lan')).toEqual([])
    // By a server that asks another one.
    expect(await find('n3', 'farm.lan')).toHaveLength(96)
    expect(await find('n3', 'web.lan', 6)).toEqual(['fd77:1::2'])
    // The long answer came over UDP and TCP.
    const dns = {
      answered: 3,
      forwarded: 3,
      'forward-failed': 0,
      dropped: 0,
      'refused-full': 0,
      'no-buffers': 0,
    }
    expect(lab.lab.node('n2').counters()['dns']).toEqual(dns)
    expect(lab.lab.node('n2').metrics()).toContain('{part="dns",counter="forwarded"} 3')
    expect(await find('n4', 'web.lan')).toEqual([])
  })

  it('a service with the name of a host is hidden by it, and the log says so once', async () => {
    const names = lab.lab.node('n1').names!
    for (const port of [7, 8]) await until(names.register('n3', { port, addresses: ['10.8.0.1'] }))
    await until(names.find('n3'))
    expect(await find('n2', 'n3.lan')).not.toContain('10.8.0.1')
    const said = lab.lab
      .node('n1')
      .events.since()
      .filter(({ name }) => name === 'dns.hidden')
    expect(said.map(({ text }) => text)).toEqual([expect.stringMatching(/^n3\.lan is a host, which hides/)])
  })

  it('a client of RPC connects by name, or says that there is none', async () => {
    const client = await until(
      RpcClient.connect(lab.lab.node('n2'), { address: 'web.lan', port: 7, transport: 'tcp' }),
    )
    client.close()
    const nowhere = RpcClient.connect(lab.lab.node('n2'), { address: 'no.lan', port: 7, transport: 'tcp' })
    await expect(until(nowhere)).rejects.toThrow('there is no address for the name no.lan')
  })

  it('answers are kept for as long as they say, and no longer', async () => {
    expect(await find('n2', 'many.lan')).toEqual(['10.8.0.1'])
    await until(lab.lab.node('n1').names!.register('many', { port: 7, addresses: ['10.8.0.2'] }))
    await lab.world.run(100)
    expect(await find('n2', 'many.lan')).toEqual(['10.8.0.1'])
    await lab.world.run(5_000)
    expect(await find('n2', 'many.lan')).toEqual(['10.8.0.2'])
  })
})
