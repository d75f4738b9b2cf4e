/** A store is lost, and a backup is loaded into a new one at its address: running programs and services go on. */
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest'
import { Member } from '../../src/distributed/cluster/member.ts'
import { RpcClient } from '../../src/distributed/rpc/index.ts'
import type { StoreClient } from '../../src/distributed/store/client/client.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { Leases } from '../../src/distributed/store/lease/leases.ts'
import { STORE_PORT } from '../../src/distributed/store/protocol/port.ts'
import { StoreV1Client } from '../../src/distributed/store/protocol/store-types.ts'
import { Queues } from '../../src/distributed/store/state/queues.ts'
import type { ServiceContext } from '../../src/entry/node.ts'
import { JobNode } from '../../src/features/cluster/service/jobs/job-node.ts'
import { Names } from '../../src/features/naming/service/names.ts'
import type { Backup } from '../../src/features/store/backup/backup.ts'
import { loadBackup } from '../../src/features/store/backup/copy.ts'
import { allKeys, type SavedKey } from '../../src/features/store/backup/keys.ts'
import { addPredecessors } from '../../src/features/store/backup/succession.ts'
import { connectEtcd } from '../../src/features/store/service/etcd-client/connect.ts'
import { UserSource } from '../../src/features/trust/service/authority/user-source.ts'
import { order } from '../service/job-world.ts'
import { CentreSite } from '../support/centre.ts'
import { text } from './site.ts'

const quiet = {
  note() {},
  warn() {},
  progress() {},
  progressDone() {},
  waitFor: <T>(_: string, work: T) => work,
}

let site: CentreSite
let stores: number
let address: string
let store: StoreClient
const until = <T>(promise: Promise<T>): Promise<T> => site.world.until(promise)
const core = () => site.world.node('core')
const connect = (): Promise<StoreClient> => until(connectStore(core(), { address, timeoutMs: 3_000 }))

/** Replaces the store with an empty one, which also serves etcd's API. */
async function loseStore(): Promise<void> {
  await site.world.kill('store')
  await site.start('store', { services: { store: { directory: `/store${++stores}` }, etcd: true } })
}

async function withApi<T>(act: (api: StoreV1Client) => Promise<T>): Promise<T> {
  const rpc = await until(RpcClient.connect(core(), { address, port: STORE_PORT, transport: 'tcp' }))
  return until(act(new StoreV1Client(rpc))).finally(() => rpc.close())
}

async function save(): Promise<Backup> {
  const keys: SavedKey[] = []
  await until(
    (async () => {
      for await (const key of allKeys(store)) keys.push(key)
    })(),
  )
  const { cluster, revision } = await withApi(api => api.status())
  return {
    stores: [cluster],
    revision,
    people: null,
    hasEtcdUsers: false,
    leased: [],
    keys: () => keys,
    close() {},
  }
}

const load = (backup: Backup, leaseTtlMs = 60_000): Promise<unknown> =>
  withApi(api =>
    loadBackup(
      backup,
      api,
      { replaces: true, succeeds: [], leaseTtlMs },
      quiet,
      new AbortController().signal,
    ),
  )

async function restore(backup: Backup, leaseTtlMs?: number): Promise<void> {
  await loseStore()
  await site.world.run(5_000)
  await load(backup, leaseTtlMs)
}

beforeEach(async () => {
  stores = 0
  site = await CentreSite.open()
  address = site.addressOf('store')
  await site.world.stop('store')
  await site.start('store', { services: { store: { directory: '/store' }, etcd: true } })
  store = await connect()
})
afterEach(() => site.end())

it('a centre, its node, names and logins go on, also when the same backup is loaded twice', async () => {
  const hopLimit = () => (site.world.node('n1').status().network as { hopLimit: number }).hopLimit
  const names = new Names(store, core().runtime)
  const context = { host: core(), cluster: { store: [address], port: STORE_PORT }, find: () => null }
  const users = new UserSource(context as unknown as ServiceContext)
  const { instance } = await until(names.register('web', { name: 'a', addresses: ['10.9.0.1'], port: 80 }))
  await until(users.users())
  await site.set('n1', { 'limits.ttl': 9 })
  const backup = await save()
  let { number } = instance
  for (const ttl of [8, 7]) {
    await site.set('n1', { 'limits.ttl': ttl })
    await restore(backup)
    await site.until(() => hopLimit() === 9 && site.isSettled('n1'))
    await site.world.run(15_000)
    const [found] = await until(names.find('web'))
    expect(found!.number).toBeGreaterThan(number)
    number = found!.number
    expect(await until(users.users())).toEqual(new Map())
  }
  users.close()
  await until(names.close())
})

