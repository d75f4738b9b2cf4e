/** Each example that edits packets carries TCP over a link that flips bits, and no wrong byte may arrive. */
import { once } from 'node:events'
import { mkdirSync, mkdtempDisposableSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { findStream } from '../../src/node/plumbing/plumbing.ts'
import { createSocket } from '../../src/stack/socket/dgram/dgram.ts'
import { connect } from '../../src/stack/socket/net/net.ts'
import { seededBytes } from '../support/seed.ts'

const folder = mkdtempDisposableSync(join(tmpdir(), 'putnext-damage-'))
afterAll(() => folder.remove())
mkdirSync(join(folder.path, 'node_modules'))
symlinkSync(resolve('.'), join(folder.path, 'node_modules/putnext'))

const BLOCKS = readFileSync('docs/reference/packet.md', 'utf8').split(/```(?:js)?\n/)
const block = (text: string): string => BLOCKS.find((each, i) => i % 2 === 1 && each.includes(text))!
const example = (path: string): string => resolve('docs/examples', path)

function written(name: string, source: string): string {
  const file = join(folder.path, `${name}.mjs`)
  writeFileSync(file, source)
  return file
}

/** Makes a module of a snippet that turns the first node's IPv4 into IPv6, and back. */
const translator = (name: string, snippet: string): string =>
  written(
    name,
    `import { definePacketModule, fragmentPacket, popHeaders, pushIp, translateIp } from 'putnext/packet'
    function convert(packet, source, destination) { ${snippet} }
    export default definePacketModule({ name: '${name}', split: true, overhead: () => 28,
      down: p => p.family === 4 && p.protocol === 6 && convert(p, 'fd00::1', 'fd00::2'),
      up: p => p.family === 6 && p.protocol === 6 && convert(p, '10.0.0.2', '10.0.0.1') })`,
  )

interface Trial {
  readonly file: string
  readonly name: string
  /** The module's options on the client, and on the server if it runs there too. */
  readonly options?: readonly object[]
  readonly port?: number
}

const TRIALS: Trial[] = [
  {
    name: 'nat',
    file: example('modules/nat.ts'),
    options: [{ inside: '10.0.0.1', outside: '10.0.0.9', mss: 1200 }],
  },
  {
    name: 'tunnel',
    file: example('modules/tunnel.ts'),
    options: [
      { local: 'fd00::1', remote: 'fd00::2' },
      { local: 'fd00::2', remote: 'fd00::1' },
    ],
  },
  {
    name: 'cipher',
    file: example('modules/cipher.mjs'),
    options: [{ secret: 'only a test' }, { secret: 'only a test' }],
  },
  { name: 'hop', file: example('modules/templates/packet.ts') },
  { name: 'shout', file: example('labs/nginx/shout.ts') },
  {
    name: 'redirect',
    file: written('redirect', block("name: 'redirect'")),
    options: [{}, { port: 7 }],
    port: 80,
  },
  {
    name: 'clat',
    file: written('clat', block("name: 'clat'")),
    options: [{ near: '10.0.0.1,fd00::1', far: '10.0.0.2,fd00::2' }],
  },
  { name: 'nat64', file: translator('nat64', block('packet.computeChecksum()')) },
  { name: 'siit', file: translator('siit', block('mayFragment')) },
]

describe.each(['first', 'last'])('with the impairment %s among the modules', place => {
  it.each(TRIALS)('$name delivers no wrong byte', async ({ name, file, options = [{}], port = 7 }) => {
    const world = new World({ seed: 1 })
    onTestFinished(async () => void (await world.end()))
    const start = (host: number, keys: object) => {
      const impair = { impair: { delay: '1ms', corrupt: '2%', direction: 'out' } }
      const own = options[host - 1] === undefined ? [] : [{ [name]: options[host - 1] }]
      const modules = place === 'first' ? [impair, ...own] : [...own, impair]
      const addresses = [`10.0.0.${host}/24`, `fd00::${host}/64`]
      const links = [{ name: 'w0', driver: 'wire', wire: 'w', addresses, modules }]
      return world.start(checkNodeConfig({ version: 1, name: `n${host}`, modules: [file], links, ...keys }))
    }
    const client = await start(1, {})
    const server = await start(2, { services: { echo: true } })
    const data = Buffer.from(seededBytes(200_000))
    for (let at = 0; at < data.length; at += 100) data.write('hello', at)
    const socket = connect(client, { host: '10.0.0.2', port }).end(data)
    const echo = await world.until(buffer(socket))
    const isShouted = (at: number): boolean => name === 'shout' && at % 100 < 5 && echo[at] === data[at]! - 32
    expect([echo.length, data.filter((byte, at) => byte !== echo[at] && !isShouted(at)).length]).toEqual([
      data.length,
      0,
    ])
    expect([client, server].flatMap(node => node.failedModules())).toEqual([])
    const counters = [client, server]
      .flatMap(node => findStream(node.runtime, 'w0').instances())
      .map(({ queue }) => queue.info.counters?.(queue.state))
    expect(JSON.stringify(counters)).toMatch(/corrupted":[1-9]/)
  })
})

it.each([
  ['udp4', '10.9.9.9', 'udp6', 'fd00::2', '10.0.0.2'],
  ['udp6', 'fd09::9', 'udp4', '10.0.0.2', 'fd00::2'],
  // The old destination is on the link, and the new one is behind the gateway.
  ['udp4', '10.0.0.7', 'udp6', 'fd07::7', 'fd00::2'],
] as const)(
  'the first %s datagram to %s waits for a neighbour, and arrives as %s',
  async (from, to, as, translatedTo, via) => {
    const world = new World({ seed: 1 })
    onTestFinished(async () => void (await world.end()))
    const start = (host: number, more: object[], modules: object[], keys: object) => {
      const addresses = [`10.0.0.${host}/24`, `fd00::${host}/64`]
      const links = [{ name: 'e0', driver: 'wire', wire: 'w', ethernet: true, addresses, modules }, ...more]
      return world.start(checkNodeConfig({ version: 1, name: `n${host}`, links, ...keys }))
    }
    const file = written(
      `to-${as}-${to.replaceAll(':', '')}`,
      `import { definePacketModule, packetAddress, translateIp } from 'putnext/packet'
      const near = packetAddress('10.0.0.1', 'fd00::1')
      export default definePacketModule({ name: 'flip', down: p => p.protocol === 17 && translateIp(p, near, '${translatedTo}') })`,
    )
    const sender = await start(1, [], [{ flip: {} }], { modules: [file], routes: [{ to: 'default', via }] })
    const receiver = await start(
      2,
      [{ name: 'w1', driver: 'wire', wire: 'far', addresses: ['fd07::7/64'] }],
      [],
      {},
    )
    const [out, into] = [createSocket(sender, from), createSocket(receiver, as).bind(9)]
    const arrived = once(into, 'message')
    await world.run(3_000)
    out.send('first', 9, to)
    expect(String((await world.until(arrived))[0])).toBe('first')
    for (const socket of [out, into]) socket.close()
  },
)

/** The keys of a host's link with an example driver, and its number of lower links. */
const DRIVERS: [string, (far: string) => object, number][] = [
  ['vxlan', remote => ({ driver: { [example('modules/vxlan.ts')]: { vni: 1, remote } } }), 1],
  ['gre', remote => ({ driver: { [example('modules/gre.ts')]: { key: 1, remote } }, ethernet: false }), 1],
  ['vlan', () => ({ driver: { [example('modules/vlan.ts')]: { id: 10 } }, lower: ['w0'] }), 1],
  ['bond', () => ({ driver: { [example('modules/bond.ts')]: {} }, lower: ['w0', 'w1'] }), 2],
]

describe.each(['above', 'below'])('with the impairment %s the driver', place => {
  it.each(DRIVERS)('%s delivers no wrong byte', async (_, keysFor, wires) => {
    const world = new World({ seed: 1 })
    onTestFinished(async () => void (await world.end()))
    const modulesAt = (where: string) =>
      where === place ? [{ impair: { delay: '1ms', corrupt: '2%', direction: 'out' } }] : []
    const start = (host: number) => {
      const keys = keysFor(`10.1.0.${3 - host}`)
      const lower = ['w0', 'w1'].slice(0, wires).map(name => ({
        ...{ name, driver: 'wire', wire: name, ethernet: true, modules: modulesAt('below') },
        ...('lower' in keys ? {} : { addresses: [`10.1.0.${host}/24`] }),
      }))
      const upper = { name: 'up', ethernet: true, addresses: [`10.0.0.${host}/24`], ...keys }
      const links = [...lower, { ...upper, modules: modulesAt('above') }]
      return world.start(checkNodeConfig({ version: 1, name: `n${host}`, links, services: { echo: true } }))
    }
    const [client, server] = [await start(1), await start(2)]
    await world.run(3_000)
    const data = Buffer.from(seededBytes(400_000))
    const echo = await world.until(buffer(connect(client, { host: '10.0.0.2', port: 7 }).end(data)))
    expect(echo.equals(data)).toBe(true)
    expect(JSON.stringify([client.plumbing(), server.plumbing()])).toMatch(/corrupted":[1-9]/)
  })
})
