/** Every service either refuses a host that its settings do not name, or declares why it need not. */

import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { get } from 'node:http'
import { connect as connectHttp2 } from 'node:http2'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { RpcClient, type RpcTransport } from '../../src/distributed/rpc/index.ts'
import { xdrVoid } from '../../src/distributed/rpc/xdr/codec.ts'
import { StoreClient } from '../../src/distributed/store/client/client.ts'
import { lazyStore, logUnreachableStore } from '../../src/distributed/store/client/lazy-store.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { changePeople } from '../../src/distributed/store/client/users.ts'
import { AuthChangeKind as Kind, StoreV1Client } from '../../src/distributed/store/protocol/store-types.ts'
import { FEATURES } from '../../src/entry/features.ts'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { JobsV1Client } from '../../src/features/cluster/service/jobs/jobs-types.ts'
import { MountV3Client } from '../../src/features/nfs/service/protocol/mount3-types.ts'
import { declaredServices, serviceEndpoints } from '../../src/node/config/services.ts'
import { Wires } from '../../src/node/links/wires.ts'
import { isGuarded } from '../../src/node/services/declaration.ts'
import { connect } from '../../src/stack/socket/net/net.ts'
import { HANG_MS } from '../support/until.ts'

const STORE = { store: { directory: 'store' } }
const CLUSTER = { ...STORE, member: { cluster: 'c' } }

/** The least settings of each guarded service. */
const GUARDED: Record<string, object> = {
  store: STORE,
  etcd: { ...STORE, etcd: true },
  witness: { witness: { directory: 'witness' } },
  centre: { ...STORE, centre: true },
  jobs: { ...CLUSTER, jobs: { directory: 'jobs' } },
  mapreduce: { ...CLUSTER, mapreduce: { directory: 'tasks', tasks: 1 } },
  nfs: { nfs: { exports: { data: { directory: '.' } } } },
  election: { election: { members: { server: '10.0.0.1' } } },
  stateMachines: { stateMachines: { counter: { module: './counter.mjs', directory: 'counter' } } },
  console: { console: true },
}

const HARMLESS = 'balancer chargen discard dns echo iperf member metrics names'.split(' ')
const OPEN_FOR_A_REASON = 'app authority boot files own programs rpcbind view'.split(' ')

const MACHINE = new URL('../../src/distributed/state-machine/index.ts', import.meta.url)
const NOTHING = {
  ...{ name: 'NULL', program: 0x2000_0000, version: 1, procedure: 0 },
  ...{ isIdempotent: true, argument: xdrVoid, result: xdrVoid },
}

let directory: string
let nodes: Node[]

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'putnext-closed-'))
  nodes = []
  const machine = "{ name: 'counter', initial: () => ({}), commands: { add: () => 1 } }"
  writeFileSync(
    join(directory, 'counter.mjs'),
    `import { defineStateMachine } from '${MACHINE}'\nexport default defineStateMachine(${machine})`,
  )
})

afterEach(async () => {
  for (const node of nodes) await node.close()
  rmSync(directory, { recursive: true })
})

async function startPair(keys: object): Promise<[server: Node, stranger: Node]> {
  const wires = new Wires()
  for (const [name, n, more] of [['server', 1, keys] as const, ['stranger', 2, {}] as const]) {
    const links = [{ name: 'w', driver: 'wire', wire: 'w', addresses: [`10.0.0.${n}/24`, `fd00::${n}/64`] }]
    const config = checkNodeConfig({
      version: 1,
      name,
      control: false,
      arena: { size: '16MiB' },
      links,
      ...more,
    })
    nodes.push(await Node.start(config, { wires, directory }))
  }
  return nodes as [Node, Node]
}

/** @returns the error's text. An admitted call fails too, because no server has the program. */
async function callRpc(from: Node, address: string, port: number, transport: RpcTransport): Promise<string> {
  const client = await RpcClient.connect(from, { address, port, transport })
  const error = await client.call(NOTHING, undefined).catch(error => error)
  await client.close()
  return `${error.code} ${error.message}; ${error.hint}`
}

/** Calls a service in its own protocol. @returns the answer as text */
async function call(service: string, from: Node, host: string, port: number): Promise<string> {
  if (service === 'console') return text(connect(from, { host, port }))
  if (service === 'etcd') {
    const request = get({ path: '/version', createConnection: () => connect(from, { host, port }) })
    return JSON.parse(await text((await once(request, 'response'))[0])).message
  }
  if (service !== 'jobs') return callRpc(from, host, port, 'tcp')
  const client = await RpcClient.connect(from, { address: host, port, transport: 'tcp' })
  const answer = await new JobsV1Client(client).cluster().finally(() => client.close())
  return answer.isDone ? 'done' : JSON.stringify(answer)
}

it('each service is in one of the three lists', () => {
  const namesOf = (kind: string): string[] =>
    declaredServices(FEATURES)
      .filter(
        ([, info]) => kind === (isGuarded(info) ? 'guarded' : (info.openBecause && 'open') || info.grants),
      )
      .map(([name]) => name)
      .sort()
  expect(namesOf('guarded')).toEqual(Object.keys(GUARDED).sort())
  expect(namesOf('answers')).toEqual(HARMLESS)
  expect(namesOf('open')).toEqual(OPEN_FOR_A_REASON)
})

