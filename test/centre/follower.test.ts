// @module-tag heavy
/** Managed nodes under a real centre, in virtual time. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { afterAll, afterEach, describe, expect, it } from 'vitest'
import { RpcClient } from '../../src/distributed/rpc/client/client.ts'
import { RpcServer } from '../../src/distributed/rpc/server/server.ts'
import { publicKeyWord } from '../../src/distributed/trust/signatures/minisign.ts'
import { newSigningKey } from '../../src/distributed/trust/signatures/secret-key.ts'
import { centre as centreService } from '../../src/features/centre/service/declaration.ts'
import { makePackage } from '../../src/features/centre/service/package/release.ts'
import {
  CentreOutcome,
  centreV1Procedures,
  centreV1Service,
} from '../../src/features/centre/service/protocol/centre-types.ts'
import type { NodeFile } from '../../src/features/centre/service/protocol/messages.ts'
import { sendPackage } from '../../src/features/centre/service/upgrade/send-package.ts'
import type { RunningServices } from '../../src/node/running/running-services.ts'
import { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import { connectTrusted } from '../../src/stack/socket/trusted.ts'
import { freemsg } from '../../src/stack/streams/mblk/alloc.ts'
import { CentreSite, type SiteOptions } from '../support/centre.ts'
import { seededBytes } from '../support/seed.ts'

let site: CentreSite
const open = async (options?: SiteOptions) => {
  site = await CentreSite.open(options)
}
afterEach(() => site.end())

const folder = mkdtempSync(join(tmpdir(), 'putnext-follower-'))
afterAll(() => rmSync(folder, { recursive: true }))

/** A service that notes its starts and ends in the node's log. Its options make it fail. */
const SERVICE = join(folder, 'service.mjs')
writeFileSync(
  SERVICE,
  `export default {
    async start({ word, throws, hangs, problem, calls, errors }, { warn }) {
      if (throws) throw new Error('no start')
      if (hangs) await new Promise(() => {})
      warn('test.start', word)
      return { counters: { calls, errors }, health: () => problem, close: () => warn('test.close', word) }
    },
  }`,
)
const service = (word: string, more: object = {}) => ({ module: SERVICE, word, ...more })

const node = () => site.world.node('n1')
const logged = (pattern: RegExp) => site.log.filter(line => line.startsWith('n1 ') && pattern.test(line))
const serviceLog = () => logged(/ test\./).map(line => line.slice('n1 test.'.length))
function knownNode() {
  const { services } = site.world.node('c1') as unknown as { services: RunningServices }
  return services.find(centreService)!.running.term!.table.nodes.get('n1')!
}
const DROP_NEW = 'table inet t { chain out { type filter hook output priority 0; ct state new drop; } }'

/** Connects from the core router. @returns a function that says whether the connection still echoes */
function echoClient(port = 7, connect = TcpConnection.connect): () => Promise<boolean> {
  const connection = connect(site.world.node('core').runtime, { address: site.addressOf('n1'), port })
  let received = 0
  connection.onReadable = () => {
    for (let mp = connection.getmsg(); mp !== null; mp = connection.getmsg(), received++) freemsg(mp)
  }
  return async () => {
    const before = received
    await site.world.run(50)
    try {
      connection.write(Buffer.from('x'))
    } catch {
      return false
    }
    await site.world.run(50)
    return received > before
  }
}

