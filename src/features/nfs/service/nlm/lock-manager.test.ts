// @module-tag long
import { closeSync, openSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { eventually } from '../../../../../test/support/eventually.ts'
import { type FileClient, FileSite } from '../../../../../test/support/nfs/file-site.ts'
import { PathCalls } from '../../../../../test/support/nfs/path-calls.ts'
import { TestAuthority } from '../../../../../test/support/trust.ts'
import { until } from '../../../../../test/support/until.ts'
import { RpcbindClient, RpcRegistration, RpcServer } from '../../../../distributed/rpc/index.ts'
import { fileCalls } from '../../../../stack/host/file/calls.ts'
import { titleWithSkipReason } from '../../../../stack/host/testing/requirements.ts'
import { setPlainPeers } from '../../../../stack/socket/trusted.ts'
import { NfsServer } from '../server.ts'
import {
  type LockArgs,
  NlmV4Client,
  type NlmV4Service,
  nlmV4Service,
  type RangeLock,
  type Restart,
  LockStatus as S,
  StatusV1Client,
  statusV1Service,
} from './nlm-types.ts'

const cookie = Uint8Array.of(7)
let site: FileSite
let server: NfsServer
let client: FileClient
let nlm: NlmV4Client
let handle: Uint8Array
let path: string
/** The client's own lock manager and status monitor, and the calls that they got. */
let ofClient: { close(): Promise<void> }
let granted: number[]
let restarts: Restart[]
let calledBackBy: (string | undefined)[]
let isStillWaiting: boolean

async function serve(): Promise<void> {
  server = await NfsServer.start(site.node, {
    exports: { data: { directory: site.directory, squash: 'none', insecure: true } },
  })
  client = await site.client()
  nlm = new NlmV4Client(client.rpc)
}

async function begin(config: object = {}): Promise<void> {
  // The node's rpcbind stands for that of the client, so the server is started by hand and is not entered there.
  site = new FileSite({}, { nfs: false, rpcbind: true })
  site.config = config
  await site.start()
  await serve()
  path = join(site.directory, 'a')
  writeFileSync(path, '', { mode: 0o644 })
  handle = (await new PathCalls(client.nfs, await site.root(client)).handleOf('a')).data
  ;[granted, restarts, calledBackBy, isStillWaiting] = [[], [], [], true]
  const waiting: Pick<NlmV4Service, 'granted'> = {
    granted: ({ lock }, { principal }) => {
      calledBackBy.push(principal.identity?.name)
      granted.push(lock.process)
      return { cookie, status: isStillWaiting ? S.GRANTED : S.DENIED }
    },
  }
  const rpc = new RpcServer(site.node).add(nlmV4Service(waiting as NlmV4Service))
  rpc.add(
    statusV1Service({
      statusNotify: (restart, { principal }) => {
        calledBackBy.push(principal.identity?.name)
        restarts.push(restart)
      },
    }),
  )
  const rpcbind = new RpcbindClient(site.node, { address: '127.0.0.1' })
  const entries = await RpcRegistration.start(site.node.runtime, rpcbind, rpc, await rpc.listen({ port: 0 }))
  ofClient = {
    close: async () => {
      await entries.close()
      rpcbind.close()
      await rpc.close()
    },
  }
}
afterEach(async () => {
  await server.close()
  await ofClient.close()
  await site.end()
})

const range = (process: number, offset = 0n, length = 0n): RangeLock => ({
  ...{ callerName: 'client', handle, owner: Uint8Array.of(process), process, offset, length },
})
const lock = async (wanted: RangeLock, more: Partial<LockArgs> = {}): Promise<S> =>
  (await nlm.lock({ cookie, lock: wanted, block: false, exclusive: true, reclaim: false, state: 1, ...more }))
    .status
const unlock = (wanted: RangeLock): Promise<unknown> => nlm.unlock({ cookie, lock: wanted })
const isLocked = (): boolean => readFileSync('/proc/locks', 'utf8').includes(`:${statSync(path).ino} `)

describe('nlm/lock-manager with trust', () => {
  beforeEach(() => begin({ trust: new TestAuthority().config('files') }))

  it('locks, calls back and reports a restart over TLS, and refuses plain text', async () => {
    expect([await lock(range(1)), await lock(range(2), { block: true })]).toEqual([S.GRANTED, S.BLOCKED])
    await unlock(range(1))
    await until(() => granted.length === 1, 'the grant')
    await server.close()
    await serve()
    server.locks.recover(3_600_000)
    await until(() => restarts.length === 1, 'the notification')
    expect(await lock(range(2), { reclaim: true })).toBe(S.GRANTED)
    expect(calledBackBy).toEqual(['files', 'files'])

    setPlainPeers(site.node.runtime, ['127.0.0.1'])
    const { rpc } = await site.client()
    await expect(new NlmV4Client(rpc).unlock({ cookie, lock: range(2) })).rejects.toThrow('only over TLS')
    const restart = new StatusV1Client(rpc).statusNotify({ name: 'client', state: 3 })
    await expect(restart).rejects.toThrow('only over TLS')
    setPlainPeers(site.node.runtime, [])
    expect(isLocked()).toBe(true)
  })
})

describe('nlm/lock-manager', () => {
  beforeEach(() => begin())

  it('ranges exclude each other, are shared by readers, and split', async () => {
    expect(await lock(range(1, 10n, 30n))).toBe(S.GRANTED)
    expect([await lock(range(2, 39n, 5n)), await lock(range(2, 40n))]).toEqual([S.DENIED, S.GRANTED])
    await unlock(range(1, 20n, 5n))
    const shared = { exclusive: false }
    expect([await lock(range(2, 20n, 5n), shared), await lock(range(3, 20n, 5n), shared)]).toEqual([
      S.GRANTED,
      S.GRANTED,
    ])
    expect(await lock(range(3, 20n, 5n))).toBe(S.DENIED)
    const test = async (wanted: RangeLock) =>
      (await nlm.test({ cookie, exclusive: true, lock: wanted })).outcome
    expect(await test(range(3, 30n, 1n))).toMatchObject({
      status: S.DENIED,
      holder: { exclusive: true, offset: 25n, length: 15n },
    })
    expect(await test(range(1, 30n, 1n))).toEqual({ status: S.GRANTED })
    expect(await lock(range(1, 2n ** 63n))).toBe(S.FBIG)
    for (const process of [1, 2, 3]) await unlock(range(process))
    expect(isLocked()).toBe(false)
  })

  it('a request that waits is granted by a call back, also after the lock of a local program', async () => {
    const local = openSync(path, 'r+')
    fileCalls.lock(local, 'exclusive', 0n, 0n).runSync()
    for (const process of [1, 2, 3]) expect(await lock(range(process), { block: true })).toBe(S.BLOCKED)
    await nlm.cancel({ cookie, block: true, exclusive: true, lock: range(2) })
    closeSync(local)
    await until(() => granted.length === 1, 'the first grant')
    expect(await lock(range(4))).toBe(S.DENIED)
    // The third has given up without a word, so its lock is released again.
    isStillWaiting = false
    await unlock(range(1))
    await until(() => granted.length === 2 && !isLocked(), 'the end of the second grant')
    expect(granted).toEqual([1, 3])
  })

  it('locks end when their client reports a restart', async () => {
    await lock(range(1))
    const monitor = new StatusV1Client(client.rpc)
    await monitor.statusNotify({ name: 'another', state: 3 })
    expect(isLocked()).toBe(true)
    await monitor.statusNotify({ name: 'client.example.org', state: 3 })
    expect(isLocked()).toBe(false)
  })

  it('after a restart of the server its clients are notified, and only they get their locks at first', async () => {
    await lock(range(1))
    await server.close()
    expect(isLocked()).toBe(false)
    await serve()
    server.locks.recover(3_600_000)
    await until(() => restarts.length > 0, 'the notification')
    expect(restarts[0]!.name).toBe('127.0.0.1')
    expect([await lock(range(2)), await lock(range(1), { reclaim: true })]).toEqual([
      S.DENIED_GRACE_PERIOD,
      S.GRANTED,
    ])
    server.locks.recover(0)
    await eventually(() => lock(range(2))).toBe(S.DENIED)
    expect(await lock(range(3), { reclaim: true })).toBe(S.DENIED_GRACE_PERIOD)
  })

  it.runIf(process.getuid?.() === 0)(
    titleWithSkipReason(
      'an exclusive lock takes the right to write, and a file',
      process.getuid?.() === 0 ? '' : 'not root',
    ),
    async () => {
      nlm = new NlmV4Client((await site.client(1_000)).rpc)
      expect([await lock(range(1)), await lock(range(1), { exclusive: false })]).toEqual([
        S.FAILED,
        S.GRANTED,
      ])
      rmSync(path)
      expect(await lock(range(2))).toBe(S.STALE_FH)
    },
  )
})