it('clients wait for the operator if the backup names no store, and their fencing numbers grow', async () => {
  const etcd = await until(connectEtcd(core(), `etcd://${address}`, { timeoutMs: 3_000 }))
  await until(store.put('color', 'green'))
  const backup = await save()
  // The restore loses more revisions than it writes.
  for (let i = 0; i < 40; i++) await until(store.put('lost', `${i}`))
  const leases = [store, etcd].map(client => new Leases(client, core().runtime))
  const before = await until(Promise.all(leases.map((one, i) => one.acquire(`l${i}`))))
  await restore({ ...backup, stores: [] })
  await expect(until(store.put('color', 'red'))).rejects.toMatchObject({ reason: 'other-store' })
  await expect(until(etcd.put('color', 'red'))).rejects.toMatchObject({ reason: 'etcd-other' })
  await withApi(api => addPredecessors(api, backup.stores))
  for (const [i, client] of [store, etcd].entries()) {
    expect(text((await until(client.get('color')))?.value)).toBe('green')
    const after = await until(leases[i]!.acquire(`l${i}`))
    expect(after.number).toBeGreaterThan(before[i]!.number)
    await site.until(() => before[i]!.signal.aborted)
    await until(after.release())
  }
  await until(etcd.close())
})

it('members agree on one master although the backup has an old view, and job numbers are not used again', async () => {
  const { runtime } = core()
  const seen = new Map<string, string>()
  const join = (name: string, client = store): Member =>
    new Member(client, runtime, {
      ...{ cluster: 'c', name },
      onView: ({ members }) =>
        seen.set(
          name,
          members
            .map(seat => seat.name)
            .sort()
            .join(),
        ),
    })
  const old = join('old')
  const offer = { address: '', addresses: [], port: 1, cpus: 1, memory: 0, submitters: [] }
  const runner = { run: async () => ({ exitCode: 0, failure: '' }) }
  const jobs = new JobNode({ cluster: 'c', member: old, store, time: runtime, offer, runner })
  await site.until(() => old.isMaster)
  const backup = await save()
  for (const name of ['x', 'y']) {
    const guest = join(name)
    await site.until(() => seen.get('old') === `old,${name}`)
    await until(guest.leave())
  }
  const undone = await until(jobs.submit(order(), ''))
  await site.until(() => jobs.board.jobs.has(undone))
  await restore(backup, 0)
  const young = join('young', await connect())
  await site.until(() => young.isMaster)
  await site.until(() => seen.get('old') === 'old,young')
  expect([old.isMaster, young.isMaster]).toEqual([false, true])
  expect(old.view).toEqual(young.view)
  const next = await until(jobs.submit(order(), ''))
  expect(next).toBeGreaterThan(undone)
  await site.until(() => jobs.board.jobs.get(next)?.tasks[0]?.exitCode === 0)
  await until(jobs.close())
  await until(Promise.all([old.leave(), young.leave()]))
})

it('a cluster gets no master while one of the lost store may still run', async () => {
  await site.world.stop('c1')
  await restore(await save(), 8_000)
  const young = new Member(await connect(), core().runtime, { cluster: 'c', name: 'young' })
  await site.world.run(7_000)
  expect(young.isMaster).toBe(false)
  await site.until(() => young.isMaster)
  await until(young.leave())
})

it('a master keeps its place when a backup is loaded into its own store', async () => {
  await site.world.stop('c1')
  const join = (name: string): Member => new Member(store, core().runtime, { cluster: 'c', name })
  const backup = await save()
  const first = join('first')
  await site.until(() => first.isMaster)
  await load(backup)
  await site.world.run(1_000)
  // A member that found no view would make itself the master.
  expect(await until(store.get('member/c/view'))).not.toBeNull()
  const second = join('second')
  await site.world.run(3_000)
  expect([first.isMaster, second.isMaster, second.view]).toEqual([true, false, first.view])
  await until(Promise.all([first.leave(), second.leave()]))
})

it("a node refuses another store's centre at the address of its own", async () => {
  await site.set('n1', { 'limits.ttl': 9 })
  const { stores: own } = await save()
  site.world.machine('n1').isPaused = true
  await site.world.kill('c1')
  await loseStore()
  await site.start('c1')
  await site.world.run(1_000)
  await site.command('config.set', { target: 'n1', values: [['limits.ttl', 5]] })
  site.world.machine('n1').isPaused = false
  await site.until(() => site.status('n1')!.unreachable?.includes(`--succeeds ${own[0]}`) === true)
  expect(site.world.node('n1').status()).toMatchObject({ network: { hopLimit: 9 } })
  await withApi(api => addPredecessors(api, own))
  await site.until(() => site.isSettled('n1'))
  expect(site.world.node('n1').status()).toMatchObject({ network: { hopLimit: 5 } })
})

it.each([true, false])('a load is refused unless the store holds leases back: %s', async holds => {
  const note = vi.spyOn(quiet, 'note')
  onTestFinished(() => void vi.restoreAllMocks())
  // As in 0.7.0.
  if (!holds) vi.spyOn(Queues.prototype, 'awaitsRestore').mockReturnValue(false)
  const error = await restore(await save()).catch(error => error)
  expect(`${note.mock.calls}`.includes('new leases wait for 60 s')).toBe(holds)
  expect(error?.code).toBe(holds ? undefined : 'ERR_NOT_SUPPORTED')
  expect(await until((await connect()).get('restore/726573746f726564'))).toBeNull()
})