it.each(Object.keys(GUARDED))('%s refuses another host, and names the line to add', async service => {
  const [server, stranger] = await startPair({ services: GUARDED[service] })
  const places = serviceEndpoints(FEATURES, server.config.services).filter(
    ({ owner }) => owner.name === service,
  )
  expect(places).not.toEqual([])
  for (const { protocol, port, owner } of places)
    for (const [address, own] of [
      ['10.0.0.1', '10.0.0.2'],
      ['fd00::1', 'fd00::2'],
    ] as const) {
      if (protocol === 'tcp') expect(await call(service, stranger, address, port)).toContain(`from: [${own}]`)
      if (protocol === 'udp' || owner.info.usesUdpToo)
        expect(await callRpc(stranger, address, port, 'udp')).toMatch(/^ERR_ACCESS .*"from"/)
    }
})

it('etcd refuses a call of gRPC with its status', async () => {
  const [, stranger] = await startPair({ services: GUARDED['etcd'] })
  const createConnection = () => connect(stranger, { host: '10.0.0.1', port: 2379 })
  const session = connectHttp2('http://server', { createConnection })
  const headers = { ':method': 'POST', ':path': '/etcdserverpb.KV/Range', 'content-type': 'application/grpc' }
  const [answer] = await once(session.request(headers).end(Buffer.alloc(5)), 'response')
  session.destroy()
  expect(answer['grpc-status']).toBe('7')
  expect(decodeURIComponent(answer['grpc-message'])).toContain('"from: [10.0.0.2]" to services.store')
})

describe('a store', () => {
  const ADMITTED = /^ERR_NOT_FOUND/
  const withFrom = (from: unknown) => ({ services: { store: { directory: 'store', from } } })

  it.each([
    ['its list', withFrom(['10.0.0.0/30'])],
    ['a mapped address in its list', withFrom(['::ffff:10.0.0.2'])],
    ['anyone', withFrom('anyone')],
    ["the node's list", { from: ['10.0.0.2'], services: STORE }],
    ["the node's list within its own", { from: ['10.0.0.2'], ...withFrom(['default', '127.0.0.1']) }],
    ['the members of the key cluster', { cluster: { store: ['10.0.0.1', '10.0.0.2'] }, services: STORE }],
  ])('admits by %s', async (_, keys) => {
    const [, stranger] = await startPair(keys)
    for (const transport of ['tcp', 'udp'] as const)
      expect(await callRpc(stranger, '10.0.0.1', 7379, transport)).toMatch(ADMITTED)
  })

  it('gives its client the remedy', async () => {
    const [, stranger] = await startPair({ services: STORE })
    for (const others of [[], ['fd00::1']])
      await expect(connectStore(stranger, { address: '10.0.0.1', others })).rejects.toMatchObject({
        code: 'ERR_ACCESS',
        hint: expect.stringMatching(/add "from: \[(10.0.0.2|fd00::2)\]" to services.store/),
      })
  })

  it('gives the remedy to the log of a node whose services call it', async () => {
    const [, stranger] = await startPair({ services: STORE })
    const failure = Promise.withResolvers<unknown>()
    const client = lazyStore(stranger, { address: '10.0.0.1' }, failure.resolve)
    logUnreachableStore(stranger.runtime, 'names.no-store')(await failure.promise)
    await client.close()
    expect(stranger.events.since().at(-1)!.text).toContain('add "from: [10.0.0.2]" to services.store')
  })

  it("admits its own node, prefers its list to the node's, and logs a caller once", async () => {
    const [server, stranger] = await startPair({ from: 'anyone', ...withFrom(['10.0.0.3']) })
    for (const transport of ['tcp', 'udp'] as const) {
      for (const own of ['127.0.0.1', '::1', '10.0.0.1', 'fd00::1'])
        expect(await callRpc(server, own, 7379, transport)).toMatch(ADMITTED)
      expect(await callRpc(stranger, '10.0.0.1', 7379, transport)).toMatch(/^ERR_ACCESS/)
    }
    const logged = server.events.since().filter(({ name }) => name === 'caller.refused')
    expect(logged.map(({ text }) => text)).toEqual([
      'the store does not admit the host 10.0.0.2; on the server, add 10.0.0.2 to "from" of services.store, and restart the node',
    ])
  })
})

