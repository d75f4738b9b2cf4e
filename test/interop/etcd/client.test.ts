/** Our client of a cluster of etcd, when answers get lost and members are silent. */
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { GrpcClientCall } from '../../../src/distributed/grpc/client-call.ts'
import { RpcError } from '../../../src/distributed/rpc/outcome.ts'
import { FULL_RANGE } from '../../../src/distributed/store/protocol/requests.ts'
import {
  type Operation,
  OperationKind,
  type Request,
} from '../../../src/distributed/store/protocol/store-types.ts'
import { connectEtcd, EtcdApi } from '../../../src/features/store/service/etcd-client/connect.ts'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { kernelHost } from '../../../src/stack/kernel/index.ts'
import { Etcd } from '../../support/etcd.ts'
import { freePort } from '../../support/free-port.ts'
import { HANG_MS, until } from '../../support/until.ts'

const reason = findProgram(['etcd']) === null ? 'no etcd' : ''

function falseIfUnanswered(error: unknown): false {
  if (error instanceof RpcError && error.outcome !== 'answered') return false
  throw error
}

/** Until the test ends, etcd treats every event like one from the moment at which it sets up a watch. */
function withoutPreviousValues(): void {
  const { send } = GrpcClientCall.prototype
  const spy = vi.spyOn(GrpcClientCall.prototype, 'send').mockImplementation(function (
    this: never,
    request,
    isEnd,
  ) {
    const { createRequest } = request as { createRequest?: object }
    return send.call(
      this,
      createRequest ? { createRequest: { ...createRequest, prevKv: false } } : request,
      isEnd,
    )
  })
  onTestFinished(() => spy.mockRestore())
}

describe.skipIf(reason !== '')(titleWithSkipReason('our client of etcd', reason), () => {
  const host = kernelHost({})
  let etcd: Etcd
  beforeAll(async () => {
    etcd = await Etcd.start()
  })
  afterAll(async () => {
    await etcd?.end()
    host.close()
  })

  it('a change that comes again is done once, and answered as before', async () => {
    const api = new EtcdApi(host, etcd.url)
    const { client } = api
    const { lease: session } = await client.grant({ ttlMs: 60_000, savepoint: false })
    await client.put('a', 'before')
    const common = { lease: 0n, previous: true, keepValue: false, keepLease: false }
    const success: Operation[] = [
      { kind: OperationKind.RANGE, range: { ...FULL_RANGE, key: 'a' } },
      { kind: OperationKind.PUT, put: { key: 'a', value: Buffer.from('after'), ...common } },
      { kind: OperationKind.REMOVE, remove: { key: 'b', end: '', previous: false } },
    ]
    const send = (request: Omit<Request, 'session'>) =>
      api.txn({
        txn: { compares: [], success, failure: [] },
        holder: null,
        request: { session, ...request },
      })
    const first = await send({ number: 1, settled: 1 })
    expect(first).toMatchObject({ isDone: true, done: { result: { succeeded: true } } })
    expect(await send({ number: 1, settled: 1 })).toEqual(first)
    expect((await client.get('a'))?.changes).toBe(2n)
    // The 64th removes the marks of those that are settled.
    await send({ number: 64, settled: 64 })
    expect(await send({ number: 1, settled: 1 })).toEqual({ isDone: false, refusal: 'settled' })
    expect((await client.get('a'))?.changes).toBe(3n)
    await client.close()
  })

  it('it leaves members that are silent or gone, and waits for the cluster', async () => {
    const nobody = `etcd://127.0.0.1:${await freePort()},127.0.0.1:${etcd.port}`
    const client = await connectEtcd(host, nobody, { timeoutMs: HANG_MS })
    const watch = client.watch('c/', (await client.look({ key: 'c/' })).revision + 1n)
    await client.put('c/0', '')
    await etcd.pause()
    const silent = client.put('c/1', '')
    await new Promise(resolve => setTimeout(resolve, 3_500))
    etcd.resume()
    await silent
    await etcd.kill()
    const gone = client.put('c/2', '')
    await etcd.start()
    await gone
    const { values } = await client.list('c/')
    expect(values.map(({ key, changes }) => [key, changes])).toEqual([0, 1, 2].map(i => [`c/${i}`, 1n]))
    for (const { key } of values)
      expect((await watch.next()).value).toMatchObject({ changes: [{ now: { key } }] })
    await watch.return(undefined)
    await client.close()
  })

  it('a watch has the previous values that etcd omits, unless they are compacted', async () => {
    withoutPreviousValues()
    const client = await connectEtcd(host, etcd.url)
    const large = 'x'.repeat(300_000)
    const first = await client.put('w/a', large)
    await client.put('w/a', 'small')
    await client.remove('w/a')
    await client.put('w/a', 'anew')
    const previous = async (since: bigint): Promise<(number | null)[]> => {
      const lengths = []
      for await (const { revision, changes } of client.watch('w/', since)) {
        lengths.push(...changes.map(({ before }) => before?.value.length ?? null))
        if (revision === first + 3n) break
      }
      return lengths
    }
    expect(await previous(first)).toEqual([null, large.length, 5, null])
    // The previous value counts towards the size of an answer.
    const one = await client.api.changes({ key: 'w/a', end: '', since: first + 1n, skip: 0, waitMs: 10_000 })
    expect(one).toMatchObject({ told: { next: first + 2n } })
    await client.api.compact(first + 1n)
    expect(await previous(first + 1n)).toEqual([null, 5, null])
    await client.close()
  })

  it('a cluster that stays away is told of, and whether something may have been done', async () => {
    const nobody = `etcd://127.0.0.1:${await freePort()}`
    await expect(connectEtcd(host, nobody, { timeoutMs: 200 })).rejects.toMatchObject({ outcome: 'refused' })
    await expect(connectEtcd(host, 'etcd://somewhere')).rejects.toMatchObject({ code: 'ERR_BAD_ARGUMENT' })
    // The short limit is for the call that must fail. On a busy machine, the first call may exceed it too.
    const { client } = new EtcdApi(host, etcd.url, 500)
    await until(() => client.put('d', '').then(() => true, falseIfUnanswered), 'a connection to etcd')
    await etcd.pause()
    const lost = client.put('d', '').then(
      () => null,
      error => error,
    )
    expect(await lost).toMatchObject({ outcome: 'unknown', mayHaveRun: true })
    etcd.resume()
    await client.close()
  })
})
