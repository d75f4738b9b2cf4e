// @module-tag long
/** Backups and loads of a store that has open savepoints or transactions in doubt, and loads that break off. */

import { join } from 'node:path'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { StoreNode } from '../../../../../test/support/cli/store-node.ts'
import { RpcStatusError } from '../../../../distributed/rpc/server/status-error.ts'
import { PROC_UNAVAIL } from '../../../../distributed/rpc/status.ts'
import { type StoreApi, StoreClient } from '../../../../distributed/store/client/client.ts'
import { Transaction } from '../../../../distributed/store/client/transaction.ts'
import { StoreRefusal } from '../../../../distributed/store/protocol/refusal.ts'
import { type Grant, StoreV1Client } from '../../../../distributed/store/protocol/store-types.ts'
import { openStore } from '../../../../distributed/store/server/open.ts'
import { StoreService } from '../../../../distributed/store/server/service.ts'
import { Store } from '../../../../distributed/store/server/store.ts'
import { toTxnReply } from '../../../../distributed/store/state/replies.ts'
import { createTimers } from '../../../../stack/machine/deadline.ts'
import { HostMachine } from '../../../../stack/machine/host.ts'
import { allKeys, committedKeys, type SavedKey } from '../../backup/keys.ts'

const node = new StoreNode()
const path = (name: string): string => join(node.directory, name)
const BEFORE = { from: '100', gelöscht: 'kept', to: '0' }

async function savepointIn(store: StoreClient): Promise<Grant> {
  const reply = await store.api.grant({ ttlMs: 3_600_000, savepoint: true })
  if (!reply.isGranted) throw new StoreRefusal(reply.refusal)
  return reply.grant
}

/** Makes a store in which a savepoint has changed, removed and added a key. */
async function halfDone(folder: string, name = 'store'): Promise<void> {
  const store = await openStore(folder, { name })
  for (const [key, value] of Object.entries(BEFORE)) await store.put(key, value)
  const holder = await savepointIn(store)
  await store.put('held', '', { lease: holder.lease })
  await store.put('from', '50', { holder })
  await store.remove('gelöscht', holder)
  await store.put('new', 'half', { holder })
  await store.close()
}

async function textsOf(keys: AsyncIterable<SavedKey>): Promise<Record<string, string>> {
  const texts: Record<string, string> = {}
  for await (const { key, value } of keys) texts[key] = Buffer.from(value.subarray(0, 8)).toString()
  return texts
}

async function saved(name: string): Promise<Record<string, string>> {
  const copy = await openStore(path(name))
  return textsOf(allKeys(copy)).finally(() => copy.close())
}

const load = (name: string, signal = new AbortController().signal) =>
  node.run(['kv', 'load', '--lease-ttl=60s', 'n1', path(name), '--replace'], { signal })

beforeAll(async () => {
  await halfDone(node.folder, 'n1')
  await halfDone(path('member'))
  await node.start()
})
afterAll(() => node.end())

it('kv save leaves out the changes of an open savepoint, also from a survivor', async () => {
  expect(await node.run(['kv', 'save', 'n1', path('live')])).toMatchObject({
    code: 0,
    stderr: '',
  })
  expect(await saved('live')).toEqual(BEFORE)
  await node.run(['kv', 'save', '--survivor', path('member'), path('rescued')])
  expect(await saved('rescued')).toEqual(BEFORE)
})

it('kv save refuses a store that is too old to report its savepoints', async () => {
  const missing = RpcStatusError.accepted(PROC_UNAVAIL)
  const spy = vi.spyOn(StoreService.prototype, 'savepoints').mockRejectedValue(missing)
  const messages = await node.run(['kv', 'save', 'n1', path('older')]).finally(() => spy.mockRestore())
  expect(messages).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/too old\n.*one release at a time/),
  })
})

