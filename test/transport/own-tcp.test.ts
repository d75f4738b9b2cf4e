/** A user's TCP in place of the built-in one: the example, the node's key, and what a node then refuses. */
import { once } from 'node:events'
import http from 'node:http'
import { resolve } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { describe, expect, it, onTestFinished } from 'vitest'
import { integrityModule } from '../../src/distributed/trust/integrity/integrity.ts'
import { FEATURES } from '../../src/entry/features.ts'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { defineTransport, type TransportDefinition } from '../../src/entry/transport.ts'
import { transportCompliance } from '../../src/lab/sim/testing/transport-compliance.ts'
import { loadModuleFile } from '../../src/node/modules/module-loader.ts'
import { copyTotals } from '../../src/node/plumbing/copy-totals.ts'
import { findStream } from '../../src/node/plumbing/plumbing.ts'
import { checkNodeFiles } from '../../src/node/process/dry-run.ts'
import { TcpNetwork } from '../../src/node/services/iperf/tcp-network.ts'
import type { TimelineEntry } from '../../src/node/watch/entries.ts'
import { NodeWatch } from '../../src/node/watch/node-watch.ts'
import type { CustomTransport } from '../../src/stack/inet/custom/define.ts'
import { filterModule } from '../../src/stack/inet/filter/module.ts'
import { defineConnectionModule } from '../../src/stack/module/connection.ts'
import { impairModule } from '../../src/stack/module/impair/impair.ts'
import { definePacketModule } from '../../src/stack/packet/define.ts'
import { createAgent, createServer, serve, TcpConnection } from '../../src/stack/socket/net/net.ts'
import { TcpListener } from '../../src/stack/socket/tcp/listener.ts'
import { seedsOf } from '../support/run-size.ts'
import { seededBytes } from '../support/seed.ts'

const FILE = resolve('docs/examples/modules/mini-tcp.ts')
const OWN = { modules: [FILE], replace: { tcp: 'mini-tcp' } }
const NEEDS = 'needs the built-in TCP, but the key "replace" puts mini-tcp in its place'
const miniTcp = (await loadModuleFile(FILE, '/', null)).modules[0] as CustomTransport

const configOf = (keys: object) =>
  checkNodeConfig({ version: 1, name: 'n', arena: { size: '8MiB' }, ...keys })

/** The test fails if a block leaks. */
function makeWorld(seed = 1): World {
  const world = new World({ seed })
  onTestFinished(async () => void (await world.end()))
  return world
}

function startEnd(world: World, host: number, impair: object, keys: object): Promise<Node> {
  const addresses = [`10.0.0.${host}/24`, `fd00::${host}/64`]
  const modules = [{ impair: { delay: '5ms', ...impair, direction: 'out' } }]
  const links = [{ name: 'w0', driver: 'wire', wire: 'w', addresses, modules }]
  return world.start(configOf({ name: `n${host}`, links, ...keys }))
}

/** Sends `data` to the service echo. @returns all that came back before the connection closed */
function echoOf({ runtime }: Node, address: string, data: Uint8Array): Promise<Buffer> {
  const socket = TcpConnection.connect(runtime, { address, port: 7 })
  const back = Buffer.alloc(data.length + 1)
  socket.onReadable = () => {
    while (socket.fill(back, socket.bytesRead, back.length - socket.bytesRead) > 0);
  }
  socket.onConnect = socket.onWritable = () => {
    while (socket.bytesWritten < data.length)
      if (socket.write(data.subarray(socket.bytesWritten)) <= 0) return
    socket.shutdown()
  }
  return new Promise((resolve, reject) => {
    socket.onClosed = (_reason, error) => error && reject(error)
    socket.onEnd = () => resolve(back.subarray(0, socket.bytesRead))
  })
}

describe('the minimal TCP', () => {
  for (const { name, run } of transportCompliance(miniTcp)) it(name, run)

  it.each(seedsOf(12))(
    'echoes with the built-in TCP over a bad link, as client and server (seed %i)',
    async seed => {
      const world = makeWorld(seed)
      const impair = { loss: '2%', corrupt: '2%', duplicate: '1%', reorder: '2%' }
      const services = { echo: true }
      const own = await startEnd(world, 1, impair, { ...OWN, services })
      const builtIn = await startEnd(world, 2, impair, { services })
      const data = seededBytes(300_000)
      const prefix = seed % 2 === 0 ? '10.0.0.' : 'fd00::'
      const echoes = await world.until(
        Promise.all([echoOf(own, `${prefix}2`, data), echoOf(builtIn, `${prefix}1`, data)]),
      )
      for (const echo of echoes) expect(echo.equals(data)).toBe(true)
      expect(own.counters()['tcp']!['malformed']).toBeGreaterThan(0)
      expect(copyTotals(own).movedBytes).toBe(4 * data.length)
      expect(own.failedModules()).toEqual([])
    },
  )

  it('refuses the built-in TCP at a closed port, and is refused by it', async () => {
    const world = makeWorld()
    const ends = [await startEnd(world, 1, {}, OWN), await startEnd(world, 2, {}, {})]
    for (const [i, end] of ends.entries())
      await expect(world.until(echoOf(end, `10.0.0.${2 - i}`, seededBytes(1)))).rejects.toMatchObject({
        code: 'ERR_CONN_REFUSED',
      })
  })

  it('carries node:http, through the modules that autopush names for tcp', async () => {
    const modules = [FILE, resolve('docs/examples/modules/compress.ts')]
    await using node = await Node.start(configOf({ ...OWN, modules, autopush: { tcp: ['compress'] } }))
    const page = Buffer.alloc(200_000, 'page')
    const server = http.createServer((_request, response) => response.end(page))
    await once(serve(server, createServer(node)).listen(80), 'listening')
    const [response] = await once(http.get({ host: '127.0.0.1', agent: createAgent(node) }), 'response')
    expect((await buffer(response)).equals(page)).toBe(true)
    expect(node.counters()['tcp']!['bytes-out']).toBeLessThan(page.length / 2)
  })
})

