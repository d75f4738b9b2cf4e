// @module-tag long
/** `putnext user` and `putnext group` on a node's store. */
import { statSync } from 'node:fs'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { StoreNode } from '../../../../../test/support/cli/store-node.ts'
import type { Invocation } from '../../../../tools/cli/command.ts'
import { readNewPassword } from './password.ts'

const node = new StoreNode()
const run = node.run.bind(node)
beforeAll(() => node.start())
afterAll(() => node.end())

it('adds users and groups, and says what to do about each mistake', async () => {
  expect((await run('user enforce n1 on')).stderr).toContain('add an administrator first')
  expect((await run('user add n1 bob --group shop --no-password')).stderr).toContain('no administrator')
  expect(await run('user add n1 alice')).toMatchObject({ code: 2, stderr: expect.stringContaining('empty') })
  expect((await run('user add n1 alice --group root', { stdin: 'secret\r\n' })).stdout).toBe(
    'added alice, in root\n',
  )
  expect((await run('user add n1 alice')).stderr).toContain('exists')
  expect((await run('user passwd n1 carol')).stderr).toContain('no user of this name')
  expect((await run('user groups n1 bob --add stock --remove shop')).stdout).toBe('bob is in stock\n')
  await run('group allow n1 stock stock/ --write')
  await run('group allow n1 stock motto --key')
  await run(['group', 'allow', 'n1', 'shop', ''])
  expect((await run('group revoke n1 stock motto')).stderr).toContain('no permission for exactly these keys')
  await run('user enforce n1 on')
  expect((await run('user remove n1 alice')).stderr).toContain('at least one user in the group root')
  expect((await run('group list n1')).stdout.split('\n')).toEqual([
    ...['root: alice', '  may do everything', 'shop: no users', '  may read all keys', 'stock: bob'],
    ...['  may read the key "motto"', '  may read and write keys that begin with "stock/"', ''],
  ])
})

it('kv save and load carry users, groups and the switch', async () => {
  const folder = join(node.directory, 'copy')
  const state = async () => [(await run('user list n1 --json')).stdout, (await run('group list n1')).stdout]
  const saved = await state()
  expect((await run(['kv', 'save', 'n1', folder])).stderr).toContain('2 users and 3 groups')
  expect(statSync(folder).mode & 0o777).toBe(0o700)
  for (const line of ['user enforce n1 off', 'user remove n1 bob', 'group remove n1 stock']) await run(line)
  expect((await run(['kv', 'load', '--lease-ttl=60s', 'n1', folder])).stderr).toContain(
    '--replace loads them',
  )
  expect(await state()).not.toEqual(saved)
  await run(['kv', 'load', '--lease-ttl=60s', 'n1', folder, '--replace'])
  expect(await state()).toEqual(saved)
})

it('on a terminal, a password is asked for twice and not shown', async () => {
  const modes: boolean[] = []
  const stdin = Object.assign(new PassThrough(), {
    isTTY: true,
    setRawMode: (isRaw: boolean) => modes.push(isRaw),
  })
  const typed = ['secret\r', 'secret\r']
  let shown = ''
  const write = (text: string): void => {
    shown += text
    if (text.endsWith(': ')) stdin.write(typed.shift())
  }
  const invocation = { host: { stdin, stderr: { write } }, signal: new AbortController().signal }
  expect(await readNewPassword(invocation as unknown as Invocation, 'bob')).toBe('secret')
  expect(shown).toBe('New password of bob: \nOnce more: \n')
  expect(modes).toEqual([true, false, true, false])
})