describe('a change of values', () => {
  it('applies live, and the connections of other services stay', async () => {
    await open({ own: () => ({ services: { echo: true } }) })
    const { life } = node()
    const echoes = echoClient()
    expect(await echoes()).toBe(true)
    await site.set('n1', {
      ...{ 'hosts.far': ['10.9.0.1'], 'dns.servers': ['10.9.0.53'], forwarding: true, 'limits.ttl': 9 },
      ...{
        'tcp.synBacklog': 77,
        'services.discard': true,
        'links.eth0.modules': [{ impair: { delay: '1ms' } }],
      },
      'links.eth1': { driver: 'wire', wire: 'spare', addresses: ['10.8.0.2/24'] },
      filter: 'table inet t { chain in { type filter hook input priority 0; tcp dport 23 drop; } }',
    })
    expect(site.status('n1')).toMatchObject({ pending: [], refused: null, problems: [] })
    expect(node().status()).toMatchObject({
      ...{ hosts: { far: ['10.9.0.1'] }, dns: { servers: ['10.9.0.53'] } },
      links: [{ modules: ['impair'] }, { name: 'eth1' }],
      network: { forwarding: true, hopLimit: 9, tcp: { settings: { synBacklog: 77 } } },
    })
    expect((await node().network.filter!()).list().rules).toContain('dport 23')
    echoClient(9)
    expect(await echoes()).toBe(true)
    expect(node().counters()['services']).toMatchObject({ 'tcp-discard-accepted': 1 })

    await site.command('config.undo')
    await site.until(() => node().links.size === 1 && site.isSettled('n1'))
    expect(node().status()).toMatchObject({ links: [{ modules: [] }], network: { hopLimit: 64 } })
    expect(JSON.stringify(node().status().network)).not.toContain('"synBacklog":77')
    expect((await node().network.filter!()).list().rules).toBe('')
    expect([await echoes(), node().life]).toEqual([true, life])
  })

  it('keeps its values if the centre has lost its store', async () => {
    await open()
    await site.set('n1', { 'limits.ttl': 9 })
    for (const name of ['c1', 'store']) await site.world.kill(name)
    await site.start('store', { services: { store: { directory: '/another' } } })
    await site.start('c1')
    await site.until(() => site.status('n1')!.refused !== null)
    expect(site.status('n1')!.refused).toContain('no configuration at all')
    expect(node().status()).toMatchObject({ network: { hopLimit: 9 } })
    await site.set('n1', { 'limits.ttl': 8 })
    await site.until(() => site.status('n1')!.refused === null)
    expect(node().status()).toMatchObject({ network: { hopLimit: 8 } })
  })

  it('restarts only the services whose options differ', async () => {
    await open()
    await site.set('n1', { 'services.own': { a: service('a1'), b: service('b1') } })
    await site.set('n1', { 'services.own.a.word': 'a2' })
    await site.set('n1', { 'services.own.b': null })
    expect(serviceLog()).toEqual(['start: a1', 'start: b1', 'close: a1', 'start: a2', 'close: b1'])
  })

  it('stops and starts each built-in service, and restarts those that use it', async () => {
    await open({ own: () => ({ arena: { size: '16MiB' }, cluster: { name: 'c' } }) })
    const { life } = node()
    const streams = () => [...node().runtime.streams].filter(({ name }) => /listen|udp/.test(name)).length
    const before = streams()
    const services = {
      ...{ echo: true, discard: true, chargen: true, iperf: true, rpcbind: true, etcd: true, names: true },
      ...{ dns: true, member: true, store: { directory: '/s' }, witness: { directory: '/w' }, centre: true },
      election: { members: { n1: site.addressOf('n1') }, directory: '/e' },
    }
    for (const values of [
      { services },
      { services: null },
      { services },
      { 'services.store.directory': '/t' },
    ]) {
      await site.set('n1', values)
      await site.world.run(1_000)
      expect(site.status('n1')).toMatchObject({ pending: [], refused: null })
      if ('services' in values) expect(streams() === before).toBe(values.services === null)
    }
    expect(node().life).toBe(life)
    await site.set('n1', { services: null })
  })

  it('waits for a restart with the keys that need one, and the centre can ask for it', async () => {
    await open()
    await site.set('n1', { 'arena.size': '2MiB', 'hosts.far': ['10.9.0.1'] })
    expect([site.status('n1')!.pending, node().hosts['far']]).toEqual([['arena.size'], ['10.9.0.1']])
    await site.command('config.restart', { target: 'n1' })
    await site.until(() => site.isSettled('n1') && site.status('n1')!.pending.length === 0)
    expect([node().config.arena.size, logged(/node.started/).length]).toEqual([2 * 1024 * 1024, 2])
  })

  it('changes the rules of trust for open connections, and guards a new service', async () => {
    await open({ trust: true })
    await site.set('n1', { 'services.echo': true })
    expect(await echoClient(7)()).toBe(false)
    expect(await echoClient(7, connectTrusted)()).toBe(true)
    const udp = () => [...node().runtime.streams].filter(({ bottom }) => bottom.info.name === 'udp').length
    const closed = udp()
    await site.set('n1', { 'trust.allow.echo': ['anyone'] })
    expect(udp()).toBe(closed + 1)
    await site.set('n1', { 'trust.allow.echo': ['node:*'] })
    expect([udp(), await echoClient(7, connectTrusted)()]).toEqual([closed, false])
  })
})

