/** The arms of the `bench rpc` scenarios: clients and servers in different namespaces. */

import { existsSync } from 'node:fs'
import type { EndCopies } from '../../../tools/bench/end/meter.ts'
import {
  type Arm,
  type LoadTimes,
  loadTimeoutMs,
  withoutSignal,
} from '../../../tools/bench/harness/harness.ts'
import type { LatencyResult, ThroughputResult } from '../../../tools/bench/harness/loads.ts'
import {
  ensurePair,
  pairArm,
  pairStack,
  RIGHT_KERNEL,
  RIGHT_STACK,
} from '../../../tools/bench/harness/network.ts'
import { atEnd, HOUR, peerPath, runPeer } from '../../../tools/bench/harness/peers.ts'
import { MeasuringProcess, PeerProcess } from '../../../tools/bench/harness/processes.ts'
import type { BenchSite } from '../../../tools/bench/harness/site.ts'
import type { RpcBenchRequest, RpcEndOptions, RpcLoad } from './rpc-end.ts'
import { PORT_RPC } from './rpc-program.ts'

export const P50 = 'p50 µs'
export const P99 = 'p99 µs'
export const RATE = 'calls/s'
export const ONE = 'Gbit/s, one at a time'
export const SEVERAL = 'Gbit/s, 4 in flight'
export const COPIED_STACK = 'copied bytes: stack'
export const COPIED_EDGE = 'copied bytes: edge'

export const IN_FLIGHT = 32
const BLOBS_IN_FLIGHT = 4

type Figures = Readonly<Record<string, number>>

/** Client and server in JavaScript: ours, or a third party's. */
export function callsArm(
  site: BenchSite,
  load: RpcLoad,
  name: 'stack' | 'kernel' | Exclude<RpcEndOptions['kind'], 'rpc'>,
  title: string,
): Arm {
  const pair = ensurePair(site, `rpc${name}`)
  const isStack = name === 'stack'
  const isPutnext = isStack || name === 'kernel'
  const kind = isPutnext ? 'rpc' : name
  const address = isStack ? RIGHT_STACK : RIGHT_KERNEL
  const endAt = (side: 'left' | 'right') => {
    const own = isStack ? { stack: pairStack(pair[side], side) } : {}
    const options: RpcEndOptions = { kind, address, isServer: side === 'right', ...own }
    return new MeasuringProcess<RpcBenchRequest>(pair[side], 'bench/rpc-end.js', options)
  }
  const [server, client] = [endAt('right'), endAt('left')]
  const request = <T>(inFlight: number, times: LoadTimes): Promise<T> =>
    client.ask<T>({ ask: load, inFlight, ...withoutSignal(times) }, loadTimeoutMs(times))
  /** Sums the copies of client and server. */
  const copies = async (): Promise<EndCopies> => {
    const [a, b] = await Promise.all([client, server].map(end => end.ask<EndCopies>({ ask: 'copies' })))
    return { stack: a!.stack + b!.stack, edge: a!.edge + b!.edge }
  }
  const blobs = async (times: LoadTimes): Promise<Figures> => {
    const before = await copies()
    // Double the warm-up: each call runs the code only a few times, so the JIT needs several thousand calls.
    const one = await request<ThroughputResult>(1, { ...times, warmupSeconds: 2 * times.warmupSeconds })
    const several = await request<ThroughputResult>(BLOBS_IN_FLIGHT, times)
    const after = await copies()
    return {
      [ONE]: one.gbitPerSecond,
      [SEVERAL]: several.gbitPerSecond,
      ...(isPutnext
        ? { [COPIED_STACK]: after.stack - before.stack, [COPIED_EDGE]: after.edge - before.edge }
        : {}),
    }
  }
  const run = async (times: LoadTimes): Promise<Figures> => {
    if (load === 'blobs') return blobs(times)
    if (load === 'flight') return { [RATE]: (await request<ThroughputResult>(IN_FLIGHT, times)).perSecond }
    const { p50Us, p99Us } = await request<LatencyResult>(1, times)
    return { [P50]: p50Us, [P99]: p99Us }
  }
  return { name, title, parts: [server, client], run: load === 'blobs' ? run : withRewarm(run) }
}

/** The first rest brings a bare ACK, for which V8 has to compile TCP again. */
export const withRewarm =
  (run: Arm['run']): Arm['run'] =>
  (times, round) =>
    run(round === 1 && !times.isTrial ? { ...times, warmupSeconds: 2.5 } : times, round)

/** Whether `rpc-load` could be built. */
export const hasLibtirpc = (): boolean => existsSync(peerPath('rpc-load'))

/**
 * A C client and server on libtirpc.
 * @param isColocated - run both on one processor, so that no call waits for a second processor to wake up
 */
export function libtirpcArm(site: BenchSite, load: RpcLoad, isColocated = false): Arm {
  const name = isColocated ? 'together' : 'libtirpc'
  const { left, right } = ensurePair(site, `rpc${name}`)
  const peerSite = atEnd(right, isColocated ? 'near' : 'far')
  const call = (mode: string, connections: number, times: LoadTimes) =>
    runPeer(left, 'rpc-load', [mode, RIGHT_KERNEL, String(PORT_RPC), `--connections=${connections}`], times)
  const run = async (times: LoadTimes): Promise<Figures> => {
    if (load === 'flight') return { [RATE]: (await call('many', IN_FLIGHT, times))['perSecond']! }
    if (load === 'turns') {
      const reported = await call('turns', 1, times)
      return { [P50]: reported['p50Us']!, [P99]: reported['p99Us']! }
    }
    const one = (await call('bulk', 1, times))['gbitPerSecond']!
    return { [ONE]: one, [SEVERAL]: (await call('bulk', BLOBS_IN_FLIGHT, times))['gbitPerSecond']! }
  }
  return {
    name,
    title: isColocated ? 'libtirpc in C, both ends on one processor' : 'libtirpc in C',
    parts: [new PeerProcess(peerSite, 'rpc-load', ['serve', RIGHT_KERNEL, String(PORT_RPC), HOUR])],
    run,
  }
}

/** A plain TCP stream between the same nodes, to show their capacity without RPC. */
export function plainTcpArm(site: BenchSite): Arm {
  const pair = pairArm(site, 'rpctcp', 'Putnext TCP, messages, no calls', 'messages')
  const run = async (times: LoadTimes): Promise<Figures> => {
    const rate = (await pair.run(times, 0))['Gbit/s']!
    return { [ONE]: rate, [SEVERAL]: rate }
  }
  return { ...pair, name: 'tcp', run }
}