describe('a node that replaces TCP', () => {
  it.each([
    [{ tcp: { sack: false } }, 'tcp.sack'],
    [{ tcp: { congestion: 'cubic' } }, 'tcp.congestion'],
    [{ processors: 2 }, 'processors'],
    [{ guard: '1m' }, 'guard'],
  ])('refuses %j', (keys, place) => {
    expect(() => configOf({ ...OWN, ...keys })).toThrow(
      `${place}: the key "${Object.keys(keys)[0]}" ${NEEDS}`,
    )
  })

  it.each([
    [
      { modules: [FILE] },
      'taken by the built-in TCP; to take its place, give the node "replace: {tcp: mini-tcp}"',
    ],
    [{ ...OWN, replace: { tcp: 'mini' } }, 'replace.tcp: no protocol is named "mini"'],
    [{ ...OWN, replace: { udp: 'mini-tcp' } }, 'mini-tcp: only a definition from defineProtocol'],
    [
      { modules: [resolve('docs/examples/modules/selective-repeat.ts')], replace: { tcp: 'sr' } },
      'over: { ip: 6 }',
    ],
  ])('does not start with %j', async (keys, message) => {
    await expect(Node.start(configOf(keys))).rejects.toThrow(message)
  })

  it('says why it has no settings, congestion controls or samples', async () => {
    const node = await makeWorld().start(configOf(OWN))
    expect(node.status().replace).toEqual(OWN.replace)
    expect(() => findStream(node.runtime, 'tcp')).toThrow(NEEDS)
    const settings = { noDelay: false, maxSegment: 0, windowBytes: 0, congestion: 'cubic' }
    expect(() => new TcpNetwork(node.runtime).connect('127.0.0.1', 7, settings)).toThrow(NEEDS)
    const entries: TimelineEntry[] = []
    const watch = new NodeWatch(node, { nowUs: () => 0, sink: more => entries.push(...more) })
    watch.report()
    watch.report()
    watch.close()
    expect(entries.filter(({ type }) => type === 'finding')).toMatchObject([
      { isWarning: true, text: expect.stringContaining(NEEDS) },
    ])
  })

  it('refuses autopush for the name of the replacement, which no stream has as its driver', () => {
    expect(() => configOf({ ...OWN, autopush: { 'mini-tcp': ['null'] } })).toThrow('so write "tcp"')
  })

  it.each([
    [OWN, 'mini-tcp'],
    [{}, 'ip-tcp'],
  ])('refuses modules that would see nothing, or drop bytes, with %j', async (keys, below) => {
    const { runtime } = await makeWorld().start(configOf(keys))
    const packets = definePacketModule({ name: 'packets' })
    const bytes = defineConnectionModule({ name: 'bytes', open: () => null })
    for (const stream of [findStream(runtime, below), TcpListener.open(runtime, { port: 7 }).stream]) {
      for (const info of [packets, filterModule]) expect(() => stream.push(info)).toThrow('no IP packets')
      for (const info of [impairModule, integrityModule])
        expect(() => stream.push(info)).toThrow('is for links')
    }
    expect(() => findStream(runtime, below).push(bytes)).toThrow('no byte stream')
  })

  it('refuses a change that takes the file away', async () => {
    await checkNodeFiles(FEATURES, configOf(OWN), '/')
    await expect(checkNodeFiles(FEATURES, configOf({ replace: OWN.replace }), '/')).rejects.toThrow(
      'replace.tcp: no protocol',
    )
  })

  it('warns if its key names only a UDP, and does not claim to reload the idle TCP', async () => {
    const modules = [FILE, resolve('docs/examples/modules/plain-udp.ts')]
    const node = await makeWorld().start(configOf({ modules, replace: { udp: 'plain-udp' } }))
    expect(node.events.since().filter(({ name }) => name === 'module.unused')).toMatchObject([
      { level: 'warn', text: expect.stringContaining('uses the built-in TCP') },
    ])
    expect((await node.reloadModules(FILE))[0]).not.toHaveProperty('kind')
  })

  it('keeps the built-in TCP if its key is empty', async () => {
    const node = await makeWorld().start(configOf({ modules: [FILE], replace: {}, tcp: { sack: false } }))
    expect(node.counters()['tcp']).toHaveProperty('segments-in')
    expect(node.events.since().map(({ name }) => name)).toContain('module.unused')
  })
})

describe('a header with options', () => {
  const changed = (keys: object) => defineTransport({ ...miniTcp.definition, ...keys } as TransportDefinition)

  it.each([
    [() => Number.NaN, 'optionBytes must return a whole number'],
    [() => -20, 'optionBytes returns -20 for the header to send'],
  ])('fails the connection if its length is impossible', async (optionBytes, message) => {
    const world = makeWorld()
    const node = await world.start(configOf(OWN))
    changed({ optionBytes }).install(node.runtime)
    await expect(world.until(echoOf(node, '127.0.0.1', seededBytes(1)))).rejects.toThrow(message)
  })

  it('works under another number, and not over UDP', () => {
    transportCompliance(changed({ over: { ip: 253 } }))[0]!.run()
    expect(() => changed({ over: { udp: 1021 } })).toThrow('pseudoHeader')
  })
})
