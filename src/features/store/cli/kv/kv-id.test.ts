// @module-tag long
/** A backup names its store, and the store that loads it records whose successor it is. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { StoreNode } from '../../../../../test/support/cli/store-node.ts'
import { openStore } from '../../../../distributed/store/server/open.ts'

const [a, b, c] = [new StoreNode(), new StoreNode(), new StoreNode()] as const
beforeAll(() => Promise.all([a, b, c].map(node => node.start())))
afterAll(() => Promise.all([a, b, c].map(node => node.end())))

const identity = async (
  node: StoreNode,
  ...more: string[]
): Promise<{ id: string; predecessors: string[] }> =>
  JSON.parse((await node.run(['kv', 'id', 'n1', '--json', ...more])).stdout).result
const load = (node: StoreNode, folder: string, ...more: string[]) =>
  node.run(['kv', 'load', '--lease-ttl=60s', 'n1', folder, '--replace', ...more])
const predecessors = async (node: StoreNode): Promise<string[]> => (await identity(node)).predecessors

let backups = 0
async function save(node: StoreNode): Promise<string> {
  const folder = join(node.directory, `backup${backups++}`)
  expect(await node.run(['kv', 'save', 'n1', folder])).toMatchObject({ code: 0 })
  return folder
}

it('a chain of restores names every earlier store, and a store never succeeds itself', async () => {
  const [idA, idB] = [(await identity(a)).id, (await identity(b)).id]
  expect((await a.run('kv id n1')).stdout).toBe(`${idA}\n`)
  const ofA = await save(a)
  await load(a, ofA)
  expect(await predecessors(a)).toEqual([])
  expect((await load(b, ofA)).stderr).toContain(`clients of store ${idA} continue with this one`)
  const ofB = await save(b)
  await load(b, ofB)
  expect(await predecessors(b)).toEqual([idA])
  await load(c, ofB)
  expect((await c.run('kv id n1')).stdout).toContain(`succeeds ${idB}\nsucceeds ${idA}\n`)
  // The keys of b are gone again, so its clients must not come here.
  await load(c, ofA)
  expect(await predecessors(c)).toEqual([idA])
  await load(c, ofA, '--succeeds', 'none')
  expect(await predecessors(c)).toEqual([])
})

it('a store that has only part of a backup succeeds no store', async () => {
  const folder = await save(a)
  await load(b, folder)
  expect(await predecessors(b)).toHaveLength(1)
  const broken = await openStore(folder)
  // A load breaks off at this key.
  await broken.put('centre/loading', '')
  await broken.close()
  expect(await load(b, folder)).toMatchObject({ code: 1 })
  expect(await predecessors(b)).toEqual([])
})

it('the operator names the store of a backup that names none, at the load or later', async () => {
  const folder = await save(a)
  rmSync(join(folder, 'origin.json'))
  expect((await load(c, folder)).stderr).toContain('putnext kv id NODE --succeeds ID')
  expect((await load(c, folder, '--succeeds', '7')).stderr).not.toContain('refuse')
  expect((await identity(c, '--succeeds', '8,0xffffffffffffffff')).predecessors).toEqual(['8', '-1', '7'])
  const many = Array.from({ length: 70 }, (_, i) => `${100 + i}`)
  expect(await load(c, folder, '--succeeds', many.join())).toMatchObject({ code: 2 })
  for (const id of ['n2', '0', '1e3', '', `${2n ** 64n}`])
    expect((await load(c, folder, `--succeeds=${id}`)).stderr).toContain('is not the id of a store')
  expect(await predecessors(c)).toEqual(['8', '-1', '7'])
})

it('a store that is named as a successor continues above the revisions of the lost one', async () => {
  const fresh = new StoreNode()
  await fresh.start()
  await identity(fresh, '--succeeds', '7')
  const { revision } = JSON.parse((await fresh.run('kv put n1 k v --json')).stdout).result
  await fresh.end()
  expect(Number(revision)).toBeGreaterThan(1e15)
})

it('a backup whose origin is damaged, or of a later format, is refused', async () => {
  const folder = await save(a)
  const file = join(folder, 'origin.json')
  const text = readFileSync(file, 'utf8')
  for (const [changed, message] of [
    [text.slice(0, 20), 'is damaged'],
    [text.replace(/"\d+"/, '"x"'), 'is damaged'],
    [text.replace('"format":1', '"format":2'), 'has format 2'],
  ] as const) {
    writeFileSync(file, changed)
    expect(await load(c, folder)).toMatchObject({ code: 1, stderr: expect.stringContaining(message) })
  }
})
