// @module-tag short
/** A file server refuses other clients as long as a lock's holder may act, whatever happens to the lock's keys. */
import { expect, it } from 'vitest'
import type { RpcContext } from '../../src/distributed/rpc/stub-types.ts'
import { lockFile } from '../../src/features/nfs/client/lock-file.ts'
import { FileLocks } from '../../src/features/nfs/service/file/locks.ts'
import type { NfsExport } from '../../src/features/nfs/service/nfs-export.ts'
import { Site } from '../store/site.ts'

const KEY = 'nfs-lock/data/a'

function admits(locks: FileLocks, machineName: string): boolean {
  const context = { principal: { sys: { machineName } } } as RpcContext
  try {
    locks.admit({ name: 'data' } as NfsExport, ['a'], false, context)
    return true
  } catch {
    return false
  }
}

it.each(['removed', 'overwritten', 'cleared with all keys'])('a lock whose key is %s', async how => {
  const site = new Site()
  await site.open()
  const { world, client, time } = site
  const first = new FileLocks(client, time, ['data'])
  const lease = await world.until(lockFile(client, time, 'data/a', { machine: 'mine', ttlMs: 3_000 }))
  if (how === 'overwritten') await world.until(client.put(KEY, 'x'))
  else await world.until(client.remove(KEY))
  if (how.startsWith('cleared'))
    for (const { key } of (await world.until(client.list('lease/'))).values)
      await world.until(client.remove(key))
  const next = lockFile(client, time, 'data/a', { machine: 'next' })
  await world.run(10)
  const second = new FileLocks(client, time, ['data'])
  await world.until(second.ready())
  for (let ms = 0; ms < 3_000 && !lease.signal.aborted; ms += 50) {
    for (const locks of [first, second])
      expect(['mine', 'next'].map(name => admits(locks, name))).toEqual([true, false])
    await world.run(50)
  }
  expect(lease.signal.aborted).toBe(true)
  await world.until((await world.until(next)).release())
  await world.run(10)
  expect([admits(first, 'other'), admits(second, 'other')]).toEqual([true, true])
})
