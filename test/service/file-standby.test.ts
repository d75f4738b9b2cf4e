/** A pair of file servers that lose what they need to serve. Time is virtual, but the files are on the host's disk. */

import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { stat } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, describe, expect, it } from 'vitest'
import { RpcClient } from '../../src/distributed/rpc/index.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { Files } from '../../src/features/nfs/client/index.ts'
import { LEASES_FILE } from '../../src/features/nfs/service/export-key.ts'
import { milliseconds } from '../../src/stack/base/time.ts'
import type { Impair } from '../../src/stack/module/impair/impair.ts'
import { HANG_MS } from '../support/until.ts'

const V4 = { virtual: '10.9.0.100', host: '10.9.0.100', at: (n: number) => `10.9.0.${n}/24` }
const V6 = { virtual: 'fd09::100', host: '[fd09::100]', at: (n: number) => `fd09::${n}/64` }

let world: World
let folder: string
let family = V4
let files: Files

const start = (name: string, config: object) =>
  world.start(
    checkNodeConfig({
      version: 1,
      from: 'anyone',
      name,
      arena: { size: '32MiB' },
      control: false,
      ...config,
    }),
  )
const wire = (name: string, to: string, more: object = {}) => ({ name, driver: 'wire', wire: to, ...more })
const front = (n: number) =>
  wire('front', `front${n}`, { ethernet: true, addresses: [family.at(n)], modules: ['impair'] })

/** Each server reaches the shared directory by its own path, and the store by its own link. */
async function startServer(n: number, hasFront = true): Promise<void> {
  const nfs = {
    exports: { data: { directory: join(folder, `path${n}`), squash: 'none' } },
    store: `10.0.${n}.9`,
    virtualAddress: family.virtual,
  }
  const back = wire('back', `back${n}`, { addresses: [`10.0.${n}.1/24`], modules: ['impair'] })
  await start(`s${n}`, { links: hasFront ? [back, front(n)] : [back], services: { nfs } })
}

const linkOf = (node: string, link: string) => world.node(node).links.get(link)!
const mount = (n: number): void => symlinkSync('data', join(folder, `path${n}`))
const unmount = (n: number): void => rmSync(join(folder, `path${n}`))

function setImpairment(n: number, link: string, inward: object, outward = inward): void {
  const { queue } = linkOf(`s${n}`, link)
    .stream.instances()
    .find(each => each.queue.info.name === 'impair')!
  const impair = queue.state as Impair
  const { options } = impair
  impair.change({ ...options, in: { ...options.in, ...inward }, out: { ...options.out, ...outward } })
}

const setCut = (n: number, partition: boolean): void => setImpairment(n, 'front', { partition })

const said = (n: number, event: string): string[] =>
  world
    .node(`s${n}`)
    .events.since()
    .flatMap(({ name, text }) => (name === event ? [text] : []))
const healthOf = (n: number): string | undefined => world.node(`s${n}`).status().unhealthyServices?.['nfs']
const holders = (): string =>
  world.nodes
    .filter(node => node.network.linkOf?.(family.virtual)?.isHeld)
    .map(({ name }) => name)
    .join()

/** Lets virtual time pass in steps, and gives the host's disk a turn after each. */
async function run(ms: number): Promise<void> {
  for (let left = ms; left > 0; left -= 50) {
    await world.run(50)
    await stat(folder)
    expect(holders()).not.toContain(',')
  }
}

async function until(isSo: () => boolean): Promise<void> {
  for (const end = performance.now() + HANG_MS; !isSo() && performance.now() < end;) await run(50)
  expect(isSo()).toBe(true)
}

async function done<T>(work: Promise<T>): Promise<T> {
  let isOver = false
  void Promise.allSettled([work]).then(() => {
    isOver = true
  })
  await until(() => isOver)
  return work
}

/** Waits for a server to be the active one, and uses it through the client that has been there from the start. */
async function expectServing(n: number): Promise<void> {
  await until(() => holders() === `s${n}`)
  const text = `at ${world.nowMs}`
  await done(files.write('note', text))
  expect(Buffer.from(await done(files.read('note'))).toString()).toBe(text)
  expect([holders(), healthOf(n)]).toEqual([`s${n}`, undefined])
}

async function begin(addresses = V4): Promise<void> {
  family = addresses
  world = new World()
  folder = mkdtempSync(join(tmpdir(), 'putnext-standby-'))
  mkdirSync(join(folder, 'data'))
  const ports = [1, 2, 3].map(n => wire(`p${n}`, `front${n}`, { ethernet: true }))
  await start('switch', { kind: 'switch', links: ports })
  const links = [1, 2].map(n => wire(`b${n}`, `back${n}`, { addresses: [`10.0.${n}.9/24`] }))
  await start('keeper', { links, services: { store: { directory: 'store' } } })
  const client = await start('client', { links: [front(3)] })
  mount(1)
  await startServer(1)
  await until(() => said(1, 'nfs.serving').length > 0)
  await run(2_000)
  files = await done(Files.connect(client, `nfs://${family.host}:2049/data`, { patienceMs: 3_600_000 }))
  await done(files.list(''))
}

async function beginPair(addresses = V4): Promise<void> {
  await begin(addresses)
  mount(2)
  await startServer(2)
  await until(() => said(2, 'nfs.waits').length > 0)
}

afterEach(async () => {
  files.close()
  // The store last: the others give their leases back.
  for (const node of world.nodes.toReversed()) await done(node.close())
  await world.end()
  rmSync(folder, { recursive: true })
})

