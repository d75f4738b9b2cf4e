/**
 * `putnext bench http`: sends HTTP/1.1, HTTP/2 and gRPC requests to the same server on a node's stack and on kernel
 * sockets. The client uses kernel sockets. Needs root and a TUN device.
 */
import { createRequire } from 'node:module'
import { type Arm, type LoadTimes, loadTimeoutMs, withoutSignal } from '../harness/harness.ts'
import type { ThroughputResult } from '../harness/loads.ts'
import { ensurePair, pairStack, RIGHT_KERNEL, RIGHT_STACK } from '../harness/network.ts'
import { atEnd } from '../harness/peers.ts'
import { EndProcess } from '../harness/processes.ts'
import {
  type BenchScenario,
  chooseScenarios,
  runScenarios,
  type ScenarioOptions,
  type SuiteReport,
} from '../harness/scenario-run.ts'
import type { BenchSite } from '../harness/site.ts'
import { type CallKind, PORT_CALLS } from './calls.ts'
import { requireWrk, runWrk } from './wrk.ts'

/** Requests in flight in the concurrent load. HTTP/1.1 uses a connection for each; the others share one. */
const CONCURRENCY = 50
const SERIAL_RATE = 'calls/s, one at a time'
const CONCURRENT_RATE = `calls/s, ${CONCURRENCY} in flight`

/** Packages that scenarios need. They are installed only in a git clone of Putnext. */
const PACKAGES: Readonly<Record<string, string>> = { express: 'express', grpc: '@grpc/grpc-js' }

function canRun({ name }: BenchScenario): boolean {
  const needed = PACKAGES[name]
  try {
    if (needed !== undefined) createRequire(import.meta.url).resolve(needed)
    return true
  } catch {
    return false
  }
}

const usesWrk = (kind: string): boolean => kind === 'http1' || kind === 'express'

function httpArm(site: BenchSite, name: 'stack' | 'kernel', title: string, kind: CallKind): Arm {
  const { left, right } = ensurePair(site, 'http')
  const isStack = name === 'stack'
  const address = isStack ? RIGHT_STACK : RIGHT_KERNEL
  const server = new EndProcess(right, {
    calls: { kind, address: RIGHT_KERNEL },
    ...(isStack ? { stack: pairStack(right, 'right') } : {}),
  })
  const client = new EndProcess(left, { calls: { kind, address: null } })
  const load = async (inFlight: number, times: LoadTimes): Promise<number> => {
    if (usesWrk(kind)) return runWrk(atEnd(left, 'near'), `http://${address}:${PORT_CALLS}/`, inFlight, times)
    const request = { ask: 'flight', address, inFlight, ...withoutSignal(times) } as const
    return (await client.ask<ThroughputResult>(request, loadTimeoutMs(times))).perSecond
  }
  return {
    name,
    title,
    parts: usesWrk(kind) ? [server] : [server, client],
    run: async times => {
      // Run the concurrent load first: V8 needs some ten thousand gRPC calls to warm up, too many to make one at a
      // time.
      const many = await load(CONCURRENCY, times)
      return { [SERIAL_RATE]: await load(1, times), [CONCURRENT_RATE]: many }
    },
  }
}

const scenario = (name: CallKind, title: string, server: string, manyAtLeast: number): BenchScenario => ({
  name,
  title,
  keep: true,
  demands: [SERIAL_RATE, CONCURRENT_RATE].map(figure => ({
    figure,
    arm: 'stack',
    against: 'kernel',
    limit: { atLeast: figure === CONCURRENT_RATE ? manyAtLeast : 0.45 },
  })),
  arms: site => [
    httpArm(site, 'stack', `${server} on a node's stack`, name),
    httpArm(site, 'kernel', `${server} on the kernel's sockets`, name),
  ],
})

const SCENARIOS: readonly BenchScenario[] = [
  scenario(
    'http1',
    `requests of HTTP/1.1 from wrk, on 1 connection and on ${CONCURRENCY}`,
    'node:http',
    0.45,
  ),
  scenario('express', 'the same requests to a route of an Express application', 'Express', 0.7),
  scenario('http2', 'requests of HTTP/2 from node:http2, on one connection', 'node:http2', 0.6),
  scenario('grpc', 'null calls of gRPC from @grpc/grpc-js, on one connection', '@grpc/grpc-js', 0.65),
]

/**
 * @throws StackError `ERR_NOT_FOUND` if wrk is needed but missing, `ERR_BAD_ARGUMENT` for an unknown scenario; see
 * {@link runScenarios}
 */
export async function run(options: ScenarioOptions = {}): Promise<SuiteReport> {
  const selected = chooseScenarios('http', SCENARIOS.filter(canRun), options.only)
  if (selected.some(({ name }) => usesWrk(name))) requireWrk()
  // V8 compiles on the server's processor, and after 15,000 calls of HTTP/2 it still takes a tenth of it.
  // Each load opens new connections, which costs a node more than the kernel. Long loads make that cost small.
  return runScenarios('http', selected, 2, { rounds: 7, seconds: 2, warmupSeconds: 4, ...options })
}

export const scenarioNames = (): string[] => SCENARIOS.filter(canRun).map(({ name }) => name)
