/** `trust` in a node's configuration applies to all its services; in virtual time. */

import { describe, expect, it } from 'vitest'
import { add as described } from '../../docs/examples/programs/counter.mjs'
import { GrpcClient } from '../../src/distributed/grpc/client.ts'
import { nullProcedure } from '../../src/distributed/rpc/client/call.ts'
import { RpcClient } from '../../src/distributed/rpc/client/client.ts'
import type { RpcProcedure } from '../../src/distributed/rpc/stub-types.ts'
import { StoreClient } from '../../src/distributed/store/client/client.ts'
import { foundGroup } from '../../src/distributed/store/client/group.ts'
import { WITNESS_PORT } from '../../src/distributed/store/device/port.ts'
import { connectStore } from '../../src/distributed/store/index.ts'
import {
  MemberAction,
  StoreV1Client,
  storeV1Procedures,
} from '../../src/distributed/store/protocol/store-types.ts'
import { RaftV1Client } from '../../src/distributed/store/raft/raft-types.ts'
import { CENTRE_MARK } from '../../src/distributed/store/users/centre-keys.ts'
import type { HeldCredentials } from '../../src/distributed/trust/certificates/held-credentials.ts'
import { coversName } from '../../src/distributed/trust/certificates/names.ts'
import { parseRevocationList } from '../../src/distributed/trust/certificates/revocation-list.ts'
import { HANDSHAKES_MAX } from '../../src/distributed/trust/gate/handshakes.ts'
import { NodeGate } from '../../src/distributed/trust/gate/node-gate.ts'
import type { TlsTrust } from '../../src/distributed/trust/tls/enable.ts'
import { FEATURES } from '../../src/entry/features.ts'
import { parseLab, readLab } from '../../src/entry/lab.ts'
import { checkNodeConfig, type Node, type NodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { connectJobs } from '../../src/features/cluster/service/jobs/client.ts'
import { callByName } from '../../src/features/cluster/service/moving/follow.ts'
import { moveService } from '../../src/features/cluster/service/moving/move.ts'
import type { Names } from '../../src/features/naming/service/names.ts'
import { rpcCalls } from '../../src/features/rpc/rpc-calls.ts'
import { authMethods } from '../../src/features/store/service/etcd/messages/auth.ts'
import { kvMethods } from '../../src/features/store/service/etcd/messages/kv.ts'
import { watchMethods } from '../../src/features/store/service/etcd/messages/watch.ts'
import { connectEtcd } from '../../src/features/store/service/etcd-client/connect.ts'
import { describeAccess } from '../../src/features/trust/access.ts'
import { LabAuthority } from '../../src/features/trust/lab/lab-authority.ts'
import { WebServer } from '../../src/node/services/http1/server.ts'
import { borrowTrust, sealForProgram } from '../../src/stack/ipc/node-trust.ts'
import { UdpEndpoint } from '../../src/stack/socket/endpoint.ts'
import { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import { TcpListener } from '../../src/stack/socket/tcp/listener.ts'
import { connectTrusted } from '../../src/stack/socket/trusted.ts'
import { setGate, trustOf } from '../../src/stack/transport/trust.ts'
import { place } from '../store/site.ts'
import { startSimulation } from '../support/sim/simulation.ts'
import { TestAuthority, type TestCertificateOptions } from '../support/trust.ts'
import { until } from '../support/until.ts'

const MINUTE_MS = 60_000
const addressOf = (number: number): string => `10.0.${number}.2`
const credentialsOf = ({ runtime }: Node) => (trustOf(runtime) as TlsTrust).credentials as HeldCredentials

interface NodeWish extends TestCertificateOptions {
  /** Holder of its certificate; null for a node without `trust`. */
  readonly as?: string | null
  readonly trust?: object
  readonly config?: object
}

/** Up to six nodes around a router; node N has the address 10.0.N.2. */
class Star {
  readonly events: string[] = []
  readonly world = new World({
    onEvent: (node, { name, text }) => this.events.push(`${node} ${name} ${text}`),
  })
  readonly ca = new TestAuthority(() => this.world.machine('router').wallMs())

  static async open(): Promise<Star> {
    const star = new Star()
    const links = [1, 2, 3, 4, 5, 6].map(number => wire(number, `10.0.${number}.1/24`))
    await star.world.start(configOf({ name: 'router', links, forwarding: true }))
    return star
  }

  start(number: number, services: object = {}, wish: NodeWish = {}): Promise<Node> {
    const { as = `n${number}`, trust, config, names = [], ...options } = wish
    const certificate = { names: [addressOf(number), ...names], ...options }
    return this.world.start(
      configOf({
        ...{ name: `n${number}`, services, ...config },
        links: [wire(number, `${addressOf(number)}/24`)],
        routes: [{ to: '0.0.0.0/0', via: `10.0.${number}.1` }],
        ...(as === null ? {} : { trust: { ...this.ca.config(as, certificate), ...trust } }),
      }),
    )
  }

  /** Sends text, and returns all that arrives within a second; after an error, its code too. */
  async talk(tcp: TcpConnection, text: string): Promise<string> {
    let received = ''
    const bytes = Buffer.alloc(1_024)
    tcp.onReadable = () => {
      for (let size = 1; size > 0; received += bytes.toString('latin1', 0, size))
        size = tcp.fill(bytes, 0, 1_024)
    }
    tcp.onClosed = (_, error) => {
      received += error?.code ?? ''
    }
    tcp.write(Buffer.from(text))
    await this.world.run(1_500)
    return received
  }
}

const wire = (number: number, address: string) => ({
  ...{ name: `eth${number}`, driver: 'wire', wire: `w${number}` },
  addresses: [address],
})

const configOf = (more: object): NodeConfig =>
  checkNodeConfig({ version: 1, from: 'anyone', arena: { size: '8MiB' }, control: false, ...more })

const ECHO = { address: addressOf(1), port: 7 }
const portsOf = async (node: Node): Promise<string[]> =>
  (await describeAccess(node)).ports.map(one =>
    `${one.service} ${one.port}/${one.protocol} ${one.state} ${one.callers}`.trim(),
  )

describe('a service without code for trust', () => {
  it('answers the callers of its rule over TLS, and no others', async () => {
    const star = await Star.open()
    const server = await star.start(1, ['echo'], { trust: { allow: { echo: ['group:admins'] } } })
    const alice = await star.start(2, {}, { as: 'person:alice', groups: ['admins'] })
    const other = await star.start(3)
    expect(await star.talk(connectTrusted(alice.runtime, ECHO), 'hello')).toBe('hello')
    expect(await star.talk(connectTrusted(other.runtime, ECHO), 'hello')).toBe('ERR_CONN_RESET')
    expect(await star.talk(TcpConnection.connect(alice.runtime, ECHO), 'hello')).toBe('ERR_CONN_RESET')
    expect(server.counters()).toMatchObject({
      gate: { admitted: 1, refused: 1 },
      services: { 'tcp-echo-accepted': 1 },
    })
    expect(star.events).toContainEqual(
      expect.stringMatching(/^n1 trust.refused echo refused 10.0.3.2: .*node n3/),
    )
    await star.world.end()
  })

  it('opens ports without TLS only if the rule says anyone', async () => {
    const star = await Star.open()
    const services = ['echo', 'discard', 'iperf', 'dns', 'rpcbind']
    const { runtime } = await star.start(1, services, { trust: { allow: { discard: ['anyone'] } } })
    const open = [...runtime.streams].map(({ name }) => name)
    expect(open).toContain('discard')
    for (const [port, isOpen] of [
      [7, false],
      [9, true],
      [53, false],
      [111, false],
    ] as const) {
      const bind = () => UdpEndpoint.open(runtime, { bind: { port }, service: null }).close()
      if (isOpen) expect(bind).toThrow(/another endpoint/)
      else bind()
    }
    for (const port of [53, 5_201]) TcpListener.open(runtime, { port, service: null }).close()
    expect(() => UdpEndpoint.open(runtime, { bind: { port: 7_000 }, service: 'mine' })).toThrow(
      /cannot have TLS/,
    )
    TcpListener.open(runtime, { port: 7_000, service: 'mine' })
    TcpListener.open(runtime, { port: 7_001 })
    expect(await portsOf(star.world.node('n1'))).toEqual([
      'echo 7/udp closed',
      'echo 7/tcp sealed node:*,person:*,balancer:*',
      'discard 9/udp open anyone',
      'discard 9/tcp sealed anyone',
      'iperf 5201/tcp closed',
      'rpcbind 111/udp closed',
      'rpcbind 111/tcp sealed node:*,person:*,balancer:*',
      'dns 853/tcp sealed node:*,person:*,balancer:*',
      'dns 53/udp closed',
      'dns 53/tcp closed',
      'mine 7000/tcp sealed node:*,person:*,balancer:*',
      'program 7001/tcp open anyone',
    ])
    await star.world.end()
  })

  it("keeps a node's connection past its certificate, but not past a revocation or the end of a ticket", async () => {
    const star = await Star.open()
    const server = await star.start(1, ['echo'])
    const clients = [
      await star.start(2, {}, { lifetimeMs: MINUTE_MS }),
      await star.start(3, {}, { lifetimeMs: MINUTE_MS, as: 'person:alice' }),
      await star.start(4),
    ]
    const connections = clients.map(({ runtime }) => connectTrusted(runtime, ECHO))
    for (const tcp of connections) expect(await star.talk(tcp, 'a')).toBe('a')
    const list = parseRevocationList(star.ca.revoke(credentialsOf(clients[2]!).own!))
    credentialsOf(server).replaceRevocations(list)
    await star.world.run(2 * MINUTE_MS)
    expect(connections.map(({ closeReason }) => closeReason)).toEqual([null, 'reset', 'reset'])
    expect(await star.talk(connections[0]!, 'b')).toBe('b')
    expect(server.counters()['gate']).toMatchObject({ cut: 2 })
    await star.world.end()
  })

  it('ends streams and watches that a revocation can no longer reach by their serial number', async () => {
    const star = await Star.open()
    const { world, ca } = star
    const allow = { echo: ['node:*', 'host:*'] }
    const server = await star.start(
      1,
      { echo: true, store: { directory: '/s' }, etcd: true },
      { trust: { allow } },
    )
    const node = await star.start(2, {}, { lifetimeMs: MINUTE_MS })
    const host = await star.start(3, {}, { lifetimeMs: MINUTE_MS, as: 'host:www.example' })
    const connections = [node, host].map(({ runtime }) => connectTrusted(runtime, ECHO))
    const etcd = await world.until(GrpcClient.connect(node, { address: addressOf(1), port: 2_379 }))
    let isWatching = true
    etcd
      .open(watchMethods.watch, { onAnswer: () => {}, onEnd: () => void (isWatching = false) })
      .send({ createRequest: { key: 'k' } as never }, false)
    await world.run(2 * MINUTE_MS)
    const state = () => [...connections.map(({ closeReason }) => closeReason), isWatching]
    expect(state()).toEqual([null, 'reset', true])
    // The list of another authority names only the node's present certificate.
    credentialsOf(server).replaceRevocations(parseRevocationList(ca.revoke(ca.issue('n2'))))
    await world.run(2_000)
    expect(state()).toEqual(['reset', 'reset', false])
    await world.end()
  })

  it('is not blocked by clients that begin no handshake, and forgets them', async () => {
    const star = await Star.open()
    const server = await star.start(1, ['echo'])
    const { runtime } = await star.start(2)
    const before = server.runtime.streams.size
    for (let count = 0; count < HANDSHAKES_MAX; count++) {
      TcpConnection.connect(runtime, ECHO)
      if (count % 64 === 0) await star.world.run(10)
    }
    await star.world.run(100)
    expect(await star.talk(connectTrusted(runtime, ECHO), 'hello')).toBe('hello')
    expect(server.counters()['gate']).toMatchObject({ displaced: 1 })
    await star.world.run(15_000)
    expect(server.runtime.streams.size).toBe(before + 1)
    await star.world.end()
  })

  it.each([
    ['authority', { hasOwnTls: true }],
    ['files', { checksCalls: true }],
  ])('is still closed if it has the name of the built-in service %s', async (name, builtIn) => {
    const star = await Star.open()
    const { runtime } = await star.start(1, {}, { trust: { allow: { [name]: ['node:n2'] } } })
    const services = [builtIn, { isUsers: true }].map(each => ({ name, ports: [], ...each }))
    setGate(runtime, new NodeGate(runtime, trustOf(runtime)!, services))
    const listener = TcpListener.open(runtime, { port: ECHO.port, service: name })
    const served: (string | undefined)[] = []
    listener.onConnection = () => {
      for (let tcp = listener.accept(); tcp !== null; tcp = listener.accept())
        served.push(tcp.admission?.peer?.name)
    }
    for (const number of [2, 3])
      await star.talk(connectTrusted((await star.start(number)).runtime, ECHO), 'a')
    expect(served).toEqual(['n2'])
    await star.world.end()
  })

  it('a rule for an unknown service is a mistake in the file', () => {
    const trust = { root: 'r', certificate: 'c', key: 'k' }
    const check = (allow: object) => () =>
      configOf({ name: 'n1', services: { own: { mine: './m.js' } }, trust: { ...trust, allow } })
    expect(check({ stor: ['node:*'] })).toThrow(/no service is called "stor".*store/)
    expect(check({ mine: [], raft: [], nfs: [] })).not.toThrow()
  })
})

describe('a revocation', () => {
  /** Only `knowing` gets the list, so the other end does not cut. */
  const revoke = (star: Star, node: Node, knowing: Node): void =>
    void credentialsOf(knowing).replaceRevocations(
      parseRevocationList(star.ca.revoke(credentialsOf(node).own!)),
    )

  it.each(['client', 'server'])(
    'ends streams, watches and waiting calls once the %s knows of it',
    async side => {
      const star = await Star.open()
      const { world } = star
      const server = await star.start(1, { echo: true, store: { directory: '/s' }, etcd: true })
      const client = await star.start(2)
      const ends: string[] = []
      connectTrusted(client.runtime, ECHO).onClosed = (_, error) => ends.push(`stream ${error?.code}`)
      const etcd = await world.until(GrpcClient.connect(client, { address: addressOf(1), port: 2_379 }))
      etcd
        .open(watchMethods.watch, { onAnswer: () => {}, onEnd: () => ends.push('watch') })
        .send({ createRequest: { key: 'k' } as never }, false)
      const options = { ...place(1), transport: 'tcp', timeoutMs: MINUTE_MS } as const
      const rpc = await world.until(RpcClient.connect(client, options))
      new StoreV1Client(rpc)
        .changes({ key: 'a', end: 'z', since: 1n, skip: 0, waitMs: 20_000 })
        .catch(({ code }) => ends.push(`call ${code}`))
      await world.run(3_000)
      expect(ends).toEqual([])
      const [revoked, knowing] = side === 'client' ? [server, client] : [client, server]
      revoke(star, revoked, knowing)
      await world.run(1_500)
      const code = side === 'client' ? 'ERR_ACCESS' : 'ERR_CONN_RESET'
      expect(ends.toSorted()).toEqual(['call ERR_ACCESS', `stream ${code}`, 'watch'])
      expect(knowing.counters()['tls']).toMatchObject({ 'peers-cut': 3 })
      rpc.close()
      await world.end()
    },
  )

  it("reaches a command's borrowed connection, which is also replaced before a certificate expires", async () => {
    const star = await Star.open()
    const server = await star.start(1, ['echo'])
    const node = await star.start(2, {}, { lifetimeMs: MINUTE_MS })
    const caller = await star.start(3, {}, { as: null })
    const { runtime } = caller
    const tcp = TcpConnection.connect(node.runtime, ECHO)
    borrowTrust(runtime, [])
    const port = { runtime, ioctl: (_: string, options: unknown) => sealForProgram(tcp, options) }
    const seal = trustOf(runtime)!.seal(port as never, { role: 'client' })
    await star.world.run(20_000)
    expect([seal.isSealed, seal.isStale]).toEqual([true, false])
    const machine = star.world.machine(caller.name)
    machine.wallErrorMs = -MINUTE_MS
    expect(seal.isStale).toBe(true)
    machine.wallErrorMs = 0
    await star.world.run(20_000)
    expect([seal.isStale, await star.talk(tcp, 'a')]).toEqual([true, 'a'])
    revoke(star, server, node)
    expect(await star.talk(tcp, '')).toBe('ERR_ACCESS')
    await star.world.end()
  })

  it('ends a download from the server for small requests', async () => {
    const star = await Star.open()
    const [server, client] = [await star.start(1), await star.start(2)]
    const file = { bytes: 1, read: () => new Promise<number>(() => {}), close: async () => {} }
    const { runtime } = server
    new WebServer(runtime, { port: 443, service: null }, trustOf(runtime), () => ({ status: 200, file }))
    const tcp = connectTrusted(client.runtime, { address: addressOf(1), port: 443 })
    expect(await star.talk(tcp, 'GET / HTTP/1.1\r\nhost: a\r\n\r\n')).toContain('200 OK')
    revoke(star, client, server)
    expect(await star.talk(tcp, '')).toBe('ERR_CONN_RESET')
    await star.world.end()
  })

  it("takes a backend out of a balancer's pool at once, and no request fails", async () => {
    const star = await Star.open()
    const backends = [await star.start(2), await star.start(3)]
    for (const { runtime, name } of backends) {
      const listener = TcpListener.open(runtime, { port: 80, service: 'web.site' })
      listener.onConnection = () => {
        for (let tcp = listener.accept(); tcp !== null; tcp = listener.accept())
          tcp.onReadable = function (this: TcpConnection) {
            if (this.fill(Buffer.alloc(1_024), 0, 1_024) > 0)
              this.write(Buffer.from(`HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\n${name}`))
          }
      }
    }
    const place = { address: '10.0.1.100', port: 80 }
    const balancer = { ...place, protocol: 'http', backends: [2, 3].map(addressOf) }
    const front = await star.start(1, { balancer }, { names: [place.address] })
    const client = await star.start(4)
    await star.world.run(5_000)
    const tcp = connectTrusted(client.runtime, place)
    const ask = async () => {
      const answers = await star.talk(
        tcp,
        'POST / HTTP/1.1\r\nhost: a\r\ncontent-length: 0\r\n\r\n'.repeat(4),
      )
      return answers.match(/(?<=\n)n\d/g)?.toSorted()
    }
    expect(await ask()).toEqual(['n2', 'n2', 'n3', 'n3'])
    revoke(star, backends[0]!, front)
    expect(await ask()).toEqual(['n3', 'n3', 'n3', 'n3'])
    const conditions = async () => {
      await star.world.run(3_000)
      return front.balancer!.status().farms[0]!.backends.map(({ state }) => state)
    }
    expect(await conditions()).toEqual(['ill', 'well'])
    credentialsOf(backends[0]!).own = star.ca.issue('n2', { names: [addressOf(2)] })
    expect(await conditions()).toEqual(['well', 'well'])
    await star.world.end()
  })
})

describe('the store', () => {
  const member = { store: { directory: '/store', replicated: true, electionMs: 2_000 }, etcd: true }

  it('admits only nodes to Raft and to the quorum device', async () => {
    const star = await Star.open()
    await star.start(1, { ...member, witness: { directory: '/witness' } })
    const callers = [await star.start(2), await star.start(3, {}, { as: 'person:alice', groups: ['root'] })]
    await star.world.until(foundGroup(callers[0]!, [place(1)]))
    const outcomes: string[] = []
    for (const caller of callers)
      for (const port of [place(1).port, WITNESS_PORT]) {
        const rpc = await star.world.until(RpcClient.connect(caller, { ...place(1), port, transport: 'tcp' }))
        const call =
          port === WITNESS_PORT
            ? rpc.call(nullProcedure(0x20706e04, 1), undefined)
            : new RaftV1Client(rpc).level()
        outcomes.push(await star.world.until(call.then(() => 'answered', String)))
        rpc.close()
      }
    expect(outcomes).toEqual([
      'answered',
      'answered',
      expect.stringMatching(/raft/),
      expect.stringMatching(/witness/),
    ])
    const store = await star.world.until(connectStore(callers[1]!, place(1)))
    await star.world.until(store.put('k', 'v'))
    await star.world.until(store.close())
    await star.world.end()
  })

  it("is not believed if it has only a host's certificate for its address", async () => {
    const star = await Star.open()
    await star.start(1, { store: { directory: '/store' } }, { as: 'host:n1.example' })
    const refused = connectStore(await star.start(2), place(1))
    await expect(star.world.until(refused)).rejects.toThrow(/is not a node/)
    const naming = await star.start(3, {}, { trust: { allow: { raft: ['host:n1.example'] } } })
    await star.world.until((await star.world.until(connectStore(naming, place(1)))).close())
    const open = await star.start(4, {}, { trust: { allow: { raft: ['anyone'] } } })
    await expect(star.world.until(connectStore(open, place(1)))).rejects.toThrow(/is not a node/)
    // Commands call through a node in this way.
    const { program, version } = storeV1Procedures.leader
    const once = {
      procedure: 0,
      args: '',
      count: 1,
      intervalMs: 0,
      timeoutMs: 1_000,
      transport: 'tcp',
    } as const
    const ask = (node: Node) =>
      star.world.until(
        rpcCalls(node, { ...place(1), program, version, ...once }, new AbortController().signal, () => {}),
      )
    await expect(ask(open)).rejects.toThrow(/is not a node/)
    await ask(naming)
    const instance = { number: 1n, health: 'well', protocol: 'tcp', addresses: [addressOf(1)], ...place(1) }
    const watch = (_: string, report: (all: unknown[]) => void) => {
      report([instance])
      return () => {}
    }
    const ping = (node: Node, options = {}) => {
      const client = callByName(node, { watch } as unknown as Names, 'shop', options)
      return star.world.until(
        client.call(nullProcedure(program, version), undefined).finally(() => client.close()),
      )
    }
    await expect(ping(naming)).rejects.toThrow(/is not a node/)
    await ping(naming, { serverRule: 'raft' })
    await star.world.end()
  })

  it("takes no member, and gives no job to a server, that has only a host's certificate", async () => {
    const star = await Star.open()
    const first = await star.start(1, member)
    await star.start(2, member, { as: 'host:n2.example' })
    await star.world.until(foundGroup(first, [place(1)]))
    const rpc = await star.world.until(RpcClient.connect(first, { ...place(1), transport: 'tcp' }))
    await star.world.run(5_000)
    const request = { wish: MemberAction.ADD_MEMBER, name: '', ...place(2) }
    expect(await star.world.until(new StoreV1Client(rpc).changeMembers(request))).toBe('member-unreachable')
    rpc.close()
    await expect(star.world.until(connectJobs(first, place(2)))).rejects.toThrow(/is not a node/)
    await star.world.end()
  })

  it('that is kept in etcd admits only nodes, as jobs and mapreduce do by default', async () => {
    const services = { store: `etcd://${addressOf(3)}:2379` }
    const star = await Star.open()
    const { runtime } = await star.start(1, services)
    const alice = await star.start(2, {}, { as: 'person:alice' })
    await expect(star.world.until(connectStore(alice, place(1)))).rejects.toThrow(/does not admit the person/)
    const plain = connectStore(await star.start(3, {}, { as: null }), place(1))
    await expect(star.world.until(plain)).rejects.toMatchObject({
      hint: expect.stringMatching(/enableTrust/),
    })
    const person = { kind: 'person', name: 'alice', groups: [], serial: '1', untilMs: Infinity } as const
    for (const rule of ['jobs', 'mapreduce']) expect(trustOf(runtime)!.refusalOf(rule, person)).not.toBeNull()
    const check = (store: string[]) => () =>
      configOf({ name: 'n1', services, trust: { root: 'r', certificate: 'c', key: 'k', allow: { store } } })
    expect(check(['node:*', 'group:staff'])).toThrow(/kept in etcd.*group:staff/s)
    expect(check(['node:n2'])).not.toThrow()
    await star.world.end()
  })

  it("that is kept in etcd reserves a centre's keys", async () => {
    const star = await Star.open()
    const { world } = star
    await star.start(3, { store: { directory: '/store' }, etcd: true }, { as: null })
    const trust = { plain: [addressOf(3)], allow: { 'centre-keys': ['node:n4'] } }
    const own = await star.start(1, { store: `etcd://${addressOf(3)}:2379` }, { trust })
    const clientOf = async (node: Node) =>
      new StoreV1Client(await world.until(RpcClient.connect(node, { ...place(1), transport: 'tcp' })))
    const [api, named] = [await clientOf(await star.start(2)), await clientOf(await star.start(4))]
    const [other, centre] = [new StoreClient(api), new StoreClient(named)]
    await world.until(other.put('centre/note', 'before any centre'))
    await world.until(new StoreClient(await clientOf(own)).put(CENTRE_MARK, '{}'))
    const granted = await world.until(named.grant({ ttlMs: 60_000, savepoint: false }))
    const lease = granted.isGranted ? granted.grant.lease : 0n
    await world.until(centre.put('centre/active', 'n4', { lease }))
    for (const use of [
      () => other.put('centre/note', 'x'),
      () => other.list(''),
      () => other.get('centre/active'),
    ])
      await expect(world.until<unknown>(use())).rejects.toThrow('this store has a centre')
    const watch = { key: 'centre/active', end: '', since: 1n, skip: 0, waitMs: 0 }
    expect(await world.until(api.changes(watch))).toMatchObject({ refusal: 'centre-keys' })
    expect(await world.until(api.revoke(lease))).toBe('centre-keys')
    expect(await world.until(api.leases())).toMatchObject({ leases: [] })
    await world.until(other.put('greeting', 'hello'))
    expect(await world.until(named.revoke(lease))).toBe('')
    await world.end()
  })

  it('fails no call while all certificates rotate and expire', async () => {
    const star = await Star.open()
    const { world, ca } = star
    const lifetimeMs = 45_000
    const nodes: Node[] = []
    for (const number of [1, 2, 3, 4])
      nodes.push(await star.start(number, number < 4 ? member : {}, { lifetimeMs }))
    await world.until(foundGroup(nodes[3]!, [place(1), place(2), place(3)]))
    const store = await world.until(connectStore(nodes[3]!, place(1)))
    const etcd = await world.until(connectEtcd(nodes[3]!, `etcd://${addressOf(2)}`))
    star.events.length = 0
    let slowestMs = 0
    for (let second = 1; second <= 80; second++) {
      const number = (second % 30) / 2 + 1
      if (second >= 30 && Number.isInteger(number) && number <= 4)
        credentialsOf(nodes[number - 1]!).own = ca.issue(`n${number}`, {
          names: [addressOf(number)],
          lifetimeMs,
        })
      const beganMs = world.nowMs
      await world.until((second % 2 === 0 ? store : etcd).put(`key/${second}`, 'v'))
      slowestMs = Math.max(slowestMs, world.nowMs - beganMs)
      await world.run(1_000 - (world.nowMs % 1_000))
    }
    expect((await world.until(store.list('key/'))).values).toHaveLength(80)
    // A call that fails is repeated after a pause, and a member that is not heard causes an election.
    expect(slowestMs).toBeLessThan(50)
    expect(star.events).toEqual([])
    await world.until(Promise.all([store.close(), etcd.close()]))
    await world.end()
  })

  it("applies its rule to etcd's interface too, and admits its own node", async () => {
    const star = await Star.open()
    const trust = { allow: { store: ['group:staff'] } }
    const server = await star.start(1, { store: { directory: '/store' }, etcd: true }, { trust })
    const callers = [
      await star.start(2, {}, { as: 'person:eve', groups: ['root'] }),
      await star.start(3, {}, { as: 'person:n1', groups: ['root'] }),
      await star.start(4, {}, { as: 'person:alice', groups: ['staff', 'root'] }),
      server,
    ]
    const outcomes: string[] = []
    for (const caller of callers) {
      const client = await star.world.until(
        GrpcClient.connect(caller, { address: addressOf(1), port: 2_379 }),
      )
      outcomes.push(
        await star.world.until(
          client.call(kvMethods.put, { key: 'k' }).then(
            () => 'put',
            ({ status }) => status,
          ),
        ),
      )
    }
    expect(outcomes).toEqual(['PERMISSION_DENIED', 'PERMISSION_DENIED', 'put', 'put'])
    expect(await portsOf(server)).toContain('etcd 2379/tcp sealed group:staff')
    await star.world.end()
  })

  it("gives a refused client of etcd's interface the reason", async () => {
    const star = await Star.open()
    await star.start(
      1,
      { store: { directory: '/store' }, etcd: true },
      { trust: { allow: { etcd: ['person:*'] } } },
    )
    const client = await star.world.until(
      GrpcClient.connect(await star.start(2), { address: addressOf(1), port: 2_379 }),
    )
    await expect(star.world.until(client.call(kvMethods.put, { key: 'k' }))).rejects.toMatchObject({
      status: 'PERMISSION_DENIED',
      message: expect.stringMatching(/add node:n2.*trust.allow.etcd/),
    })
    await star.world.end()
  })
})

describe('the balancer', () => {
  const FRONT = '10.0.1.100'
  const rule = { allow: { balancer: ['group:staff'] } }

  it('of HTTP admits by its rule, and has TLS to clients, backends and for its checks', async () => {
    const star = await Star.open()
    const backend = await star.start(2, {}, { trust: { allow: { 'web.site': ['node:n1', 'balancer:n1'] } } })
    const listener = TcpListener.open(backend.runtime, { port: 80, service: 'web.site' })
    listener.onConnection = () => {
      for (let tcp = listener.accept(); tcp !== null; tcp = listener.accept())
        tcp.onReadable = function (this: TcpConnection) {
          this.fill(Buffer.alloc(1_024), 0, 1_024)
          const { kind, name } = this.admission!.peer!
          this.write(
            Buffer.from(`HTTP/1.1 200 OK\r\ncontent-length: ${kind.length + 3}\r\n\r\n${kind}:${name}`),
          )
        }
    }
    const balancer = {
      address: FRONT,
      port: 80,
      protocol: 'http',
      backends: [addressOf(2)],
      check: { http: '/' },
    }
    const front = await star.start(1, { balancer }, { trust: rule, names: [FRONT] })
    const ask = async (node: Promise<Node>) =>
      star.talk(
        connectTrusted((await node).runtime, { address: FRONT, port: 80 }),
        'GET / HTTP/1.1\r\nhost: a\r\n\r\n',
      )
    await star.world.run(5_000)
    expect(await ask(star.start(3, {}, { as: 'person:alice', groups: ['staff'] }))).toMatch(
      /^HTTP.1.1 200.*balancer:n1$/s,
    )
    expect(await ask(star.start(4))).toBe('ERR_CONN_RESET')
    expect(await portsOf(front)).toEqual(['balancer 80/tcp sealed group:staff'])
    await star.world.end()
  })

  it('of HTTP resets an answer that its stop cuts, and sends no close_notify', async () => {
    const star = await Star.open()
    const backend = await star.start(2, {}, { trust: { allow: { 'web.site': ['balancer:n1'] } } })
    const listener = TcpListener.open(backend.runtime, { port: 80, service: 'web.site' })
    listener.onConnection = () => void listener.accept()?.write(Buffer.from('HTTP/1.0 200 OK\r\n\r\nhalf'))
    const balancer = { address: FRONT, port: 80, protocol: 'http', backends: [addressOf(2)], check: 'none' }
    await star.start(1, { balancer }, { names: [FRONT] })
    const tcp = connectTrusted((await star.start(3)).runtime, { address: FRONT, port: 80 })
    expect(await star.talk(tcp, 'GET / HTTP/1.1\r\nhost: a\r\n\r\n')).toMatch(/half$/)
    await star.world.stop('n1')
    await star.world.run(100)
    expect([tcp.ended, tcp.closeReason]).toEqual([false, 'reset'])
    await star.world.end()
  })

  it("gives its callers none of its node's rights in a store", async () => {
    const star = await Star.open()
    const { world } = star
    await star.start(2, { store: { directory: '/store', replicated: true }, etcd: true })
    const balancer = [
      { address: FRONT, port: place(2).port, protocol: 'rpc', backends: [addressOf(2)] },
      { address: FRONT, port: 2_379, protocol: 'http', backends: [addressOf(2)] },
    ]
    const front = await star.start(1, { balancer }, { names: [FRONT] })
    await world.until(foundGroup(front, [place(2)]))
    await world.run(5_000)
    const eve = await star.start(3, {}, { as: 'person:eve' })
    const rpc = await world.until(RpcClient.connect(eve, { ...place(2), address: FRONT, transport: 'tcp' }))
    const etcd = await world.until(GrpcClient.connect(front, { address: addressOf(2), port: 2_379 }))
    const compact = () => world.until(new StoreV1Client(rpc).compact(1n))
    expect(await compact()).toBe('not-administrator')
    await world.until(etcd.call(authMethods.roleAdd, { name: 'root' }))
    // A user with the name of the balancer's node must not count either.
    for (const name of ['root', 'n1']) {
      await world.until(etcd.call(authMethods.userAdd, { name, options: { noPassword: true } }))
      await world.until(etcd.call(authMethods.userGrantRole, { user: name, role: 'root' }))
    }
    await world.until(etcd.call(authMethods.enable, {}))
    await world.until(etcd.call(kvMethods.put, { key: 'k' }))
    expect(await compact()).toBe('not-administrator')
    expect(await world.until(new StoreV1Client(rpc).savepoints([]))).toMatchObject({ refusal: 'denied' })
    expect(await world.until(new RaftV1Client(rpc).level().then(String, String))).toMatch(
      /not admit the balancer n1/,
    )
    let answer = ''
    const http = connectTrusted(eve.runtime, { address: FRONT, port: 2_379 })
    http.write(
      Buffer.from('POST /v3/kv/range HTTP/1.1\r\nhost: a\r\ncontent-length: 14\r\n\r\n{"key":"aw=="}'),
    )
    // The gateway is a server of node:http, which also needs turns of the host's event loop.
    await until(async () => {
      await world.run(10)
      const bytes = Buffer.alloc(1_024)
      answer += bytes.toString('latin1', 0, http.fill(bytes, 0, 1_024))
      return answer.includes('}')
    }, 'the answer')
    expect(answer).toContain('permission denied')
    rpc.close()
    await world.end()
  })

  it('of RPC checks each call, and goes on after its certificate was renewed', async () => {
    const star = await Star.open()
    await star.start(2, ['rpcbind'], { trust: { allow: { rpcbind: ['balancer:n1'] } } })
    const balancer = { address: FRONT, port: 111, protocol: 'rpc', backends: [addressOf(2)] }
    const front = await star.start(1, { balancer }, { trust: rule, names: [FRONT], lifetimeMs: MINUTE_MS })
    const alice = await star.start(3, {}, { as: 'person:alice', groups: ['staff'] })
    const other = await star.start(4)
    await star.world.run(3_000)
    const { world } = star
    const connect = (node: Node) =>
      world.until(RpcClient.connect(node, { address: FRONT, port: 111, transport: 'tcp' }))
    const ping = (rpc: RpcClient) => world.until(rpc.call(nullProcedure(100_000, 2), undefined))
    const admitted = await connect(alice)
    await ping(admitted)
    await expect(ping(await connect(other))).rejects.toThrow(/balancer does not admit the node n4/)
    await expect(ping(await connect(await star.start(5, {}, { as: null })))).rejects.toThrow(/only over TLS/)
    credentialsOf(front).own = star.ca.issue('n1', { names: [FRONT] })
    // Clients of other implementations keep their connection when the server's certificate ends.
    credentialsOf(alice).lapseOf = () => null
    await world.run(MINUTE_MS)
    await ping(admitted)
    await world.end()
  })
})

describe('a lab', () => {
  const LAB = `version: 1
name: moving
cluster: { store: keeper }
trust: { allow: { counter: [node:caller] } }
nodes:
  keeper: { services: { store: { directory: /store } } }
  a: &able { services: { names: true, programs: { counter: docs/examples/programs/counter.mjs } } }
  b: *able
  caller: { services: [names] }
links: [{ segment: lan, members: [keeper, a, b, caller] }]
`

  it('gives a service that moves its own rule, wherever it runs', async () => {
    const lab = await startSimulation(parseLab('f', LAB, { mode: 'sim' }), {
      log: () => {},
      isSilent: true,
    })
    const { world } = lab
    const add = described as unknown as RpcProcedure<number, number>
    const clients = ['caller', 'b', 'a'].map(name =>
      callByName(world.node(name), world.node(name).names!, 'counter'),
    )
    const [caller, ...others] = clients
    const store = await world.until(connectStore(world.node('keeper'), { address: '127.0.0.1' }))
    expect(await world.until(caller!.call(add, 1))).toBe(1)
    for (const [at, node] of ['a', 'b'].entries()) {
      await world.until(moveService(store, 'counter', node))
      expect(await world.until(caller!.call(add, 1))).toBe(at + 2)
      await expect(world.until(others[at]!.call(add, 1))).rejects.toThrow(/counter does not admit the node/)
    }
    for (const client of clients) client.close()
    await lab.end()
  })

  it('refuses a rule that no node has a service for', () => {
    expect(() => parseLab('f', LAB.replace('counter: [', 'countr: ['))).toThrow(
      /no service is called "countr".*counter/,
    )
  })

  it("certifies a farm's address for the balancer and its backends", () => {
    const topology = readLab('docs/examples/labs/farm.yaml')
    const authority = new LabAuthority(FEATURES, topology)
    const certified = topology.nodes.filter(node =>
      coversName(authority.certify(node).chain[0]!, '10.5.0.100'),
    )
    expect(certified.map(({ name }) => name)).toEqual(['s1', 's2', 's3', 'front'])
  })
})

describe('DNS', () => {
  it('RFC 7858: resolver and forwarder use TLS, except with the servers in trust.plain', async () => {
    const star = await Star.open()
    const asks = (number: number) => ({ dns: { servers: [addressOf(number)] } })
    await star.start(1, { dns: { domain: 'far' } }, { as: null, config: { hosts: { www: ['192.0.2.1'] } } })
    await star.start(
      2,
      { dns: { domain: 'mid', forward: [addressOf(1)] } },
      { trust: { plain: ['10.0.1.0/24'] } },
    )
    await star.start(3, { dns: { forward: [addressOf(2)] } })
    const find = async (number: number, wish: NodeWish) =>
      star.world.until((await star.start(number, {}, wish)).findName('www.far', 4))
    expect(await find(4, { config: asks(3) })).toEqual(['192.0.2.1'])
    expect(await find(5, { config: asks(3), as: null })).toBeNull()
    expect(await find(6, { config: asks(1) })).toBeNull()
    expect(star.events).toContainEqual(expect.stringMatching(/^n6 dns.no-tls .*plain: \[10.0.1.2\]/))
    await star.world.end()
  })
})
