// @module-tag long
/** The store of a node that runs, by commands. */
import { afterAll, beforeAll, expect, it } from 'vitest'
import { StoreNode } from '../../../../../test/support/cli/store-node.ts'
import { openStore } from '../../../../distributed/store/server/open.ts'

const node = new StoreNode()
const run = node.run.bind(node)
const RAW = Buffer.from([0xff, 0xfe, 0, 0x0a])
beforeAll(async () => {
  const store = await openStore(node.folder, { name: 'n1' })
  await store.put('raw', RAW)
  await store.close()
  await node.start()
})
afterAll(() => node.end())

it('kv get gives bytes as they are, and base64 where only text goes', async () => {
  const { bytes } = await run('kv get n1 raw')
  expect(bytes).toEqual(Buffer.concat([RAW, Buffer.from('\n')]))
  const value = `base64:${RAW.toString('base64')}`
  expect(JSON.parse((await run('kv get n1 raw --json')).stdout).result.value).toBe(value)
  expect((await run('kv list n1 raw')).stdout).toBe(`raw = ${value}\n`)
  await run('kv remove n1 raw')
})

it('kv put, get, list, watch and remove', async () => {
  expect((await run(['kv', 'put', 'n1', 'größe', 'a b'])).stdout).toBe('revision 4\n')
  expect((await run('kv get n1 größe')).stdout).toBe('a b\n')
  expect(JSON.parse((await run('kv get n1 größe --json')).stdout).result).toEqual({
    key: 'größe',
    value: 'a b',
    revision: '4',
  })
  await run('kv put n1 color green')
  expect((await run('kv list n1')).stdout).toBe('color = green\ngröße = a b\n')
  expect((await run('kv list n1 g')).stdout).toBe('größe = a b\n')
  expect((await run('kv remove n1 color')).code).toBe(0)
  expect(await run('kv get n1 color')).toMatchObject({ code: 1, stdout: '' })
  const watching = new AbortController()
  const watched = run('kv watch n1 --since 4', { signal: watching.signal })
  await run('kv put n1 last 1')
  setTimeout(() => watching.abort(), 500)
  expect((await watched).stdout).toContain('4 größe = a b\n5 color = green\n6 color removed\n')
})

it('kv list has a line for each key, whatever that contains', async () => {
  const keys = [
    'odd/a\nodd/b = 1',
    'odd/a = b',
    'odd/a',
    'odd/\u001b[2J\u009b',
    'odd/ä "b" 👩‍🔬',
    'odd/a\u202eb',
  ]
  for (const key of keys) await run(['kv', 'put', 'n1', key, 'b = 1\n2'])
  expect((await run('kv list n1 odd/')).stdout.trim().split('\n')).toEqual([
    String.raw`"odd/\u001b[2J\u009b" = "b = 1\n2"`,
    String.raw`odd/a = "b = 1\n2"`,
    String.raw`"odd/a\nodd/b = 1" = "b = 1\n2"`,
    String.raw`"odd/a = b" = "b = 1\n2"`,
    String.raw`"odd/a\u202eb" = "b = 1\n2"`,
    String.raw`odd/ä "b" 👩‍🔬 = "b = 1\n2"`,
  ])
  const { entries } = JSON.parse((await run('kv list n1 odd/ --json')).stdout).result
  expect(entries.map(({ key }: { key: string }) => key).sort()).toEqual(keys.sort())
  for (const key of keys) await run(['kv', 'remove', 'n1', key])
})

it('kv put takes stdin if it is told to, up to the size of a value', async () => {
  expect(await run('kv put n1 piped --stdin', { stdin: 'a\nb\n' })).toMatchObject({ code: 0 })
  expect((await run('kv get n1 piped')).stdout).toBe('a\nb\n\n')
  const long = await run('kv put n1 piped --stdin', { stdin: 'x'.repeat(1.5 * 2 ** 20 + 1) })
  expect(long).toMatchObject({ code: 2, stderr: expect.stringContaining('1572864 bytes at most') })
  expect((await run('kv get n1 piped')).stdout).toBe('a\nb\n\n')
  expect(await run('kv put n1 piped')).toMatchObject({ code: 2 })
  expect(await run('kv put n1 piped x --stdin')).toMatchObject({ code: 2 })
  expect(await run('kv put n1 piped --stdin', { stdin: 'x'.repeat(1.5 * 2 ** 20) })).toMatchObject({
    code: 0,
  })
  await run('kv remove n1 piped')
})

it('kv txn does the one or the other, all of it', async () => {
  const claim = ['kv', 'txn', 'n1', '--if', 'create(owner) = 0']
  const steps = ['--do', 'put owner me and you', '--do', 'put "a key" 1', '--else', 'get owner']
  expect(await run([...claim, ...steps])).toMatchObject({ code: 0 })
  expect(await run([...claim, ...steps, '--json'])).toMatchObject({ code: 3 })
  expect((await run('kv get n1 owner')).stdout).toBe('me and you\n')
  expect((await run(['kv', 'get', 'n1', 'a key'])).stdout).toBe('1\n')
  expect((await run(['kv', 'txn', 'n1', '--if', 'owner = me and you', '--do', 'remove owner'])).code).toBe(0)
  expect(await run(['kv', 'txn', 'n1', '--do', 'drop owner'])).toMatchObject({ code: 2 })
  expect(await run(['kv', 'txn', 'n1', '--if', 'owner', '--do', 'get owner'])).toMatchObject({ code: 2 })
})

it('a key that is not text is listed in base64, and --base64 takes it back', async () => {
  const key = 'base64:Yv8='
  await run(`kv put n1 ${key} one --base64`)
  expect((await run('kv list n1 b')).stdout).toBe(`${key} = one\n`)
  expect((await run(`kv get n1 ${key} --base64`)).stdout).toBe('one\n')
  expect((await run(`kv get n1 ${key}`)).stderr).toContain('add --base64')
  expect((await run('kv get n1 base64:Yv! --base64')).stderr).toContain('is not a key in base64')
  await run(`kv remove n1 ${key} --base64`)
  expect((await run('kv list n1 b')).stdout.trim()).toBe('')
})
