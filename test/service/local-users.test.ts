/** A guarded service admits no other user of its machine, and keeps to the address that it was given. */
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { RpcClient, type RpcTransport } from '../../src/distributed/rpc/index.ts'
import { xdrVoid } from '../../src/distributed/rpc/xdr/codec.ts'
import { startStateMachine } from '../../src/distributed/state-machine/index.ts'
import { StoreClient } from '../../src/distributed/store/client/client.ts'
import { changePeople } from '../../src/distributed/store/client/users.ts'
import { AuthChangeKind as Kind, StoreV1Client } from '../../src/distributed/store/protocol/store-types.ts'
import { FEATURES } from '../../src/entry/features.ts'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { Files } from '../../src/features/nfs/client/index.ts'
import { describeAccess } from '../../src/features/trust/access.ts'
import { nodeLines } from '../../src/features/trust/cli/open-ports.ts'
import { declaredServices } from '../../src/node/config/services.ts'
import { formatServices } from '../../src/node/config/services-text.ts'
import { Wires } from '../../src/node/links/wires.ts'
import { forwardConnections } from '../../src/node/process/publish.ts'
import { isGuarded } from '../../src/node/services/declaration.ts'
import { missing, skipFor, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { attach } from '../../src/stack/ipc/index.ts'
import { kernelHost } from '../../src/stack/kernel/host.ts'
import { hostAddresses } from '../../src/stack/kernel/host-addresses.ts'
import { freePort } from '../support/free-port.ts'
import { viaUser } from '../support/other-user.ts'

const STORE = { store: { directory: 'store' } }

/** The least settings of each guarded service that can listen on the kernel's sockets. */
const GUARDED: Record<string, (keys: object) => object> = {
  store: keys => ({ store: { directory: 'store', ...keys } }),
  etcd: etcd => ({ ...STORE, etcd }),
  witness: keys => ({ witness: { directory: 'witness', ...keys } }),
  centre: centre => ({ ...STORE, centre }),
  nfs: keys => ({ nfs: { exports: { data: { directory: '.' } }, ...keys } }),
  stateMachines: keys => ({
    stateMachines: { counter: { module: './counter.mjs', directory: 'counter', ...keys } },
  }),
  console: keys => ({ console: { shell: ['true'], ...keys } }),
}
const ONLY_ON_STACK = ['election', 'jobs', 'mapreduce']

const MACHINE = new URL('../../src/distributed/state-machine/index.ts', import.meta.url)
const NOTHING = {
  ...{ name: 'NULL', program: 0x2000_0000, version: 1, procedure: 0 },
  ...{ isIdempotent: true, argument: xdrVoid, result: xdrVoid },
}
const LINKS = [{ name: 'w', driver: 'wire', wire: 'w', addresses: ['10.0.0.1/24'] }]
const REFUSED = /admits only (its|the lab's) user and root.*from: \[(default, )?127\.0\.0\.1\]/s
/** An admitted call fails too, because no server has the program. */
const ADMITTED = /^ERR_NOT_FOUND/

let directory: string
let node: Node | undefined
let wires: Wires

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'putnext-users-'))
  const machine = "{ name: 'counter', initial: () => ({}), commands: { add: () => 1 } }"
  writeFileSync(
    join(directory, 'counter.mjs'),
    `import { defineStateMachine } from '${MACHINE}'\nexport default defineStateMachine(${machine})`,
  )
})

afterEach(async () => {
  await node?.close()
  node = undefined
  rmSync(directory, { recursive: true })
})

const configOf = (services: object, more: object = {}) =>
  checkNodeConfig({
    version: 1,
    name: 'n',
    control: false,
    arena: { size: '16MiB' },
    services,
    ...more,
  })

const start = async (services: object, more?: object): Promise<Node> =>
  (node = await Node.start(configOf(services, more), { wires: (wires = new Wires()), directory }))