it("a lab's new links, routes and hosts go below the centre's values, and outlast a restart", async () => {
  await open()
  await site.set('n1', { 'hosts.far': ['10.9.0.1'], 'arena.size': '2MiB' })
  const { links, routes } = node().config
  const file = {
    links: [...links, { name: 'eth1', driver: 'wire', wire: 'new' }],
    routes,
    hosts: { near: ['10.9.0.2'] },
  }
  await site.world.until(node().follower!.changeOwn(file, []))
  const state = () => [[...node().links.keys()], node().hosts]
  const expected = [['eth0', 'eth1'], { far: ['10.9.0.1'], near: ['10.9.0.2'] }]
  expect(state()).toEqual(expected)
  await site.command('config.restart', { target: 'n1' })
  await site.until(() => site.isSettled('n1') && site.status('n1')!.pending.length === 0)
  expect(state()).toEqual(expected)
})

it('goes on reporting and serving during a slow download, and then restarts with the package', async () => {
  const key = newSigningKey()
  const centre = { trusted: [publicKeyWord(key)] }
  await open({ centre, own: () => ({ centre }) })
  await site.set('n1', { 'links.eth0.modules': [{ impair: { rate: '40kbit' } }] })
  const files = { 'main.mjs': 'export default { start() {} }', ballast: seededBytes(200_000) }
  const signed = await makePackage({ kind: 'service', name: 'big', version: '1.0.0', files }, key)
  await sendPackage((name, request) => site.command(name, request), signed, {})
  await site.command('config.set', { target: 'n1', values: [['services.own.big', 'package:big']] })
  await site.world.run(33_000)
  expect([knownNode().isPresent, knownNode().report.serving, site.status('n1')!.packages]).toEqual([
    true,
    true,
    {},
  ])
  await site.until(() => site.status('n1')?.packages['big'] === '1.0.0' && site.isSettled('n1'))
  expect(logged(/centre.away|centre.refused/)).toEqual([])
})

describe('the key transport', () => {
  const overSr = { modules: [resolve('docs/examples/modules/selective-repeat.ts')], transport: 'sr' }

  it('is taken back if it cuts the node off', async () => {
    await open()
    await site.set('n1', overSr)
    expect(site.status('n1')!.pending).toEqual(['transport'])
    await site.world.losePower('n1').then(() => site.start('n1'))
    await site.until(() => logged(/centre.refused/).length > 0 && site.isSettled('n1'))
    expect(node().config.transport).toBeUndefined()
  })

  it('keeps its file among the modules, without which the node would not start again', async () => {
    await open()
    await site.set('n1', overSr)
    await site.set('n1', { modules: [] })
    expect(site.status('n1')!.refused).toContain('no reliable transport is named "sr"')
  })
})