describe('file servers and their links', () => {
  it.each([V4, V6])(
    'the server of $virtual gives way only to a standby that could serve',
    async addresses => {
      await beginPair(addresses)
      setCut(1, true)
      await run(1_000)
      expect(healthOf(1)).toBe(`the link front of ${family.virtual} is down`)
      expect(said(1, 'nfs.turn-lost')).toEqual([`this node does not serve files any more: ${healthOf(1)}`])
      await expectServing(2)
      setCut(2, true)
      await run(3_000)
      expect(holders()).toBe('s2')
      setCut(1, false)
      await expectServing(1)
      setCut(2, false)
      await run(3_000)
      expect([holders(), healthOf(2)]).toEqual(['s1', undefined])
      await done(world.node('s1').close())
      await expectServing(2)
    },
  )

  it('a brief loss of the link moves nothing, and a flapping link moves the service once', async () => {
    await beginPair()
    const flap = async (): Promise<void> => {
      setCut(1, true)
      await run(300)
      setCut(1, false)
      await run(200)
    }
    await flap()
    await run(3_000)
    expect(holders()).toBe('s1')
    for (let times = 0; times < 10; times++) await flap()
    await expectServing(2)
    expect([1, 2].map(n => said(n, 'nfs.serving').length)).toEqual([1, 1])
  })

  it('a link that was removed is not replaced by the link to the store', async () => {
    await beginPair()
    world.node('s1').removeLink('front')
    await expectServing(2)
    expect(healthOf(1)).toBe('the link front of 10.9.0.100 is gone, or has lost its subnet')
  })

  it('a lone server keeps its lease without a link, and takes its address again on a new link', async () => {
    await begin()
    setCut(1, true)
    await run(3_000)
    expect(holders()).toBe('s1')
    const node = world.node('s1')
    const { config } = linkOf('s1', 'front')
    node.removeLink('front')
    const hub = world.node('switch')
    const port = linkOf('switch', 'p1').config
    hub.removeLink('p1')
    hub.addLink(port)
    node.addLink(config)
    await expectServing(1)
    expect(said(1, 'nfs.turn-lost')).toEqual([])
  })

  it('a server without its link takes a free lease, serves at its other address, and announces itself later', async () => {
    await beginPair()
    setCut(1, true)
    await expectServing(2)
    await done(world.node('s2').close())
    await until(() => said(1, 'nfs.serving').length === 2)
    const near = await done(Files.connect(world.node('keeper'), 'nfs://10.0.1.1:2049/data'))
    await done(near.write('near', 'by'))
    near.close()
    setCut(1, false)
    await run(500)
    // The client last heard of the address from the other server.
    const place = { address: family.virtual, port: 2049, transport: 'tcp' } as const
    const rpc = await world.until(RpcClient.connect(world.node('client'), place), 500)
    rpc.close()
    await expectServing(1)
    expect(said(1, 'nfs.turn-lost')).toHaveLength(1)
  })

  it('a server that starts without the subnet of the virtual address says so, and keeps the lease from nobody', async () => {
    await begin()
    mount(2)
    await startServer(2, false)
    await run(2_000)
    expect(healthOf(2)).toContain('no link has the subnet of 10.9.0.100')
    await done(world.node('s1').close())
    await until(() => holders() === 's2')
    await world.stop('s1')
    await startServer(1)
    await expectServing(1)
  })

  it('a link that is cut one way moves the service, also at a round trip of 600 ms to the store', async () => {
    await beginPair()
    for (const n of [1, 2]) setImpairment(n, 'back', { delay: milliseconds(300) })
    await run(20_000)
    expect([holders(), healthOf(1), healthOf(2)]).toEqual(['s1', undefined, undefined])
    setImpairment(1, 'front', { partition: true }, {})
    await expectServing(2)
    setImpairment(2, 'front', {}, { partition: true })
    await run(5_000)
    expect([holders(), said(2, 'nfs.turn-lost')]).toEqual(['s2', []])
    setCut(1, false)
    await expectServing(1)
  })

  it('a standby without its store is unhealthy', async () => {
    await beginPair()
    world.node('keeper').removeLink('b2')
    await run(16_000)
    expect([healthOf(1), healthOf(2)]).toEqual([undefined, 'the store of its lease does not answer'])
  })
})

describe('file servers and their directories', () => {
  it('a standby without its directory says so, and stands by once it has it', async () => {
    await begin()
    await startServer(2)
    await until(() => said(2, 'nfs.unhealthy').length > 0)
    expect(healthOf(2)).toBe(`export data: there is no directory ${folder}/path2`)
    expect(said(2, 'nfs.unhealthy')).toEqual([`this node cannot serve files: ${healthOf(2)}`])
    unmount(1)
    await until(() => healthOf(1) !== undefined)
    await run(3_000)
    expect(holders()).toBe('s1')
    mount(2)
    await expectServing(2)
    expect(said(2, 'nfs.not-serving')).toEqual([])
    mount(1)
    unmount(2)
    await expectServing(1)
  })

  it('a lone server serves a directory that has replaced its own', async () => {
    await begin()
    renameSync(join(folder, 'data'), join(folder, 'old'))
    mkdirSync(join(folder, 'data/new'), { recursive: true })
    await until(() => said(1, 'nfs.serving').length === 2)
    const fresh = await done(Files.connect(world.node('client'), `nfs://${family.host}:2049/data`))
    expect((await done(fresh.list(''))).map(({ name }) => name)).toEqual(['new'])
    fresh.close()
  })

  it('the next server waits for cache leases that were granted by a clock far behind its own', async () => {
    await beginPair()
    const mark = join(folder, 'data', LEASES_FILE)
    writeFileSync(mark, '')
    utimesSync(mark, 1, 1)
    setCut(1, true)
    await until(() => holders() === 's2')
    const sinceMs = world.nowMs
    await done(files.mkdir('made'))
    expect(world.nowMs - sinceMs).toBeGreaterThan(5_900)
    await until(() => !existsSync(mark))
  })
})