async function callRpc(
  port: number,
  transport: RpcTransport = 'tcp',
  address = '127.0.0.1',
): Promise<string> {
  await using host = kernelHost({})
  const client = await RpcClient.connect(host, { address, port, transport })
  const error = await client.call(NOTHING, undefined).catch(error => error)
  await client.close()
  return `${error.code} ${error.message}; ${error.hint}`
}

const fetchText = async (port: number, path: string): Promise<string> =>
  (await fetch(`http://127.0.0.1:${port}${path}`, { headers: { connection: 'close' } })).text()

/** Calls a service in its own protocol. @returns the answer as text */
function call(service: string, port: number): Promise<string> {
  if (service === 'console') return text(connect(port, '127.0.0.1'))
  return service === 'etcd' ? fetchText(port, '/version') : callRpc(port)
}

it('each guarded service is in one of the lists', () => {
  const guarded = declaredServices(FEATURES).flatMap(([name, info]) => (isGuarded(info) ? name : []))
  expect(guarded.sort()).toEqual([...Object.keys(GUARDED), ...ONLY_ON_STACK].sort())
  for (const name of ONLY_ON_STACK) expect(() => configOf({ [name]: { kernel: true } })).toThrow(/kernel/)
})

describe('doctor names the callers', () => {
  const callersOf = async (service: string, keys: object, more?: object): Promise<Set<string>> => {
    const { ports } = await describeAccess(await start(GUARDED[service]!(keys), more))
    return new Set(ports.filter(one => one.service === service).map(one => one.callers.join()))
  }

  it.each(Object.keys(GUARDED).filter(name => name !== 'stateMachines'))('of %s', async service => {
    const members = service === 'nfs' || service === 'console' ? '' : ',its members'
    expect(await callersOf(service, {}, { from: ['10.1.0.0/16'] })).toEqual(
      new Set([`the node itself${members},10.1.0.0/16`]),
    )
  })

  it("on the kernel's sockets, with the service's own list", async () => {
    const keys = { kernel: true, address: '127.0.0.1', port: await freePort(), from: ['10.2.0.1'] }
    expect(await callersOf('store', keys, { from: 'anyone' })).toContain(
      "the node's user,root,its members,10.2.0.1",
    )
  })

  it("of a state machine that the node's own code starts", async () => {
    const running = await start({}, { links: LINKS, from: ['10.1.0.0/16'] })
    const { default: counter } = await import(join(directory, 'counter.mjs'))
    const options = { directory: join(directory, 'm'), members: ['10.0.0.1'], port: 7_000 }
    await using _member = await startStateMachine(running, counter, options)
    const { ports } = await describeAccess(running)
    expect(ports.map(({ protocol, callers }) => `${protocol} ${callers}`)).toEqual(
      ['tcp', 'udp'].map(protocol => `${protocol} the node itself,its members,10.1.0.0/16`),
    )
  })

  it("of WireGuard's port", async () => {
    const listenPort = await freePort()
    const privateKey = Buffer.alloc(32, 1).toString('base64')
    const text = `[Interface]\nPrivateKey = ${privateKey}\nListenPort = ${listenPort}\nAddress = 10.3.0.1/24\n`
    writeFileSync(join(directory, 'wg0.conf'), text, { mode: 0o600 })
    const link = { name: 'wg0', driver: 'wireguard', file: 'wg0.conf' }
    const access = await describeAccess(await start({}, { links: [link] }))
    expect(nodeLines([{ node: 'n', ...access }], text => text).join('\n')).toMatch(
      new RegExp(`wireguard +${listenPort}/udp on the kernel's :: +encrypted, for its peers`),
    )
  })

  it('or anyone', async () => {
    expect(await callersOf('store', { from: 'anyone' })).toEqual(new Set(['anyone']))
  })
})

const notRoot = missing('root')

