/** Exceptions in the callbacks of RPC, stores, clusters and services. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect } from 'vitest'
import { balanced } from '../../src/distributed/cluster/assign.ts'
import { Member, type MemberOptions } from '../../src/distributed/cluster/member.ts'
import { RpcClient, RpcServer, type RpcServerOptions, rpcHandler } from '../../src/distributed/rpc/index.ts'
import { xdrInt } from '../../src/distributed/rpc/xdr/index.ts'
import { connectStore } from '../../src/distributed/store/index.ts'
import { Leases } from '../../src/distributed/store/lease/leases.ts'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { connectJobs } from '../../src/features/cluster/service/jobs/client.ts'
import { HostedService, type HostOptions } from '../../src/features/cluster/service/moving/hosted-service.ts'
import { Objects } from '../../src/features/cluster/service/objects/objects.ts'
import { Names } from '../../src/features/naming/service/names.ts'
import { copyFiles } from '../../src/features/nfs/client/index.ts'
import { anyAborted } from '../../src/stack/base/delay.ts'
import { Served } from '../support/nfs/served.ts'
import { TestAuthority } from '../support/trust.ts'
import { BUG, type Case, type Scene, testCases } from './table.ts'

const PROGRAM = { program: 0x2000_0200, version: 1 }
const ECHO = { ...PROGRAM, name: 'ECHO', procedure: 1, isIdempotent: true, argument: xdrInt, result: xdrInt }
const HERE = { address: '127.0.0.1', port: 7000, transport: 'tcp' } as const
const serviceOf = (handle: Parameters<typeof rpcHandler<number, number>>[1] = number => number) => ({
  ...PROGRAM,
  name: 'TEST',
  handlers: [rpcHandler(ECHO, handle)],
})

const folder = mkdtempSync(join(tmpdir(), 'putnext-callbacks-'))
afterAll(() => rmSync(folder, { recursive: true }))

interface RpcParts {
  readonly node?: object
  readonly server?: RpcServerOptions
  readonly client?: object
  readonly handle?: Parameters<typeof serviceOf>[0]
  readonly procedure?: typeof ECHO
}

/** Makes two calls. @returns their results, or their errors */
async function callTwice(scene: Scene, parts: RpcParts): Promise<unknown[]> {
  const node = await scene.start(parts.node)
  const { world } = scene
  const server = new RpcServer(node, parts.server)
  server.add(serviceOf(parts.handle))
  await world.until(server.listen({ address: HERE.address, port: HERE.port }))
  const client = await world.until(RpcClient.connect(node, { ...HERE, ...parts.client }))
  const call = (number: number) =>
    world.until(client.call(parts.procedure ?? ECHO, number).catch(error => error))
  const results = [await call(1), await call(2)]
  client.close()
  await world.until(server.close())
  await world.run(1)
  return results
}

/** A case in which the server's `onError` must get each exception. */
const toOnError = (name: string, partsOf: (scene: Scene) => RpcParts): Case => [
  name,
  'handled',
  async scene => {
    const parts = partsOf(scene)
    const errors: unknown[] = []
    await callTwice(scene, { ...parts, server: { ...parts.server, onError: error => errors.push(error) } })
    expect(errors).toEqual(Array(scene.throws).fill(scene.error))
  },
]