describe('a bad change', () => {
  it('is refused with the reason of a dry run', async () => {
    await open()
    await site.set('n1', { 'hosts.far': ['10.9.0.1'], 'links.eth0.modules': ['impiar'] })
    expect(site.status('n1')!.refused).toContain('no module named "impiar"')
    await site.set('n1', { 'links.eth0.modules': [], 'services.own.a': '/no/file.mjs' })
    expect(site.status('n1')!.refused).toBe('services.own.a.module: there is no module file /no/file.mjs')
    expect([node().hosts['far'], logged(/node.changed/)]).toEqual([undefined, []])
  })

  it('is taken back whole if its last part fails', async () => {
    await open()
    await site.set('n1', { 'services.own.a': service('a1') })
    const { life, config } = node()
    await site.set('n1', {
      ...{ 'hosts.far': ['10.9.0.1'], 'limits.ttl': 9, 'links.eth0.modules': ['impair'] },
      routes: [...config.routes, { to: '10.7.0.0/16', link: 'eth0' }],
      'services.own': { a: service('a2'), b: service('b', { throws: true }) },
    })
    expect(site.status('n1')!.refused).toContain('the service b does not start')
    expect(serviceLog()).toEqual(['start: a1', 'close: a1', 'start: a2', 'close: a2', 'start: a1'])
    expect([node().life, node().config]).toEqual([life, config])
    expect(node().status()).toMatchObject({ links: [{ modules: [] }], network: { hopLimit: 64 } })
    expect(JSON.stringify(node().status().network)).not.toContain('10.7.0.0')
  })

  it('is taken back by a restart if a service does not finish its start', async () => {
    await open()
    await site.set('n1', { 'services.own.a': service('a', { hangs: true }) })
    expect(site.status('n1')!.refused).toBe('a service did not start or stop within 30 s')
    expect(node().config.services.own).toBeNull()
  })

  it.each<[string, NodeFile]>([
    ['a filter that lets the open connection through', { filter: DROP_NEW }],
    ['a route', { routes: [] }],
    ['an address', { 'links.eth0.addresses': ['10.0.1.3/24'] }],
  ])('is taken back if it cuts the node off: %s', async (_, values) => {
    await open()
    const { life, config } = node()
    await site.set('n1', values)
    await site.world.run(60_000)
    expect(logged(/centre.refused/)).toEqual([
      expect.stringContaining('did not reach the centre within 30 s'),
    ])
    expect([node().life, node().config, site.isSettled('n1')]).toEqual([life, config, true])
  })

  it.each(['config restart', 'a power loss'])(
    'is taken back if it cuts the node off only after %s',
    async cause => {
      await open()
      await site.set('n1', { filter: { rules: DROP_NEW, connections: 64 } })
      expect(site.status('n1')!.pending).toEqual(['filter'])
      if (cause === 'config restart') await site.command('config.restart', { target: 'n1' })
      else await site.world.losePower('n1').then(() => site.start('n1'))
      await site.until(() => logged(/centre.refused/).length > 0 && site.isSettled('n1'))
      expect(site.status('n1')!.refused).toContain('did not reach the centre')
      expect(node().config.filter).toBeUndefined()
    },
  )

  it('is tried again if it was the centre that was away', async () => {
    await open()
    const stop = node().events.listen(({ name }) => {
      site.world.machine('c1').isPaused = name === 'centre.applied'
      if (name === 'centre.applied') stop()
    })
    await site.command('config.set', { target: 'n1', values: [['hosts.far', ['10.9.0.1']]] })
    await site.world.run(100_000)
    expect(logged(/centre.refused/)).toHaveLength(1)
    expect(node().hosts['far']).toBeUndefined()
    site.world.machine('c1').isPaused = false
    await site.until(() => node().hosts['far'] !== undefined && site.isSettled('n1'))
  })

  it.each(['before', 'after'])('is tried again if the node restarts %s it goes back in vain', async when => {
    await open()
    const stop = node().events.listen(({ name }) => {
      site.world.machine('c1').isPaused = name === 'centre.applied'
      if (name === 'centre.applied') stop()
    })
    await site.command('config.set', { target: 'n1', values: [['hosts.far', ['10.9.0.1']]] })
    await site.until(() => logged(when === 'before' ? /centre.applied: hosts/ : /centre.refused/).length > 0)
    await site.world.losePower('n1').then(() => site.start('n1'))
    await site.world.run(150_000)
    expect([logged(/centre.refused/).length, node().hosts['far']]).toEqual([1, undefined])
    site.world.machine('c1').isPaused = false
    await site.until(() => node().hosts['far'] !== undefined && site.isSettled('n1'))
  })
})