it('a backup has one revision, although savepoints grow and end between its pages', async () => {
  const store = await openStore(path('busy'))
  const [ending, open] = [await savepointIn(store), await savepointIn(store)]
  for (const key of ['a', 'b', 'c', 'd', 'e', 'f']) await store.put(key, 'previous'.repeat(70_000))
  for (const key of ['a', 'b']) await store.put(key, 'done', { holder: ending })
  for (const key of ['c', 'd']) await store.put(key, 'half', { holder: open })
  const afterPages = [
    () => store.api.release(ending),
    () => store.put('e', 'half', { holder: open }),
    () => {},
    () => store.put('f', 'too late', { holder: open }),
  ]
  const keys = committedKeys(store, {
    async savepoints(known) {
      const page = await store.api.savepoints!(known)
      await afterPages.shift()!()
      return page
    },
  })
  const previous = { c: 'previous', d: 'previous', e: 'previous', f: 'previous' }
  expect(await textsOf(keys)).toEqual({ a: 'done', b: 'done', ...previous })
  expect(afterPages).toEqual([])
  await store.close()
})

it('a backup waits for a transaction in doubt, and that of a survivor warns of it', async () => {
  const machine = new HostMachine()
  const { disk, identity: random } = machine.beginLife()
  const time = { clock: machine.clock, timers: createTimers(machine) }
  const store = await Store.open({ disk, folder: path('doubt'), name: 'store', found: true, random, ...time })
  const txn = new Transaction(() => Promise.reject(), null)
  txn.put('paid', 'yes')
  const part = { id: new Uint8Array(16).fill(1), participant: store.cluster }
  const coordinator = { cluster: 5n, name: 'shop', address: '127.0.0.1', port: 1 }
  await store.joint.prepare({ ...part, atMs: 0, coordinator, others: [], change: txn.finish() })
  const { stderr } = await node.run(['kv', 'save', '--survivor', path('doubt'), path('undecided')])
  expect(stderr).toContain('1 transaction in doubt')
  expect(await saved('undecided')).toEqual({})
  const reader = new StoreClient({ txn: change => store.change(change).then(toTxnReply) } as StoreApi)
  const texts = textsOf(committedKeys(reader, store))
  await store.joint.decide({ ...part, isCommitted: true, byHand: false })
  expect(await texts).toEqual({ paid: 'yes' })
  await store.close()
})

it('kv load refuses a store with an open savepoint before it changes anything, and names the way out', async () => {
  const keys = async (): Promise<string> => (await node.run('kv list n1 --json')).stdout
  const before = JSON.parse(await keys()).result
  const { code, stderr } = await load('member')
  expect(code).toBe(1)
  expect(stderr).toContain('has changed "from" under a savepoint, and nothing was loaded')
  expect(JSON.parse(await keys()).result).toEqual(before)
  const [, id] = /putnext lease revoke NODE (\w+)/.exec(stderr)!
  expect(await node.run(`lease revoke n1 ${id}`)).toMatchObject({ code: 0 })
  // This folder has an open savepoint too.
  expect(await load('member')).toMatchObject({ code: 0 })
  expect((await node.run('kv get n1 from')).stdout.trim()).toBe('100')
})

it('a load that fails or is interrupted after its first change says that the store is half loaded', async () => {
  const spy = vi.spyOn(StoreV1Client.prototype, 'compact').mockResolvedValue('key-claimed')
  const failed = await load('member')
  expect(failed.code).toBe(1)
  expect(failed.stderr).toMatch(/the store is half loaded: a lease with a savepoint.*again with --replace/s)
  expect(failed.stderr).not.toContain('nothing was')
  const stop = new AbortController()
  spy.mockImplementation(() => {
    stop.abort()
    return Promise.reject(stop.signal.reason)
  })
  const interrupted = await load('member', stop.signal).finally(() => spy.mockRestore())
  expect(interrupted).toMatchObject({ code: 130, stderr: expect.stringContaining('half loaded') })
})