const RPC: Case[] = [
  toOnError('an RPC handler', ({ bug }) => ({ handle: bug })),
  toOnError('an async RPC handler', ({ bug }) => ({ handle: async () => bug() })),
  toOnError('a handler whose call was cancelled', ({ bug }) => ({
    client: { timeoutMs: 100 },
    handle: (_, { signal }) => anyAborted(signal).then(bug),
  })),
  toOnError('authenticate', ({ bug }) => ({ server: { authenticate: bug } })),
  toOnError('rule', ({ bug }) => ({
    node: { trust: new TestAuthority(() => Date.UTC(2026, 0)).config('n1') },
    server: { rule: bug },
  })),
  toOnError('secretWord', ({ bug }) => {
    // The server's constructor takes three words.
    let words = 0
    return {
      client: { ...PROGRAM, atMostOnce: true },
      procedure: { ...ECHO, isIdempotent: false },
      server: { secretWord: () => (++words > 3 ? bug() : words) },
    }
  }),
  [
    'an RPC handler without onError',
    'warning',
    async scene => void (await callTwice(scene, { handle: scene.bug })),
  ],
  [
    'onError of RpcServer',
    'uncaught',
    async scene => {
      const results = await callTwice(scene, { handle: () => expect.fail(), server: { onError: scene.bug } })
      expect(results).toMatchObject([{ status: 'SYSTEM_ERR' }, { status: 'SYSTEM_ERR' }])
    },
  ],
  [
    'trace of RpcClient and RpcServer',
    'uncaught',
    async scene => {
      const options = { trace: scene.bug }
      expect(await callTwice(scene, { server: options, client: options })).toEqual([1, 2])
      expect(scene.throws).toBe(4)
    },
  ],
  [
    "a result's codec",
    'handled',
    async scene => {
      const results = await callTwice(scene, {
        procedure: { ...ECHO, result: { ...xdrInt, decode: scene.bug } },
      })
      expect(results).toMatchObject([{ cause: scene.error }, { cause: scene.error }])
    },
  ],
  [
    'lookup of a persistent RpcClient',
    'warning',
    async scene => {
      const lookup = async (): Promise<number> => scene.bugOnce() ?? HERE.port
      const client = { ...PROGRAM, port: undefined, lookup, persistent: true, lazy: true }
      expect(await callTwice(scene, { client })).toEqual([1, 2])
    },
  ],
  [
    'onGone of an exported object',
    'uncaught',
    async scene => {
      const node = await scene.start()
      const objects = await scene.world.until(Objects.open(node, { address: HERE.address, ttlMs: 100 }))
      for (let i = 0; i < 2; i++) objects.export(serviceOf(), scene.bug)
      await scene.world.run(1_000)
      for (let i = 0; i < 2; i++) objects.export(serviceOf(), scene.bug)
      await scene.world.until(objects.close())
      expect(scene.throws).toBe(4)
    },
  ],
  [
    'onChange of HeldCredentials',
    'uncaught',
    scene => {
      const credentials = new TestAuthority().credentials(null)
      credentials.onChange = scene.bug
      credentials.own = null
    },
  ],
]

async function startStore(scene: Scene) {
  const node = await scene.start({ services: { store: { directory: 'store' } } })
  const store = await scene.world.until(connectStore(node, { address: HERE.address }))
  return { node, store, world: scene.world }
}

/** Runs a member, which must finish a piece of work. */
async function work(scene: Scene, options: Partial<MemberOptions>, first = (): void => {}): Promise<void> {
  const { node, store, world } = await startStore(scene)
  const member = new Member(store, node.runtime, { cluster: 'c', name: 'm', ...options })
  const finished = new Promise<void>(resolve => void member.work('g', () => resolve(first())))
  await world.until(Promise.all([member.add('g', ['piece']), finished]), 10_000)
  await world.until(member.leave())
}

/** Offers a service for a second. @returns whether it runs then */
async function host(scene: Scene, options: Pick<HostOptions, 'module' | 'onEvent'>): Promise<boolean> {
  const { node, store, world } = await startStore(scene)
  const names = new Names(store, node.runtime, { name: 'n1', addresses: () => [HERE.address] })
  const service = new HostedService({ name: 's', node: 'n1', host: node, store, names, ...options })
  await world.run(1_000)
  const { isRunning } = service
  await world.until(service.close().then(() => names.close()))
  return isRunning
}

