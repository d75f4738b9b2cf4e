/**
 * `putnext bench processors`: one program on a node with one processor and with two, over one address, and the same
 * program on the kernel's sockets with `node:cluster`. Needs root and a TUN device.
 */

import { mkdirSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { StackError } from '../../../stack/base/errors.ts'
import { compiledFile } from '../../../stack/host/package-path.ts'
import { availableCpus } from '../../../stack/host/process/resource-limits.ts'
import type { Arm, ArmProcess, LoadTimes } from '../harness/harness.ts'
import { ensurePair, pairStack, RIGHT_KERNEL, RIGHT_STACK } from '../harness/network.ts'
import { buildPeers, type PeerSite, runPeer, TUN } from '../harness/peers.ts'
import { NodeProcess, PeerProcess } from '../harness/processes.ts'
import {
  type BenchScenario,
  chooseScenarios,
  reportScenarios,
  type ScenarioOptions,
  type SuiteReport,
} from '../harness/scenario-run.ts'
import { BenchSite } from '../harness/site.ts'
import { requireWrk, runWrk } from '../http/wrk.ts'
import { REQUEST_BYTES, type ServerKind, stepsFor } from './processors-work.ts'

const PORT = 8_080
const WORK_US = 50
const CONNECTIONS = 50
/** Requests that the generator in C writes at once, so that it needs little of the processors that it shares. */
const PIPELINED = 32
const RATE = 'requests/s'
/** Loads of a second before a server's first round. V8 compiles that long, and takes processor time from the server. */
const WARM_LOADS = { net: 5, http: 2, express: 6 }
const ONE_SECOND = { seconds: 1, warmupSeconds: 0, signal: undefined }
const APP = 'bench/processors-app.js'

interface Server {
  readonly kind: ServerKind
  readonly on: 'node' | 'kernel'
  readonly count: 1 | 2
}

const nameOf = ({ on, count }: Omit<Server, 'kind'>): string => `${on}${count}`

function makeNode(
  site: BenchSite,
  peerSite: PeerSite,
  label: string,
  processors: number,
  args: string[],
): ArmProcess {
  const directory = join(site.directory, label)
  mkdirSync(directory)
  const { peer } = pairStack(peerSite, 'right')
  const link = {
    name: TUN,
    driver: 'tun' as const,
    netns: peerSite.namespace,
    addresses: [`${RIGHT_STACK}/24`],
  }
  return new NodeProcess({
    directory,
    config: {
      version: 1,
      name: label,
      processors,
      links: [{ ...link, kernel: { addresses: [`${peer}/24`] } }],
      routes: [{ to: '0.0.0.0/0', via: peer! }],
      services: { app: { module: compiledFile(APP), args } },
    },
  })
}

function makeArm(site: BenchSite, server: Server, steps: number): Arm {
  const { kind, on, count } = server
  const label = `${kind[0]}${on}${count === 1 ? 'one' : 'two'}`
  const pair = ensurePair(site, label)
  // Nothing is pinned: each server may use both processors, and so may the load.
  const [left, right] = [pair.left, pair.right].map(({ shim, namespace }) => ({ shim, namespace })) as [
    PeerSite,
    PeerSite,
  ]
  const address = on === 'node' ? RIGHT_STACK : RIGHT_KERNEL
  const args = [kind, String(PORT), String(steps)]
  const load = async (times: LoadTimes, pipelined = PIPELINED): Promise<number> => {
    if (kind !== 'net')
      return runWrk(left, `http://${address}:${PORT}/`, CONNECTIONS, { ...times, warmupSeconds: 0 })
    const options = [`--connections=${CONNECTIONS}`, `--bytes=${REQUEST_BYTES * pipelined}`]
    const result = await runPeer(left, 'tcp-load', ['pipeline', address, String(PORT), ...options], times)
    return result['bytesPerSecond']! / REQUEST_BYTES
  }
  return {
    name: nameOf(server),
    title:
      on === 'node'
        ? `a node with processors: ${count}`
        : `the kernel's sockets, ${count === 1 ? '1 worker' : '2 workers'}`,
    parts: [
      on === 'node'
        ? makeNode(site, right, label, count, args)
        : new PeerProcess(right, 'node', [compiledFile(APP), ...args, String(count)]),
    ],
    begin: async () => {
      // Single requests come first: pipelined ones call the code of the sockets too seldom for V8 to compile it soon.
      for (let i = 0; i < WARM_LOADS[kind]; i++) await load(ONE_SECOND, i === 0 ? 1 : PIPELINED)
    },
    run: async times => ({ [RATE]: await load(times) }),
  }
}

/** Express is installed only in a git clone of Putnext. */
function hasExpress(): boolean {
  try {
    return createRequire(import.meta.url).resolve('express') !== ''
  } catch {
    return false
  }
}

const ONE = { on: 'node', count: 1 } as const
const TWO = { on: 'node', count: 2 } as const
const KERNEL_ONE = { on: 'kernel', count: 1 } as const
const KERNEL_TWO = { on: 'kernel', count: 2 } as const

function scenarios(steps: number): BenchScenario[] {
  const arms =
    (kind: ServerKind, ...servers: Omit<Server, 'kind'>[]) =>
    (site: BenchSite) =>
      servers.map(server => makeArm(site, { ...server, kind }, steps))
  const ratio = (arm: Omit<Server, 'kind'>, against: Omit<Server, 'kind'>) => ({
    figure: RATE,
    arm: nameOf(arm),
    against: nameOf(against),
  })
  return [
    {
      name: 'compute',
      title: `a handler of node:net that computes for ${WORK_US} µs; ${PIPELINED} requests at a time on each of ${CONNECTIONS} connections`,
      demands: [{ ...ratio(TWO, ONE), limit: { atLeast: 1.3 } }],
      arms: arms('net', ONE, TWO, KERNEL_ONE, KERNEL_TWO),
    },
    {
      name: 'http',
      title: `the same work in a handler of node:http; wrk on ${CONNECTIONS} connections`,
      demands: [],
      arms: arms('http', ONE, TWO),
    },
    {
      name: 'express',
      title: `an unchanged Express application; wrk on ${CONNECTIONS} connections`,
      demands: [{ ...ratio(TWO, KERNEL_TWO), limit: { atLeast: 0.7 } }],
      arms: arms('express', TWO, KERNEL_TWO),
    },
  ]
}

/**
 * @throws StackError `ERR_NOT_SUPPORTED` on a machine with one processor, `ERR_NOT_FOUND` if wrk is needed but missing,
 * `ERR_BAD_ARGUMENT` for an unknown scenario, `ERR_PERMISSION` without root, `ERR_HOST` if a server fails
 */
export async function run(options: ScenarioOptions = {}): Promise<SuiteReport> {
  if (availableCpus() < 2) throw new StackError('ERR_NOT_SUPPORTED', 'bench processors needs two CPUs')
  const all = scenarios(stepsFor(WORK_US)).filter(({ name }) => hasExpress() || name !== 'express')
  const selected = chooseScenarios('processors', all, options.only)
  if (selected.some(({ name }) => name !== 'compute')) requireWrk()
  using site = new BenchSite()
  await buildPeers(options)
  const measured = selected.map(scenario => ({ ...scenario, keep: true, arms: scenario.arms(site) }))
  const times = { rounds: 5, seconds: 1, warmupSeconds: 0.05, ...options }
  return await reportScenarios(
    'processors',
    measured,
    'the ends ran where the scheduler put them',
    times.seconds + 1,
    times,
  )
}

export const scenarioNames = (): string[] => scenarios(1).map(({ name }) => name)
