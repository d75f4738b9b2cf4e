// @module-tag long
/** Losing a store: the rescue from one member, and a centre whose store is restored. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { StoreNode } from '../../../../../test/support/cli/store-node.ts'
import { until } from '../../../../../test/support/until.ts'
import { openStore } from '../../../../distributed/store/server/open.ts'
import { CENTRE_MARK } from '../../../../distributed/store/users/centre-keys.ts'

let node: StoreNode
const stops: (() => Promise<unknown>)[] = []
beforeEach(() => {
  node = new StoreNode()
})
afterEach(async () => {
  for (const stop of stops.splice(0)) await stop()
  await node.end()
  vi.unstubAllEnvs()
})

/** @returns a function that stops it */
async function startMember(name: string): Promise<() => Promise<unknown>> {
  const file = join(node.directory, `${name}.yaml`)
  const store = `{directory: ${name}-data, replicated: true, electionMs: 100, segmentBytes: 64KiB, snapshotBytes: 1KiB}`
  writeFileSync(file, `version: 1\nname: ${name}\narena: {size: 16MiB}\nservices: {store: ${store}}\n`)
  const abort = new AbortController()
  const ended = node.run(['node', 'run', file], { signal: abort.signal })
  await until(async () => (await node.run(`node status ${name}`)).code === 0)
  const stop = (): Promise<unknown> => {
    abort.abort()
    return ended
  }
  stops.push(stop)
  return stop
}

it('nodes without links are not told that they share a store', async () => {
  await Promise.all(['lone1', 'lone2'].map(startMember))
  const refused = (name: string) => ({ code: 1, stderr: expect.stringContaining(`${name} has no address`) })
  expect(await node.run('cluster found lone1 lone2')).toMatchObject(refused('lone1'))
  expect(await node.run('cluster found lone1')).toMatchObject({ code: 0 })
  expect(await node.run('cluster add lone1 lone2')).toMatchObject(refused('lone2'))
})

it('kv save --survivor has the snapshot, the log behind it and the groups of a member', async () => {
  const stop = await startMember('m1')
  const [directory, folder] = [join(node.directory, 'm1-data'), join(node.directory, 'rescue')]
  const save = ['kv', 'save', '--survivor', directory, folder]
  expect((await node.run(save)).stderr).toContain('has no data of a store')
  await node.run('cluster found m1')
  await node.run(['kv', 'put', 'm1', 'early', 'x'.repeat(2_000)])
  await until(async () => (await node.run(['journal', 'verify', directory])).stdout.includes('snapshot'))
  await node.run('kv put m1 late 2')
  await node.run('group allow m1 shop stock/')
  const [id] = (await node.run('kv id m1 --succeeds 7')).stdout.split('\n')
  await stop()
  expect(await node.run(save)).toMatchObject({
    stdout: `2 keys saved in ${folder}\n`,
    stderr: expect.stringMatching(/may lack acknowledged changes.*1 group/s),
  })
  await node.start()
  await node.run(['kv', 'load', '--lease-ttl=60s', 'n1', folder])
  expect((await node.run('kv get n1 late')).stdout).toBe('2\n')
  expect((await node.run('kv id n1')).stdout).toContain(`succeeds ${id}\nsucceeds 7\n`)
})

it('a centre reads a restored store again, and not before the load is complete', async () => {
  await node.start(', centre: {leaseMs: 1500}')
  const env = { PUTNEXT_STATE_DIR: node.directory, PUTNEXT_CENTRE: 'n1', PUTNEXT_TICKET_DIR: 'none' }
  const ask = (line: string) => node.run(line, { env })
  const folder = join(node.directory, 'copy')
  await until(async () => (await ask('config set role=web limits.ttl=33')).code === 0)
  await node.run(['kv', 'save', 'n1', folder])
  await until(async () => (await ask('config set role=web limits.ttl=44')).code === 0)

  // A load breaks off at this key.
  const broken = await openStore(join(node.directory, 'broken'))
  await broken.put('centre/loading', '')
  await broken.close()
  expect(
    await node.run(['kv', 'load', '--lease-ttl=60s', 'n1', join(node.directory, 'broken'), '--replace']),
  ).toMatchObject({
    code: 1,
  })
  await until(async () => (await ask('config export')).stderr.includes('only part of a backup'))
  expect((await node.run(['kv', 'save', 'n1', `${folder}2`])).stderr).toContain('only part of a backup')

  expect(await node.run(['kv', 'load', '--lease-ttl=60s', 'n1', folder, '--replace'])).toMatchObject({
    code: 0,
  })
  await until(async () => (await ask('config export')).stdout.includes('ttl: 33'))
})

it.each([
  ['its own store', '{ directory: data }'],
  ['a store in etcd', '"etcd://10.5.0.9:2379"'],
])('under trust, a centre with %s follows a load, which an ordinary node may not make', async (_, store) => {
  const [file, folder] = [join(node.directory, 'lab.yaml'), join(node.directory, 'copy')]
  const db = 'trust: false, centre: false, services: { store: { directory: etcd }, etcd: true }'
  writeFileSync(
    file,
    `{ version: 1, name: shop, ethernet: true, trust: { plain: [10.5.0.9] }, centre: c1,
      links: [db -- switch, c1 -- switch, n1 -- switch],
      nodes: { switch: { kind: switch }, db: { addresses: [10.5.0.9/24], ${db} }, n1: { addresses: [10.5.0.2/24] },
        c1: { addresses: [10.5.0.1/24], services: { store: ${store}, centre: { leaseMs: 3000 } } } } }`,
  )
  const env = { PUTNEXT_STATE_DIR: node.directory, PUTNEXT_CENTRE: 'shop/c1', PUTNEXT_TICKET_DIR: 'none' }
  const ask = (line: string) => node.run(line, { env })
  const abort = new AbortController()
  // Labs take their folder from the process.
  vi.stubEnv('PUTNEXT_STATE_DIR', node.directory)
  const ended = node.run(['lab', 'up', file, '--mode', 'inproc'], { env, signal: abort.signal })
  stops.push(() => {
    abort.abort()
    return ended
  })
  await until(async () => (await ask('config set role=web limits.ttl=33')).code === 0)
  await until(async () => (await ask(`kv save shop/c1 ${folder}`)).code === 0)
  await until(async () => (await ask('config set role=web limits.ttl=44')).code === 0)
  const refused = await ask(`kv load --lease-ttl=60s 10.5.0.1 ${folder} --replace --node shop/n1`)
  expect(refused.stderr).toContain('permission denied')
  await until(async () => (await ask('config export')).stdout.includes('ttl: 44'))
  expect(await ask(`kv load --lease-ttl=60s shop/c1 ${folder} --replace`)).toMatchObject({ code: 0 })
  await until(async () => (await ask('config export')).stdout.includes('ttl: 33'))
})

it("a copy from before the site had a centre leaves the centre's keys reserved", async () => {
  await node.start()
  const folder = join(node.directory, 'early')
  await node.run(['kv', 'save', 'n1', folder])
  await node.run(['kv', 'put', 'n1', CENTRE_MARK, 'set'])
  expect(await node.run(['kv', 'load', '--lease-ttl=60s', 'n1', folder, '--replace'])).toMatchObject({
    code: 0,
  })
  expect((await node.run(['kv', 'get', 'n1', CENTRE_MARK])).stdout).toBe('set\n')
})
