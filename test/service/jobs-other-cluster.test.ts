// @module-tag short
/** Another cluster's node takes over the address of a node that accepts jobs. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { Member } from '../../src/distributed/cluster/member.ts'
import type { StoreClient } from '../../src/distributed/store/client/client.ts'
import type { StoreV1Client } from '../../src/distributed/store/protocol/store-types.ts'
import { openStore } from '../../src/distributed/store/server/open.ts'
import { connectJobs } from '../../src/features/cluster/service/jobs/client.ts'
import type { ResourceOffer } from '../../src/features/cluster/service/jobs/jobs-types.ts'
import { JobPeers } from '../../src/features/cluster/service/jobs/peers.ts'
import { JobServer } from '../../src/features/cluster/service/jobs/server.ts'
import { kernelHost } from '../../src/stack/kernel/host.ts'
import { freePort } from '../support/free-port.ts'

const folder = mkdtempSync(join(tmpdir(), 'putnext-jobs-'))
afterAll(() => rmSync(folder, { recursive: true }))

it('clients and peers refuse it, and follow a restored store', async () => {
  const host = kernelHost({})
  const place = { address: '127.0.0.1', port: await freePort() }
  const [own, other] = [await openStore(join(folder, 'own')), await openStore(join(folder, 'other'))]
  const { cluster: id } = await own.api.status()
  let stop = async (): Promise<void> => {}
  const serve = async (store: StoreClient, cluster: string): Promise<void> => {
    await stop()
    const member = new Member(store, host.runtime, { cluster, name: 'n1' })
    const server = await JobServer.start(host, {
      ...{ ...place, cluster, member, store, addresses: [], directory: join(folder, 'jobs') },
      ...{ filesBytes: 1_000, cpus: 1, memory: 0, submitters: [] },
      runner: () => ({ run: async () => ({ exitCode: 0, failure: '' }) }),
    })
    stop = () => server.close().then(() => member.leave())
  }
  await serve(own, 'shop')
  const jobs = await connectJobs(host, place)
  const peers = new JobPeers(host, async () => ({ name: 'shop', store: id, predecessors: [] }))
  const askPeer = () => peers.call(place as ResourceOffer, peer => peer.survey(0n))
  expect(await askPeer()).toMatchObject({ isDone: true })
  for (const [store, cluster] of [
    [other, 'shop'],
    [own, 'bank'],
  ] as const) {
    await serve(store, cluster)
    await expect(jobs.list()).rejects.toThrow(`belongs to cluster ${cluster}`)
    await expect(askPeer()).rejects.toThrow(`belongs to cluster ${cluster}`)
  }
  await (other.api as StoreV1Client).succeed([id])
  await serve(other, 'shop')
  expect(await jobs.list()).toEqual([])
  jobs.close()
  peers.close()
  await stop()
  await Promise.all([own.close(), other.close()])
})
