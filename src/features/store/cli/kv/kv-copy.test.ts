// @module-tag long
/** A store is copied to a folder, and from there to another store. */

import { cpSync, existsSync, mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest'
import { StoreNode } from '../../../../../test/support/cli/store-node.ts'
import { Leases } from '../../../../distributed/store/lease/leases.ts'
import { canBootstrap } from '../../../../distributed/store/replication/bootstrap.ts'
import { openStore } from '../../../../distributed/store/server/open.ts'
import { STORE_WORDING } from '../../../../distributed/store/server/wording.ts'
import { missing, skipFor } from '../../../../stack/host/testing/requirements.ts'
import { createTimers } from '../../../../stack/machine/deadline.ts'
import { HostMachine } from '../../../../stack/machine/host.ts'
import { makeBackup, openBackup } from '../../backup/backup.ts'

const node = new StoreNode()
const run = node.run.bind(node)
beforeAll(() => node.start())
afterAll(() => node.end())

it('kv save and load: thousands of keys, large ones, and those of a lease', async () => {
  const folder = join(node.directory, 'copy')
  const own = await openStore(join(node.directory, 'source'))
  for (let i = 0; i < 1_234; i += 100)
    await own.transact(txn => {
      for (let j = i; j < Math.min(i + 100, 1_234); j++) txn.put(`k${j}`, `${j}`)
    })
  for (let i = 0; i < 5; i++)
    await own.put(`large${i}`, new Uint8Array(i === 3 ? 1_572_864 : 700_000).fill(i))
  const machine = new HostMachine()
  const lease = await new Leases(own, { clock: machine.clock, timers: createTimers(machine) }).acquire(
    'held',
    {
      ttlMs: 600_000,
    },
  )
  await own.put('of the lease', 'x', { lease: lease.holder.lease })
  await own.close()
  expect((await run(['kv', 'load', 'n1', join(node.directory, 'source')])).stderr).toContain(
    'add --lease-ttl',
  )
  expect(
    (await run(['kv', 'load', '--lease-ttl=60s', 'n1', join(node.directory, 'source')])).stdout,
  ).toContain('1239 keys loaded')
  expect(await run(['kv', 'load', '--lease-ttl=60s', 'n1', join(node.directory, 'source')])).toMatchObject({
    code: 1,
  })
  expect((await run(['kv', 'save', 'n1', folder])).stdout).toBe(`1239 keys saved in ${folder}\n`)
  expect((await run(['kv', 'save', 'n1', folder])).stderr).toContain('already exists')
  const backup = await openBackup(folder)
  await backup.close()
  expect(backup.leased).toMatchObject([
    { key: expect.stringMatching(/^lease\/held\//) },
    { key: 'of the lease', ttlMs: 600_000 },
  ])
  const copy = await openStore(folder)
  expect((await copy.get('k1233'))!.value).toEqual(new TextEncoder().encode('1233'))
  expect((await copy.get('large4'))!.value).toEqual(new Uint8Array(700_000).fill(4))
  await copy.close()
})

it('kv load --replace: only the keys of the copy are left, far above all earlier revisions, each time', async () => {
  const folder = join(node.directory, 'small')
  const own = await openStore(folder)
  await own.put('k1', 'saved')
  await own.close()
  const load = async (): Promise<number> =>
    JSON.parse((await run(['kv', 'load', '--lease-ttl=60s', 'n1', folder, '--replace', '--json'])).stdout)
      .result.revision
  const first = await load()
  expect(first).toBeGreaterThan(1e15)
  expect((await load()) - first).toBeGreaterThanOrEqual(1e6)
  const { entries } = JSON.parse((await run('kv list n1 --json')).stdout).result
  // Keys with a lease outlast a load.
  expect(entries).toMatchObject([
    { key: 'k1', value: 'saved' },
    { key: expect.stringMatching(/^lease\//) },
    { key: 'of the lease' },
  ])
})

it('kv load refuses a folder that is not a copy and a file that is no snapshot', async () => {
  const empty = join(node.directory, 'empty')
  mkdirSync(empty)
  expect((await run(['kv', 'load', '--lease-ttl=60s', 'n1', empty, '--replace'])).stderr).toContain(
    'is not a copy of a store',
  )
  expect(readdirSync(empty)).toEqual([])
  expect(
    (await run(['kv', 'load', '--lease-ttl=60s', 'n1', join(node.directory, 'n1.yaml'), '--replace'])).stderr,
  ).toContain('is not a complete etcd snapshot')
})

const namesLike = (start: string): string[] =>
  readdirSync(node.directory).filter(name => name.startsWith(start))

it('a kv save that fails or is interrupted leaves nothing, and can be repeated', async () => {
  const folder = join(node.directory, 'nightly')
  expect(await run(['kv', 'save', 'down', folder])).toMatchObject({ code: 1 })
  expect((await run(['kv', 'save', 'n1', folder], { signal: AbortSignal.abort() })).code).not.toBe(0)
  const halfway = makeBackup(folder, async copy => {
    await copy.put('first', '1')
    throw new Error('the node was killed')
  })
  await expect(halfway).rejects.toThrow('killed')
  expect(namesLike('nightly')).toEqual([])
  expect(await run(['kv', 'save', 'n1', `${folder}/`])).toMatchObject({ code: 0 })
  expect(namesLike('nightly')).toEqual(['nightly'])
})

it('the folder of a killed kv save is refused, and replaced by the next one', async () => {
  const left = join(node.directory, 'killed.partial')
  await makeBackup(join(node.directory, 'running'), async copy => {
    await copy.put('first', '1')
    cpSync(join(node.directory, 'running.partial'), left, { recursive: true })
    expect(await run(['kv', 'save', 'n1', join(node.directory, 'running')])).toMatchObject({ code: 1 })
    return { stores: [1n], leased: [] }
  })
  const incomplete = expect.stringContaining('incomplete backup')
  expect(await run(['kv', 'load', '--lease-ttl=60s', 'n1', left, '--replace'])).toMatchObject({
    code: 1,
    stderr: incomplete,
  })
  expect(await run(['journal', 'verify', left])).toMatchObject({ code: 3, stdout: incomplete })
  const file = join(node.directory, 'other.yaml')
  writeFileSync(
    file,
    `{version: 1, name: store, arena: {size: 16MiB}, services: {store: {directory: ${left}}}}`,
  )
  expect((await run(['node', 'run', file])).stderr).toEqual(incomplete)
  expect((await run(['kv', 'save', 'n1', join(node.directory, 'killed')])).stdout).toContain('1 key saved')
  expect(namesLike('killed')).toEqual(['killed'])
  expect(await run(['journal', 'verify', join(node.directory, 'killed')])).toMatchObject({ code: 0 })
})

it('kv save leaves a folder alone that only has the name of its draft', async () => {
  const other = join(node.directory, 'mine.partial')
  mkdirSync(other)
  writeFileSync(join(other, 'notes'), '')
  expect((await run(['kv', 'save', 'n1', join(node.directory, 'mine')])).stderr).toContain('already exists')
  expect(readdirSync(other)).toEqual(['notes'])
  expect(await run(['journal', 'verify', other])).toMatchObject({ code: 3 })
})

it('kv init lets a store begin in a folder that exists, and leaves a store alone', async () => {
  const folder = join(node.directory, 'disk')
  expect(await run(['kv', 'init', folder])).toMatchObject({ code: 1 })
  expect(existsSync(folder)).toBe(false)
  mkdirSync(folder)
  const { disk } = new HostMachine().beginLife()
  await expect(canBootstrap(disk, folder, STORE_WORDING)).rejects.toMatchObject({
    hint: expect.stringContaining(`putnext kv init ${folder}`),
  })
  expect(await run(['kv', 'init', folder])).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('same file system'),
  })
  expect(await canBootstrap(disk, folder, STORE_WORDING)).toBe(true)
  expect((await run(['kv', 'init', node.folder])).stderr).toContain('has a store already')
})

it('under sudo, the new folders above a backup belong to the user who typed it', async context => {
  skipFor(context, missing('root'))
  vi.stubEnv('SUDO_UID', '1234')
  onTestFinished(() => void vi.unstubAllEnvs())
  const at = (name: string): string => join(node.directory, name)
  await expect(makeBackup(at('out/b1'), () => Promise.reject(new Error('lost')))).rejects.toThrow('lost')
  await makeBackup(at('out/deep/er/b2'), async () => ({ stores: [], leased: [] }))
  const owners = ['.', 'out', 'out/deep', 'out/deep/er', 'out/deep/er/b2'].map(name => statSync(at(name)).uid)
  expect(owners).toEqual([0, 1_234, 1_234, 1_234, 1_234])
})
