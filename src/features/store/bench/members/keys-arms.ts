/** Measures memory use and restart time of a single-node store and a single-node etcd with many keys. */

import { join } from 'node:path'
import type { Arm } from '../../../../tools/bench/harness/harness.ts'
import { residentBytes } from '../../../../tools/bench/harness/heap.ts'
import { routingSite } from '../../../../tools/bench/harness/network.ts'
import type { BenchSite } from '../../../../tools/bench/harness/site.ts'
import type { MemberEndpoints, StoreBenchRequest } from '../store-end.ts'
import { StoreProcess } from '../store-process.ts'
import { ETCD_PORT, etcdProcess, type SuspendedProcess, stackOf } from './members-arms.ts'

export const RECOVERY = 'ms until it answers again'
export const RESIDENT = 'MB resident'
/** Timeout in ms for writing all keys, or for reloading them. */
const LONG_MS = 600_000

export function storeKeysArm(site: BenchSite, keys: number): Arm {
  const peerSite = routingSite(site, 'keys')
  const folder = (name: string): string => join(site.directory, `keys-${name}`)
  const store = new StoreProcess(peerSite, {
    folder: folder('s'),
    stack: stackOf(peerSite, 1),
    isMember: true,
  })
  const caller = new StoreProcess(peerSite, {
    folder: folder('c'),
    stack: stackOf(peerSite, 0),
    hasNoStore: true,
  })
  return keysArm('store', 'Putnext store', { store, caller, endpoints: { addresses: ['10.78.1.2'] }, keys })
}

export function etcdKeysArm(site: BenchSite, keys: number): Arm {
  const peerSite = routingSite(site, 'etcdkeys')
  const store = etcdProcess(peerSite, 0, join(site.directory, 'keys-etcd'), 1)
  const caller = new StoreProcess(peerSite, { folder: join(site.directory, 'keys-e'), hasNoStore: true })
  return keysArm('etcd', 'etcd', { store, caller, endpoints: { ports: [ETCD_PORT] }, keys })
}

interface Candidate {
  readonly store: SuspendedProcess
  readonly caller: StoreProcess
  readonly endpoints: MemberEndpoints
  readonly keys: number
}

function keysArm(name: string, title: string, { store, caller, endpoints, keys }: Candidate): Arm {
  const request = (command: StoreBenchRequest): Promise<unknown> => caller.ask(command, LONG_MS)
  let isFilled = false
  const run = async (): Promise<Readonly<Record<string, number>>> => {
    if (!isFilled) await request({ ask: 'grpc-fill', keys, ...endpoints })
    isFilled = true
    await store.stop()
    const start = performance.now()
    await store.start()
    await request({ ask: 'grpc-get', key: keys - 1, ...endpoints })
    const ms = performance.now() - start
    return { [RECOVERY]: ms, [RESIDENT]: residentBytes(store.pid) * 1e-6 }
  }
  return { name, title, parts: [store, caller], run }
}