const CLUSTERS: Case[] = [
  [
    'the functions of transact, hold and act',
    'handled',
    async scene => {
      const { node, store, world } = await startStore(scene)
      const member = new Member(store, node.runtime, { cluster: 'c', name: 'm' })
      await world.run(1_000)
      for (const call of [
        () => store.transact(scene.bug),
        () => new Leases(store, node.runtime).hold('l', scene.bug),
        () => member.act('a', scene.bug),
      ])
        await expect(world.until(call())).rejects.toBe(scene.error)
      expect(scene.throws).toBe(3)
      await world.until(member.leave())
    },
  ],
  ['onView of Member', 'uncaught', scene => work(scene, { onView: scene.bug })],
  ['onEvent of Member', 'uncaught', scene => work(scene, { onEvent: scene.bug })],
  [
    'assign of Member',
    'uncaught',
    scene => work(scene, { assign: (...all) => scene.bugOnce() ?? balanced(...all) }),
  ],
  ['the program of Member.work', 'warning', scene => work(scene, {}, scene.bugOnce)],
  [
    'onView and the program of a Member with onEvent',
    'handled',
    async scene => {
      const names = new Set<string>()
      let runs = 0
      const onEvent = (_: string, name: string, text: string) => text.includes(BUG) && names.add(name)
      await work(scene, { onView: scene.bug, onEvent }, () => void (runs++ === 0 && scene.bug()))
      expect([...names]).toEqual(['member.failed', 'member.work-failed'])
    },
  ],
  [
    'the program of a piece that was stopped',
    'warning',
    async scene => {
      const { node, store, world } = await startStore(scene)
      const member = new Member(store, node.runtime, { cluster: 'c', name: 'm' })
      void member.work('g', ({ signal }) => anyAborted(signal).then(scene.bug))
      await world.until(member.add('g', ['piece']))
      await world.run(1_000)
      await world.until(member.leave())
    },
  ],
  [
    'the watchers and onEvent of Names',
    'uncaught',
    async scene => {
      const { node, store, world } = await startStore(scene)
      const names = new Names(store, node.runtime, { onEvent: scene.bug })
      const counts: number[] = []
      names.watch('web', scene.bug)
      names.watchAll(scene.bug)
      names.watch('web', ({ length }) => counts.push(length))
      await world.run(100)
      await world.until(names.register('web', { name: 'w', addresses: [HERE.address], port: 80 }))
      await world.run(100)
      expect(counts).toEqual([0, 1])
      await world.until(names.close())
    },
  ],
  [
    'start of a HostedService',
    'warning',
    async scene => expect(await host(scene, { module: { start: scene.bug } })).toBe(false),
  ],
  [
    'close of a HostedService',
    'warning',
    async scene => {
      const start = () => ({ services: [serviceOf()], close: scene.bug })
      expect(await host(scene, { module: { start } })).toBe(true)
    },
  ],
  [
    'onEvent of a HostedService',
    'uncaught',
    async scene => {
      const start = () => ({ services: [serviceOf()] })
      expect(await host(scene, { module: { start }, onEvent: scene.bug })).toBe(true)
    },
  ],
]

/** These services use the host's files and processes, so they run in real time. */
const HOSTS: Case[] = [
  [
    'onProgress of copyFiles',
    'handled',
    async scene => {
      const served = await Served.start()
      const files = await served.connect()
      writeFileSync(join(folder, 'file'), 'text')
      const copy = copyFiles(join(folder, 'file'), { files, path: 'copy' }, { onProgress: scene.bug })
      await expect(copy).rejects.toBe(scene.error)
      await served.end()
    },
  ],
  [
    'onWaiting of Files',
    'uncaught',
    async scene => {
      const served = await Served.start()
      const onWaiting = (): void => {
        served.isLocked = false
        scene.bug()
      }
      const files = await served.connect({ onWaiting })
      served.isLocked = true
      await files.write('file', 'text')
      await served.end()
    },
  ],
  [
    'onSending and onOutput of Jobs',
    'handled',
    async scene => {
      const services = {
        store: { directory: 'store' },
        member: { cluster: 'c' },
        jobs: { directory: 'jobs', cpus: 1 },
      }
      const node = await Node.start(checkNodeConfig({ version: 1, name: 'n1', services }), {
        directory: mkdtempSync(join(folder, 'node-')),
      })
      const jobs = await connectJobs(node, { address: HERE.address })
      const command = ['sh', '-c', 'echo out; echo err >&2']
      writeFileSync(join(folder, 'input'), 'text')
      const options = { files: [join(folder, 'input')], onSending: scene.bug }
      await expect(jobs.submit(command, options)).rejects.toBe(scene.error)
      const id = await jobs.submit(command)
      await jobs.wait(id)
      await expect(jobs.output(id, scene.bug)).rejects.toBe(scene.error)
      await jobs.output(id, () => {})
      expect(scene.throws).toBe(2)
      jobs.close()
      await node.close()
    },
  ],
]

testCases([...RPC, ...CLUSTERS, ...HOSTS])
