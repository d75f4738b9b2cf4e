// @module-tag long
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { StoreNode } from '../../../../../test/support/cli/store-node.ts'
import { until } from '../../../../../test/support/until.ts'
import { Store } from '../../../../distributed/store/server/store.ts'
import { ControlClient } from '../../../../node/control/client.ts'
import { StackError } from '../../../../stack/base/errors.ts'

const node = new StoreNode()
const run = node.run.bind(node)
beforeAll(() => node.start())
afterAll(() => node.end())

it('a node without a store is named, and how it gets one', async () => {
  const file = join(node.directory, 'bare.yaml')
  writeFileSync(file, 'version: 1\nname: bare\narena: {size: 16MiB}\n')
  const stop = new AbortController()
  const ended = run(['node', 'run', file], { signal: stop.signal })
  await until(async () => (await run('node status bare')).code === 0)
  const { code, stderr } = await run('cluster found n1 bare')
  expect(code).toBe(1)
  expect(stderr).toContain('bare has no store on port 7379')
  expect(stderr).toContain('services: {store: {directory: DIRECTORY}}')
  stop.abort()
  await ended
})

const MAYBE = 'the change may have been done'

it('a store that fails after it has acted: a change may have been done, and a read has not', async () => {
  const { change } = Store.prototype
  const failing = vi.spyOn(Store.prototype, 'change').mockImplementation(async function (this: Store, given) {
    await change.call(this, given)
    throw new Error('the reply cannot be made')
  })
  const [put, get] = [await run('kv put n1 a 1'), await run('kv get n1 a')]
  const errors = [await run('kv put n1 a 1 --json'), await run('kv get n1 a --json')]
  failing.mockRestore()
  expect(errors.map(({ stdout }) => JSON.parse(stdout).error.mayHaveRun)).toEqual([true, false])
  expect([put.code, get.code]).toEqual([1, 1])
  expect(put.stderr).toContain(MAYBE)
  expect(get.stderr).not.toContain('may have been done')
  expect((await run('kv get n1 a')).stdout).toBe('1\n')
})

it('a node that goes away after it has made the call: the change may have been done, and is not repeated', async () => {
  const { rpc } = ControlClient.prototype
  // biome-ignore lint/correctness/useYield: the answer is lost
  const failing = vi.spyOn(ControlClient.prototype, 'rpc').mockImplementation(async function* (
    this: ControlClient,
    ...all
  ) {
    for await (const _ of rpc.apply(this, all));
    throw new StackError('ERR_HOST', 'the node broke off', { cause: new Error('EIO') })
  })
  const { stderr } = await run('kv put n1 b 1')
  expect(failing).toHaveBeenCalledOnce()
  failing.mockRestore()
  expect(stderr).toContain(MAYBE)
  expect((await run('kv get n1 b')).stdout).toBe('1\n')
})

it('a store that drops the connection is not said to be missing, and no program number is shown', async () => {
  const failing = vi.spyOn(ControlClient.prototype, 'rpc').mockImplementation(async function* () {
    const message = 'procedure 1 of program 544239105 version 1: the connection was lost'
    const failure = { code: 'ERR_CONN_RESET', message, outcome: 'unknown', status: null } as const
    yield { kind: 'failed', sequence: 1, milliseconds: 1, versions: null, ...failure }
  })
  const { stderr } = await run('kv get n1 a')
  failing.mockRestore()
  expect(stderr).toContain('the store did not answer: the connection was lost\n')
  expect(stderr).toContain('hint: its node may be overloaded')
})