describe.skipIf(notRoot !== '')(titleWithSkipReason('another user of the machine', notRoot), () => {
  it.each(Object.keys(GUARDED))("is refused by %s on the kernel's loopback", async service => {
    const port = await freePort()
    const { listening } = (await start(GUARDED[service]!({ kernel: true, port }))).status()
    const other = await viaUser('127.0.0.1', port)
    expect(await call(service, other.tcp)).toMatch(REFUSED)
    if (service !== 'console')
      expect(await call(service, port)).toMatch(service === 'etcd' ? 'etcdserver' : ADMITTED)
    if (!listening!.some(one => one.kernel !== null && one.protocol === 'udp')) return
    expect(await callRpc(other.udp, 'udp')).toMatch(/^ERR_ACCESS/)
    expect(await callRpc(port, 'udp')).toMatch(/^ERR_ACCESS/)
  })

  it.for(['::1', '::ffff:127.0.0.1', '127.0.0.2'])(
    'is refused at %s, where root is admitted',
    async (host, context) => {
      skipFor(context, missing('::1'))
      const port = await freePort()
      await start(
        GUARDED['store']!({
          kernel: true,
          address: host.includes('.') ? host.replace('::ffff:', '') : host,
          port,
        }),
      )
      const [other, root] = [await viaUser(host, port), await viaUser(host, port, 0)]
      for (const transport of ['tcp', 'udp'] as const)
        expect(await callRpc(other[transport], transport)).toMatch(/^ERR_ACCESS/)
      expect(await callRpc(root.tcp)).toMatch(ADMITTED)
    },
  )

  it('is refused at the address of a link of the machine, where root is admitted', async context => {
    const address = hostAddresses().find(({ family, text }) => family === 4 && !text.startsWith('127.'))?.text
    skipFor(context, address === undefined ? 'the machine has only its loopback' : '')
    const port = await freePort()
    await start(GUARDED['store']!({ kernel: true, address, port }))
    expect(await callRpc((await viaUser(address!, port)).tcp)).toContain('only its user and root')
    expect(await callRpc(port, 'tcp', address)).toMatch(ADMITTED)
  })

  it('is admitted by "from"', async () => {
    const port = await freePort()
    await start(GUARDED['store']!({ kernel: true, port, from: ['127.0.0.1'] }))
    const other = await viaUser('127.0.0.1', port)
    for (const transport of ['tcp', 'udp'] as const)
      expect(await callRpc(other[transport], transport)).toMatch(ADMITTED)
  })

  it.for(['127.0.0.1', '::1'])(
    'over UDP at %s, only a privileged port shows root',
    async (address, context) => {
      const first = Number(readFileSync('/proc/sys/net/ipv4/ip_unprivileged_port_start', 'latin1'))
      skipFor(context, missing('::1') || (first < 1_024 ? 'every user may bind low ports' : ''))
      const port = await freePort()
      const running = await start(GUARDED['store']!({ kernel: true, address, port }))
      const logged: string[] = []
      running.events.listen(({ text }) => void logged.push(text))
      const replyStatus = async (from: number): Promise<number> => {
        const socket = createSocket(address.includes(':') ? 'udp6' : 'udp4').bind(from, address)
        onTestFinished(() => void socket.close())
        const call = Buffer.alloc(40)
        for (const [i, word] of [1, 0, 2, NOTHING.program, 1].entries()) call.writeUInt32BE(word, 4 * i)
        socket.send(call, port, address)
        return ((await once(socket, 'message'))[0] as Buffer).readUInt32BE(8)
      }
      const [accepted, denied] = [0, 1]
      expect([await replyStatus(611), await replyStatus(0)]).toEqual([accepted, denied])
      expect(logged.join()).toMatch(/call over TCP.*"from: \[/)
    },
  )

  it("is refused by a program's state machine", async () => {
    const port = await freePort()
    await using host = kernelHost({})
    const { default: counter } = await import(join(directory, 'counter.mjs'))
    const member = await startStateMachine(host, counter, {
      directory: join(directory, 'm'),
      members: ['127.0.0.1'],
      port,
    })
    try {
      expect(await callRpc((await viaUser('127.0.0.1', port)).tcp)).toMatch(REFUSED)
      expect(await callRpc(port)).toMatch(ADMITTED)
    } finally {
      await member.close()
    }
  })

  it("is refused by the node's web UI", async () => {
    const port = await freePort()
    await start({ view: { port } })
    expect(await fetchText((await viaUser('127.0.0.1', port)).tcp, '/api/lab')).toContain('ticket: SECRET')
    expect(await fetchText(port, '/api/lab')).not.toContain('ticket: SECRET')
  })

  async function publish(to: number): Promise<number> {
    const server = forwardConnections(createServer({ allowHalfOpen: true }), () => node!, to).listen(
      0,
      '127.0.0.1',
    )
    onTestFinished(() => void server.close())
    await once(server, 'listening')
    return (server.address() as AddressInfo).port
  }

  it.each(Object.keys(GUARDED))('is refused by %s through a published port', async service => {
    await start(GUARDED[service]!({ port: 7_000 }), { links: LINKS, from: ['10.0.0.0/24', '127.0.0.0/8'] })
    const port = await publish(7_000)
    expect(await call(service, (await viaUser('127.0.0.1', port)).tcp)).toMatch(REFUSED)
    if (service !== 'console')
      expect(await call(service, port)).toMatch(service === 'etcd' ? 'etcdserver' : ADMITTED)
  })

  it('is refused by the state machine of an attached program, which has the list of its node', async () => {
    const ipc = join(directory, 'n.ipc')
    await start({}, { links: LINKS, ipc, from: ['10.0.0.0/24'] })
    const links = [{ ...LINKS[0], addresses: ['10.0.0.2/24'] }]
    await using neighbour = await Node.start(configOf({}, { name: 'm', links }), { wires })
    await using host = await attach(ipc)
    const { default: counter } = await import(join(directory, 'counter.mjs'))
    const options = { directory: join(directory, 'm'), members: ['10.0.0.1'], port: 7_000 }
    await using _member = await startStateMachine(host, counter, options)
    const port = await publish(7_000)
    expect(await callRpc((await viaUser('127.0.0.1', port)).tcp)).toMatch(REFUSED)
    expect(await callRpc(port)).toMatch(ADMITTED)
    const client = await RpcClient.connect(neighbour, { address: '10.0.0.1', port: 7_000, transport: 'tcp' })
    await expect(client.call(NOTHING, undefined)).rejects.toMatchObject({ code: 'ERR_NOT_FOUND' })
    await client.close()
  })

  it('root keeps its privileged port through a published port, as NFS asks', async () => {
    await start(GUARDED['nfs']!({}), { links: LINKS })
    const url = `nfs://127.0.0.1:${await publish(2_049)}/data`
    await using host = kernelHost({})
    const read = async (securePort: boolean): Promise<unknown> => {
      const files = await Files.connect(host, url, { securePort })
      return files.space('/data').finally(() => files.close())
    }
    const stranger = `nfs://127.0.0.1:${(await viaUser('127.0.0.1', await publish(2_049))).tcp}/data`
    await expect(Files.connect(host, stranger)).rejects.toMatchObject({
      message: expect.stringMatching(
        /^the file server at [\d.]+ port \d+ denied the call: through a published/,
      ),
      hint: expect.stringContaining('from: [127.0.0.1]'),
    })
    await read(true)
    await expect(read(false)).rejects.toMatchObject({ code: 'ERR_ACCESS' })
  })

  it('needs a login at a shared store with authentication, through a published port', async () => {
    await start(GUARDED['store']!({ from: ['127.0.0.1'] }), { links: LINKS })
    const port = await publish(7_379)
    await using host = kernelHost({})
    const apiAt = async (port: number) =>
      new StoreV1Client(await RpcClient.connect(host, { address: '127.0.0.1', port, transport: 'tcp' }))
    const [own, other] = [await apiAt(port), await apiAt((await viaUser('127.0.0.1', port)).tcp)]
    await new StoreClient(other).put('salary', '100')
    await changePeople(own, { kind: Kind.ADD_USER, user: { name: 'root', password: null, roles: ['root'] } })
    await changePeople(own, { kind: Kind.ENFORCE, isEnforced: true })
    await expect(new StoreClient(other).get('salary')).rejects.toMatchObject({ reason: 'login-needed' })
    await changePeople(own, { kind: Kind.ENFORCE, isEnforced: false })
  })

  it("is told a line that keeps the node's list, which does not count outside", async () => {
    const more = { links: LINKS, from: ['10.0.0.0/24', '127.0.0.0/8'] }
    for (const [from, answer] of [
      [undefined, '"from: [default, 127.0.0.1]" to services.store'],
      [['default'], 'add 127.0.0.1 to "from"'],
      [['default', '127.0.0.1'], ADMITTED],
    ] as const) {
      await node?.close()
      await start(GUARDED['store']!({ from }), more)
      expect(await callRpc((await viaUser('127.0.0.1', await publish(7_379))).tcp)).toMatch(answer)
    }
  })

  it('reaches echo through a published port, and a store that is shared', async () => {
    await start({ echo: true, ...GUARDED['store']!({ from: ['127.0.0.1'] }) })
    expect(await text(connect((await viaUser('127.0.0.1', await publish(7))).tcp, '127.0.0.1').end())).toBe(
      '',
    )
    expect(await callRpc((await viaUser('127.0.0.1', await publish(7_379))).tcp)).toMatch(ADMITTED)
  })
})

describe('an address binds', () => {
  const OPEN: typeof GUARDED = {
    echo: echo => ({ echo }),
    iperf: iperf => ({ iperf }),
    dns: dns => ({ dns }),
    metrics: metrics => ({ metrics }),
    files: keys => ({ files: { directory: '.', ...keys } }),
  }
  const { stateMachines, ...ALONE } = { ...GUARDED, ...OPEN }

  it.each(Object.keys(ALONE))(
    '%s opens nothing on the links, and doctor agrees with the status',
    async service => {
      const port = await freePort()
      const running = await start(ALONE[service]!({ kernel: true, address: '127.0.0.1', port }), {
        links: LINKS,
      })
      const own = running.status().listening!.filter(one => one.service !== 'store' || service === 'store')
      expect(new Set(own.map(one => `${one.service} ${one.kernel ?? one.address}`))).toEqual(
        new Set([`${service} 127.0.0.1`]),
      )
      const placesOf = (all: typeof own) =>
        new Set(all.map(one => `${one.protocol} ${one.kernel} ${one.address} ${one.port}`))
      expect(placesOf([...(await describeAccess(running)).ports])).toEqual(
        placesOf([...running.status().listening!]),
      )
      await expect(running.network.openStream({ address: '10.0.0.1', port })).rejects.toMatchObject({
        code: 'ERR_CONN_REFUSED',
      })
    },
  )

  it('a member with links is refused such an address, and without one it listens on them', async () => {
    const bound = { kernel: true, address: '127.0.0.1' }
    for (const services of [stateMachines!(bound), GUARDED['store']!({ ...bound, replicated: true })])
      expect(() => configOf(services, { links: LINKS })).toThrow('leave this out')
    const port = await freePort()
    const running = await start(GUARDED['store']!({ kernel: true, replicated: true, port }), { links: LINKS })
    expect(formatServices(FEATURES, running.config.services, 'tcp', [], running.status().listening)).toBe(
      `store ${port}/tcp+udp, store on the kernel's 127.0.0.1 port ${port}/tcp+udp`,
    )
  })

  it("the status lists the web UI's port of the machine", async () => {
    const port = await freePort()
    const running = await start({ view: { port } })
    expect(formatServices(FEATURES, running.config.services, 'tcp', [], running.status().listening)).toBe(
      `view on the node's 127.0.0.1 port ${port}/tcp, view on the kernel's 127.0.0.1 port ${port}/tcp`,
    )
  })
})