describe('a start', () => {
  it('catches up before the services start', async () => {
    await open()
    await site.set('n1', { 'services.own.a': service('old') })
    await site.world.stop('n1')
    const values = [
      ['services.own.a.word', 'new'],
      ['arena.size', '2MiB'],
    ]
    await site.command('config.set', { target: 'n1', values })
    await site.start('n1')
    await site.until(() => site.isSettled('n1'), 1_000)
    expect([serviceLog(), site.status('n1')!.pending]).toEqual([
      ['start: old', 'close: old', 'start: new'],
      [],
    ])
  })

  it('uses the last image while the centre is away, after a bounded wait', async () => {
    await open()
    await site.set('n1', { 'services.own.a': service('a') })
    await site.world.stop('c1')
    await site.world.losePower('n1')
    await site.start('n1')
    await site.world.run(9_000)
    expect(site.status('n1')).toMatchObject({ serving: false })
    expect(logged(/centre.*waiting/).at(-1)).toContain('the services wait up to 10 s')
    await site.world.run(40_000)
    expect(logged(/centre.*waiting/).at(-1)).toContain('the centre has not answered')
    expect(site.status('n1')).toMatchObject({
      serving: true,
      unreachable: expect.stringMatching(/^no centre answers: \S+ port \d+: [a-z]/),
    })
    expect([serviceLog(), logged(/centre.away/).length]).toEqual([['start: a', 'start: a'], 2])
    await site.start('c1')
    await site.until(() => site.isSettled('n1'), 30_000)
  })

  it('reports its crashes for an hour, apart from its health', async () => {
    await open()
    for (let left = 3; left > 0; left--) {
      await site.world.crash('n1')
      await site.until(() => site.isSettled('n1'))
    }
    const { crashes } = site.status('n1')!
    expect([crashes?.count, knownNode().report.health.problems]).toEqual([3, []])
    expect(await site.command('centre.status')).toMatchObject({
      troubles: [{ trouble: 'crashed', nodes: ['n1'], reason: `3 times, last: ${crashes!.reason}` }],
    })
    const { runtime } = node()
    const laterMs = runtime.wallMs() + 3_600_000
    Object.assign(runtime, { wallMs: () => laterMs })
    await site.world.run(25_000)
    expect(await site.command('centre.status')).toMatchObject({ troubles: [] })
  })

  it('does not wait if the centre may depend on the node', async () => {
    await open({ own: () => ({ services: { store: { directory: '/s' } } }) })
    await site.world.stop('c1')
    await site.world.stop('n1')
    await site.start('n1')
    expect(site.status('n1')).toMatchObject({ serving: true })
  })

  it('goes on following if the services of the own file fail, so that the centre can repair them', async () => {
    let throws = false
    await open({ own: () => ({ services: { own: { a: service('a', { throws }) } } }) })
    throws = true
    await site.world.stop('n1')
    await site.start('n1')
    await site.until(() => site.status('n1')!.problems.length > 0)
    expect(site.status('n1')).toMatchObject({
      serving: false,
      problems: [expect.stringContaining('no start')],
    })
    await site.set('n1', { 'services.own.a.throws': false })
    expect(site.status('n1')).toMatchObject({ serving: true, problems: [] })
  })
})

it("reports the services' health and error rate to the centre", async () => {
  await open()
  await site.set('n1', { 'services.own.a': service('a', { calls: 10, errors: 3, problem: 'no database' }) })
  await site.set('n1', { 'services.own.b': service('b', { calls: 5 }), 'services.own.a.calls': 20 })
  const server = new RpcServer(node(), { onError() {} }).add(
    centreV1Service({
      follow: () => ({ outcome: CentreOutcome.QUEUED }),
      fetch: () => Promise.reject(new Error('bad')),
    }),
  )
  await server.listen({ port: 99, transports: ['tcp'] })
  const place = { address: site.addressOf('n1'), port: 99, transport: 'tcp', lazy: true } as const
  const client = await RpcClient.connect(site.world.node('core'), place)
  await site.world.until(client.call(centreV1Procedures.follow, ''))
  await expect(
    site.world.until(client.call(centreV1Procedures.fetch, { digest: '', offset: 0, bytes: 0 })),
  ).rejects.toThrow()
  await site.world.run(10_000)
  const program = { name: `RPC program ${centreV1Procedures.follow.program}`, calls: 2 }
  expect(knownNode().report.health.services).toContainEqual(program)
  await site.world.until(Promise.all([client.close(), server.close()]))
  await site.world.run(10_000)
  expect(knownNode().report.health).toEqual({
    problems: ['the service a is unhealthy: no database'],
    calls: 10 + 20 + 5 + 2,
    errors: 3 + 3 + 1,
    services: [
      { name: 'a', calls: 20 },
      { name: 'b', calls: 5 },
    ],
  })
})
