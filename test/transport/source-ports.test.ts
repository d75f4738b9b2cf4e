/** A protocol over UDP that sends from other ports than the one that it claims, as BFD does. */

import { expect, it, onTestFinished } from 'vitest'
import { checkNodeConfig, type Node } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { defineProtocol, type ProtocolPath, type ProtocolPort } from '../../src/entry/transport.ts'

async function pair() {
  const world = new World({ seed: 1 })
  onTestFinished(async () => void (await world.end()))
  const start = (host: number): Promise<Node> => {
    const addresses = [`10.0.0.${host}/24`, `fd00::${host}/64`, `fe80::${host}/64`]
    const links = [{ name: 'eth0', driver: 'wire', wire: 'lan', ethernet: true, addresses }]
    return world.start(checkNodeConfig({ version: 1, name: `h${host}`, arena: { size: '8MiB' }, links }))
  }
  const [a, b] = [await start(1), await start(2)]
  await world.run(3_000)
  return { world, a, b }
}

function run(node: Node, begin: (port: ProtocolPort) => unknown = () => {}, udp = 3784) {
  const running = { port: null as unknown as ProtocolPort, got: [] as ProtocolPath[], errors: [] as string[] }
  defineProtocol({
    name: `udp${udp}`,
    over: { udp },
    start(port) {
      running.port = port
      begin(port)
      return {
        input: path => void running.got.push(path),
        pathError: (path, error) => void running.errors.push(`${path.local.port} ${error.code}`),
      }
    },
  }).install(node.runtime)
  return running
}

it.each(['10.0.0.2', 'fd00::2', 'fe80::2%eth0'])(
  'sends to %s from its port with its hop limit, and gets errors and answers there',
  async address => {
    const { world, a, b } = await pair()
    const { port, got, errors } = run(a)
    const path = port.pathTo(address, { sourcePort: 49_152, hopLimit: 255 })
    const send = (from: ProtocolPort, on: ProtocolPath) => from.send(on, Buffer.of(1)) && world.run(100)
    await send(port, path)
    expect(errors).toEqual(['49152 ERR_CONN_REFUSED'])
    const peer = run(b)
    await send(port, path)
    await send(peer.port, peer.got[0]!)
    await send(port, got[0]!)
    await send(port, port.pathTo(address))
    expect(got.map(({ local }) => local.port)).toEqual([49_152])
    expect(peer.got.map(({ remote, hopLimit }) => [remote.port, hopLimit])).toEqual([
      [49_152, 255],
      [49_152, 64],
      [3784, 64],
    ])
  },
)

it('0 is one dynamic port, which the next version keeps if it asks in start', async () => {
  const { a } = await pair()
  const bind = (port: ProtocolPort, sourcePort = 0) => port.pathTo('10.0.0.2', { sourcePort }).local.port
  const first = run(a).port
  const chosen = bind(first)
  expect(chosen).toBeGreaterThanOrEqual(49_152)
  expect([bind(first), bind(first, 900)]).toEqual([chosen, 900])
  expect(() => run(a, undefined, 900)).toThrow('900')
  const { port } = run(a, bind)
  expect(() => run(a, port => bind(port, 901) && JSON.parse('{'))).toThrow('failed')
  expect(bind(port)).toBe(chosen)
  for (const freed of [900, 901]) run(a, undefined, freed)
  expect(() => bind(port, 900)).toThrow('the source port 900 is in use')
  expect(() => bind(port, 65_536)).toThrow('from 0 to 65535')
  expect(() => bind(first)).toThrow('has stopped')
  for (let i = 1; i < 1_024; i++) bind(port, 10_000 + i)
  expect(() => bind(port, 10_000)).toThrow('1024 source ports')
})

it('is refused directly over IP', async () => {
  const start = (port: ProtocolPort) => port.pathTo('10.0.0.2', { sourcePort: 1 }) && { input() {} }
  const { a } = await pair()
  expect(() => defineProtocol({ name: 'raw', over: { ip: 253 }, start }).install(a.runtime)).toThrow(
    'over UDP',
  )
})