describe("a balancer on the service's node", () => {
  const FRONT = { address: '10.0.0.100', port: 7_000 }
  const balancerFor = (protocol: string, port: number) => ({
    balancer: { ...FRONT, protocol, backends: [`10.0.0.1:${port}`], checkMs: 100 },
  })
  const PATIENT = { timeout: HANG_MS }

  it.each([
    ['store', 'rpc', 7379],
    ['jobs', 'rpc', 7_001],
    ['etcd', 'http', 2379],
  ])('does not take another host past the gate of %s', async (service, protocol, port) => {
    const [server, stranger] = await startPair({
      services: {
        ...GUARDED[service],
        ...(service === 'jobs' && { jobs: { directory: 'jobs', port } }),
        ...balancerFor(protocol, port),
      },
    })
    const callFrom = (node: Node) => call(service, node, FRONT.address, FRONT.port)
    await vi.waitFor(() => callFrom(server), PATIENT)
    expect((await callFrom(server)) ?? '').not.toContain('from: [')
    expect(await callFrom(stranger)).toContain('from: [10.0.0.2]')
  })

  it('does not take an admitted host past authentication', async () => {
    const [server, stranger] = await startPair({
      from: 'anyone',
      services: { ...STORE, ...balancerFor('rpc', 7379) },
    })
    const own = await RpcClient.connect(server, { address: '10.0.0.1', port: 7379, transport: 'tcp' })
    const other = await vi.waitFor(() => RpcClient.connect(stranger, { ...FRONT, transport: 'tcp' }), PATIENT)
    const [api, store] = [new StoreV1Client(own), new StoreClient(new StoreV1Client(other))]
    await store.put('salary', '100')
    await changePeople(api, { kind: Kind.ADD_USER, user: { name: 'root', password: null, roles: ['root'] } })
    await changePeople(api, { kind: Kind.ENFORCE, isEnforced: true })
    await expect(store.get('salary')).rejects.toMatchObject({ reason: 'login-needed' })
    await Promise.all([own.close(), other.close()])
  })
})

describe("a balancer on another member's node", () => {
  const FRONT = { address: '10.0.0.100', port: 7_000 }

  /** @returns the server, the balancer, a host that is admitted, and one that is not */
  async function startFour(
    services: object,
    protocol: string,
    port: number,
    from: string[],
  ): Promise<Node[]> {
    const wires = new Wires()
    const link = (wire: string, address: string) => ({
      name: wire,
      driver: 'wire',
      wire,
      addresses: [address],
    })
    const balancer = { ...FRONT, protocol, backends: [`10.0.1.1:${port}`], checkMs: 100 }
    const client = (n: number) => ({
      links: [link(`w${n}`, `10.0.${n}.1/24`)],
      routes: [{ to: '10.0.0.0/24', via: `10.0.${n}.2` }],
    })
    const all = [
      { from, services, links: [link('w1', '10.0.1.1/24')] },
      { services: { balancer }, links: [1, 2, 3].map(n => link(`w${n}`, `10.0.${n}.2/24`)) },
      client(2),
      client(3),
    ]
    for (const [n, keys] of all.entries()) {
      const config = checkNodeConfig({
        version: 1,
        name: `n${n}`,
        control: false,
        arena: { size: '16MiB' },
        ...keys,
      })
      nodes.push(await Node.start(config, { wires, directory }))
    }
    return nodes
  }
  const FROM = ['10.0.1.2', '10.0.2.1']

  it.each([
    ['store', 'rpc', 7379],
    ['etcd', 'http', 2379],
  ])('does not take a host past the gate of %s', async (service, protocol, port) => {
    const [, , admitted, stranger] = await startFour(GUARDED[service]!, protocol, port, FROM)
    const callFrom = (node: Node) => call(service, node, FRONT.address, FRONT.port)
    await vi.waitFor(() => callFrom(admitted!), { timeout: HANG_MS })
    expect(await callFrom(stranger!)).toContain('10.0.3.1]')
    expect((await callFrom(admitted!)) ?? '').not.toContain('from')
  })

  it('does not take a call of gRPC past the gate', async () => {
    const [, , admitted, stranger] = await startFour(GUARDED['etcd']!, 'http', 2379, FROM)
    const statusFor = async (node: Node): Promise<unknown> => {
      const createConnection = () => connect(node, { host: FRONT.address, port: FRONT.port })
      const session = connectHttp2('http://server', { createConnection }).on('error', () => {})
      const headers = { ':method': 'POST', ':path': '/no.Such/Call', 'content-type': 'application/grpc' }
      const [answer] = await once(session.request(headers).end(Buffer.alloc(5)), 'response')
      session.destroy()
      return answer['grpc-status']
    }
    expect(await vi.waitFor(() => statusFor(admitted!), { timeout: HANG_MS })).toBe('12')
    expect(await statusFor(stranger!)).toBe('7')
  })

  it("does not take a host past an export's hosts", async () => {
    const exports = { data: { directory: '.', hosts: ['10.0.1.2', '10.0.2.1'], insecure: true } }
    const [, , admitted, stranger] = await startFour({ nfs: { exports } }, 'rpc', 2049, ['10.0.0.0/16'])
    const mount = async (node: Node): Promise<number> => {
      const rpc = await RpcClient.connect(node, { ...FRONT, transport: 'tcp' })
      return (await new MountV3Client(rpc).mnt('/data').finally(() => rpc.close())).fhsStatus
    }
    expect(await vi.waitFor(() => mount(admitted!), { timeout: HANG_MS })).toBe(0)
    expect(await mount(stranger!)).toBe(13)
  })
})
