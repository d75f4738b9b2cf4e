/** The arms of the `bench store` scenarios. */

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import {
  type Arm,
  type ArmProcess,
  type LoadTimes,
  loadTimeoutMs,
  withoutSignal,
  withWarmup,
} from '../../../tools/bench/harness/harness.ts'
import type { LatencyResult, ThroughputResult } from '../../../tools/bench/harness/loads.ts'
import { ensurePair, LEFT_STACK, pairStack, RIGHT_STACK } from '../../../tools/bench/harness/network.ts'
import { peerPath, runPeer } from '../../../tools/bench/harness/peers.ts'
import type { BenchSite } from '../../../tools/bench/harness/site.ts'
import { withRewarm } from '../../rpc/bench/rpc-arms.ts'
import type { OpenCost } from './store-end.ts'
import type { HoldResult } from './store-leases.ts'
import { StoreProcess } from './store-process.ts'

export const ONE = 'transactions/s, 1 client'
export const MANY = 'transactions/s, 64 clients'
export const RENEWALS = 'renewals/s'
export const HELD = 'held leases'
export const EARLY = 'ended early'
export const MISSED = 'ended over 1 s late'
export const P50 = 'p50 µs'
const P99 = 'p99 µs'
export const START = 'start ms'
export const MEMORY = 'memory MB'
export const PUT_P50 = 'put p50 µs'
export const GET_P50 = 'get p50 µs'

const CLIENTS = 64
const IN_FLIGHT = 32
/**
 * Warm-up in seconds for two-node transactions. V8 optimizes them only after several thousand, and until then just a
 * few hundred run per second.
 */
const DISTRIBUTED_WARMUP_SECONDS = 15
/** Timeout in ms for creating or loading a store with millions of keys. */
const LONG_MS = 300_000

type Figures = Readonly<Record<string, number>>

/** The arm whose clients run in the store's own process. */
export function commitsArm(site: BenchSite): Arm {
  const store = new StoreProcess(null, { folder: join(site.directory, 'commits') })
  const rate = async (clients: number, times: LoadTimes): Promise<number> => {
    const request = { ask: 'commits', clients, ...withoutSignal(times) } as const
    return (await store.ask<ThroughputResult>(request, loadTimeoutMs(times))).perSecond
  }
  const run = async (times: LoadTimes): Promise<Figures> => ({
    [ONE]: await rate(1, times),
    [MANY]: await rate(CLIENTS, times),
  })
  return { name: 'store', title: 'Putnext store', parts: [store], run }
}

/** Whether `sqlite-load` could be built. */
export const hasSqlite = (): boolean => existsSync(peerPath('sqlite-load'))

export function sqliteArm(site: BenchSite): Arm {
  const rate = async (times: LoadTimes): Promise<number> =>
    (await runPeer(null, 'sqlite-load', [join(site.directory, 'sqlite')], times))['perSecond']!
  // SQLite has one writer at a time, so many clients commit in sequence just as one does.
  const run = async (times: LoadTimes): Promise<Figures> => ({
    [ONE]: await rate(times),
    [MANY]: await rate(times),
  })
  return { name: 'sqlite', title: 'SQLite, WAL, synchronous=FULL', parts: [], run }
}

/** Two nodes with one store each. The program on the left node calls the store on the right. */
function nodes(site: BenchSite, label: string): { processes: readonly ArmProcess[]; caller: StoreProcess } {
  const { left, right } = ensurePair(site, label)
  const folder = (side: string): string => join(site.directory, `${label}-${side}`)
  const callee = new StoreProcess(right, { folder: folder('right'), stack: pairStack(right, 'right') })
  const caller = new StoreProcess(left, { folder: folder('left'), stack: pairStack(left, 'left') })
  return { processes: [callee, caller], caller }
}

export function renewalsArm(site: BenchSite): Arm {
  const { processes, caller } = nodes(site, 'renewals')
  const run = async (times: LoadTimes): Promise<Figures> => {
    const request = {
      ask: 'renewals',
      address: RIGHT_STACK,
      inFlight: IN_FLIGHT,
      ...withoutSignal(times),
    } as const
    return { [RENEWALS]: (await caller.ask<ThroughputResult>(request, loadTimeoutMs(times))).perSecond }
  }
  return { name: 'store', title: 'lease renewals', parts: processes, run: withRewarm(run) }
}

/** @param name - `floor` skips the protocol and measures only its unavoidable round trips and disk syncs */
export function distributedTxnArm(site: BenchSite, name: 'store' | 'floor', title: string): Arm {
  const { processes, caller } = nodes(site, name)
  const run = async (times: LoadTimes): Promise<Figures> => {
    const kind = name === 'store' ? 'together' : name
    const request = { ask: kind, address: RIGHT_STACK, own: LEFT_STACK, ...withoutSignal(times) } as const
    const { p50Us, p99Us } = await caller.ask<LatencyResult>(request, loadTimeoutMs(times))
    return { [P50]: p50Us, [P99]: p99Us }
  }
  return withWarmup({ name, title, parts: processes, run }, DISTRIBUTED_WARMUP_SECONDS)
}

export function holdArm(site: BenchSite, leases: number): Arm {
  const store = new StoreProcess(null, { folder: join(site.directory, 'hold') })
  const run = async (): Promise<Figures> => {
    const reported = await store.ask<HoldResult>({ ask: 'hold', leases }, 2 * LONG_MS)
    return {
      [HELD]: reported.held,
      [EARLY]: reported.early,
      [MISSED]: reported.missed,
      'latest end ms': reported.latestMs,
      'bytes a lease': reported.bytes,
    }
  }
  return { name: 'store', title: 'Putnext store', parts: [store], run }
}

/** A store with `keys` keys, reopened each round. @param laterChanges - number of changes since its last snapshot */
export function sizeArm(
  site: BenchSite,
  name: string,
  title: string,
  keys: number,
  laterChanges: number,
): Arm {
  const folder = join(site.directory, `size-${name}`)
  let isFilled = false
  const filled: ArmProcess = {
    start: async () => {
      if (isFilled) return
      const filler = new StoreProcess(null, { folder })
      try {
        await filler.start()
        await filler.ask({ ask: 'fill', keys, later: laterChanges }, LONG_MS)
      } finally {
        await filler.stop()
      }
      isFilled = true
    },
    stop: async () => {},
  }
  const store = new StoreProcess(null, { folder })
  const run = async (times: LoadTimes): Promise<Figures> => {
    const { ms, bytes } = await store.ask<OpenCost>({ ask: 'open' }, LONG_MS)
    const measure = async (kind: 'puts' | 'gets'): Promise<number> =>
      (await store.ask<LatencyResult>({ ask: kind, keys, ...withoutSignal(times) }, loadTimeoutMs(times)))
        .p50Us
    return {
      [START]: ms,
      [MEMORY]: bytes / 1e6,
      [PUT_P50]: await measure('puts'),
      [GET_P50]: await measure('gets'),
    }
  }
  return { name, title, parts: [filled, store], run }
}
