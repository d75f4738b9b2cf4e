// @module-tag short
/** The interface of etcd on a member that does not do its job. All times are virtual. */
import { afterEach, beforeEach, expect, it } from 'vitest'
import { StoreRefusal } from '../../src/distributed/store/protocol/refusal.ts'
import { CatchUpWaiters } from '../../src/features/store/service/etcd/catch-up-waiters.ts'
import { SingleStore } from '../../src/features/store/service/etcd/etcd-store.ts'
import { statusPage } from '../../src/features/store/service/etcd/status-pages.ts'
import { Site } from '../store/site.ts'

let site: Site

beforeEach(async () => {
  site = new Site()
  await site.open()
})

afterEach(() => site.world.end())

it("/health and /readyz fail with the member's trouble, although a read works", async () => {
  const store = new SingleStore(
    () => site.store,
    's1',
    () => [],
  )
  const get = async (target: string): Promise<string> => {
    const { status, body } = await site.world.until(statusPage(store, target))
    return `${status} ${body}`
  }
  expect(await get('/health')).toMatch(/^200 /)
  store.memberFault = () => 'it has not caught up'
  for (const target of ['/health', '/readyz'])
    expect(await get(target)).toMatch(/^503 .*it has not caught up/s)
  for (const target of ['/health?serializable=true', '/livez']) expect(await get(target)).toMatch(/^200 /)
})

it('a wait for a change goes on while the store is being reopened', async () => {
  const catchingUp = new CatchUpWaiters(site.time, () => {})
  let isOpen = false
  const waited = catchingUp.until(() => {
    if (!isOpen) throw new StoreRefusal('reopening')
    return true
  })
  await site.world.run(100)
  isOpen = true
  expect(await site.world.until(Promise.resolve(waited))).toBe(true)
})
