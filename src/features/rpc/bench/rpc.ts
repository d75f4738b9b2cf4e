/**
 * `putnext bench rpc`: compares our RPC between namespaces with libtirpc in C, gRPC, bare frames and a local function
 * call. Needs root and a TUN device.
 */

import { type Arm, asBaseline } from '../../../tools/bench/harness/harness.ts'
import { buildPeers } from '../../../tools/bench/harness/peers.ts'
import {
  type BenchScenario,
  chooseScenarios,
  runScenarios,
  type ScenarioOptions,
  type SuiteReport,
} from '../../../tools/bench/harness/scenario-run.ts'
import { type BenchSite, requirePrivileges } from '../../../tools/bench/harness/site.ts'
import { hasGrpc } from '../../../tools/bench/http/grpc.ts'
import {
  COPIED_EDGE,
  COPIED_STACK,
  callsArm,
  hasLibtirpc,
  libtirpcArm,
  ONE,
  P50,
  plainTcpArm,
  RATE,
  SEVERAL,
} from './rpc-arms.ts'
import type { RpcLoad } from './rpc-end.ts'

export interface RpcBenchOptions extends ScenarioOptions {
  /** Finish within two minutes: two rounds of shorter loads, with inconclusive results. */
  readonly quick?: boolean
}

const LONG = { rounds: 5, seconds: 1.5, warmupSeconds: 2.2 }
const QUICK = { rounds: 2, seconds: 0.6, warmupSeconds: 0.4 }

/**
 * @throws StackError `ERR_NOT_FOUND` if the peers are missing, `ERR_BAD_ARGUMENT` for an unknown scenario; see
 * {@link runScenarios}
 */
export async function run(options: RpcBenchOptions = {}): Promise<SuiteReport> {
  const chosen = chooseScenarios('rpc', scenarios(await hasGrpc()), options.only)
  requirePrivileges()
  await buildPeers(options)
  return runScenarios('rpc', chosen, 1.3, { ...(options.quick === true ? QUICK : LONG), ...options })
}

function scenarios(hasGrpcPackage: boolean): readonly BenchScenario[] {
  const arms = (site: BenchSite, load: RpcLoad, more: readonly Arm[]): readonly Arm[] => [
    callsArm(site, load, 'stack', 'Putnext RPC on its own stack'),
    callsArm(site, load, 'kernel', "Putnext RPC on the kernel's sockets"),
    ...(hasLibtirpc() ? [asBaseline(libtirpcArm(site, load))] : []),
    ...(hasGrpcPackage ? [asBaseline(callsArm(site, load, 'grpc', '@grpc/grpc-js'))] : []),
    ...more,
  ]
  const frames = (site: BenchSite, load: RpcLoad) =>
    callsArm(site, load, 'frames', 'bare frames, echoed over node:net')
  return [
    {
      name: 'turns',
      keep: true,
      title: 'null calls, one at a time',
      demands: [
        { figure: P50, arm: 'stack', against: 'libtirpc', limit: { atMost: 1.4 } },
        { figure: P50, arm: 'stack', against: 'together', limit: { atMost: 1.9 } },
        { figure: P50, arm: 'stack', against: 'grpc', limit: { atMost: 1 } },
      ],
      arms: site =>
        arms(site, 'turns', [
          ...(hasLibtirpc() ? [asBaseline(libtirpcArm(site, 'turns', true))] : []),
          frames(site, 'turns'),
          callsArm(site, 'turns', 'local', 'a local function'),
        ]),
    },
    {
      name: 'flight',
      keep: true,
      title: '32 null calls in flight on one connection; of libtirpc, one on each of 32',
      demands: [
        { figure: RATE, arm: 'stack', against: 'frames', limit: { atLeast: 0.4 } },
        { figure: RATE, arm: 'stack', against: 'libtirpc', limit: { atLeast: 1 } },
        { figure: RATE, arm: 'stack', against: 'grpc', limit: { atLeast: 40 } },
      ],
      arms: site => arms(site, 'flight', [frames(site, 'flight')]),
    },
    {
      name: 'blobs',
      keep: true,
      title: 'replies of 1 MiB; of libtirpc, 4 in flight are on 4 connections',
      demands: [
        { figure: SEVERAL, arm: 'stack', against: 'tcp', limit: { atLeast: 0.65 } },
        { figure: SEVERAL, arm: 'stack', against: 'libtirpc', limit: { atLeast: 0.65 } },
        { figure: ONE, arm: 'stack', against: 'libtirpc', limit: { atLeast: 0.55 } },
        { figure: SEVERAL, arm: 'stack', against: 'grpc', limit: { atLeast: 1 } },
        { figure: COPIED_STACK, arm: 'stack', limit: { atMost: 0 } },
        { figure: COPIED_EDGE, arm: 'stack', limit: { atMost: 0 } },
      ],
      arms: site => arms(site, 'blobs', [plainTcpArm(site)]),
    },
  ]
}

export const scenarioNames = (): string[] => scenarios(false).map(({ name }) => name)
