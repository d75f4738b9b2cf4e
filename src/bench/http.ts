/**
 * `putnext bench http`: sends HTTP/1.1, HTTP/2 and gRPC requests to the same server on a node's stack and on kernel
 * sockets. The client uses kernel sockets. Needs root and a TUN device.
 */
import { type CallKind, PORT_CALLS } from './calls.ts'
import { type Arm, type LoadTimes, limitMsOf } from './harness.ts'
import type { FlightResult } from './loads.ts'
import { atEnd } from './peers.ts'
import { EndProcess } from './processes.ts'
import { hasGrpc } from './rpc-grpc.ts'
import {
  type BenchScenario,
  chooseScenarios,
  runScenarios,
  type ScenarioOptions,
  type TcpReport,
} from './scenario-run.ts'
import type { BenchSite } from './site.ts'
import { pairOf, pairStack, RIGHT_KERNEL, RIGHT_STACK } from './tcp-site.ts'
import { requireWrk, runWrk } from './wrk.ts'

/** Requests in flight in the concurrent load. HTTP/1.1 uses a connection for each; the others share one. */
const MANY = 50
const ONE_RATE = 'calls/s, one at a time'
const MANY_RATE = `calls/s, ${MANY} in flight`

function httpArm(site: BenchSite, name: 'stack' | 'kernel', title: string, kind: CallKind): Arm {
  const { left, right } = pairOf(site, 'http')
  const isStack = name === 'stack'
  const address = isStack ? RIGHT_STACK : RIGHT_KERNEL
  const server = new EndProcess(right, {
    calls: { kind, address: RIGHT_KERNEL },
    ...(isStack ? { stack: pairStack(right, 'right') } : {}),
  })
  const client = new EndProcess(left, { calls: { kind, address: null } })
  const load = async (inFlight: number, times: LoadTimes): Promise<number> => {
    if (kind === 'http1')
      return runWrk(atEnd(left, 'near'), `http://${address}:${PORT_CALLS}/`, inFlight, times)
    const { seconds, warmupSeconds } = times
    const question = { ask: 'flight', address, inFlight, seconds, warmupSeconds } as const
    const limitMs = limitMsOf({ seconds, warmupSeconds })
    return (await client.ask<FlightResult>(question, limitMs)).perSecond
  }
  return {
    name,
    title,
    parts: kind === 'http1' ? [server] : [server, client],
    run: async times => {
      // Run the concurrent load first: V8 needs some ten thousand gRPC calls to warm up, too many to make one at a
      // time.
      const many = await load(MANY, times)
      return { [ONE_RATE]: await load(1, times), [MANY_RATE]: many }
    },
  }
}

const scenario = (name: CallKind, title: string, server: string, atLeast: number): BenchScenario => ({
  name,
  title,
  demands: [ONE_RATE, MANY_RATE].map(figure => ({
    figure,
    arm: 'stack',
    against: 'kernel',
    limit: { atLeast },
  })),
  arms: site => [
    httpArm(site, 'stack', `${server} on a node's stack`, name),
    httpArm(site, 'kernel', `${server} on the kernel's sockets`, name),
  ],
})

const SCENARIOS: readonly BenchScenario[] = [
  scenario('http1', `requests of HTTP/1.1 from wrk, on 1 connection and on ${MANY}`, 'node:http', 1),
  scenario('http2', 'requests of HTTP/2 from node:http2, on one connection', 'node:http2', 0.9),
  scenario('grpc', 'null calls of gRPC from @grpc/grpc-js, on one connection', '@grpc/grpc-js', 0.9),
]

/**
 * @throws StackError `ERR_NOT_FOUND` if wrk is needed but missing, `ERR_BAD_ARGUMENT` for an unknown scenario; see
 * {@link runScenarios}
 */
export async function run(options: ScenarioOptions = {}): Promise<TcpReport> {
  const isThere = await hasGrpc()
  const all = SCENARIOS.filter(({ name }) => isThere || name !== 'grpc')
  const chosen = chooseScenarios('http', all, options.only)
  if (chosen.some(({ name }) => name === 'http1')) requireWrk()
  return runScenarios('http', chosen, 2, { rounds: 5, seconds: 2, warmupSeconds: 2, ...options })
}
