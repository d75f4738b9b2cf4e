/**
 * `putnext bench udp`: measures a datagram's round trip from a TUN device to an echo service, against a minimal C
 * program, gVisor and lwIP. Needs root and a TUN device, except for `inproc`: two stacks in one process.
 */
import { release } from 'node:os'
import { StackError } from '../../../stack/base/errors.ts'
import { BASELINE_ARGUMENTS, findBaselines } from '../harness/baselines.ts'
import { copiesPerDatagram } from '../harness/copy-counts.ts'
import type { BenchGap } from '../harness/gaps.ts'
import { type Arm, type ArmProcess, asBaseline } from '../harness/harness.ts'
import { heapGrowth } from '../harness/heap.ts'
import { describeMachine } from '../harness/machine.ts'
import {
  atEnd,
  buildPeers,
  FAR,
  FAR_V6,
  floodPing,
  LINGER_US,
  NEAR,
  type PeerProgram,
  type PeerSite,
  type PingResult,
  runPeer,
  TUN,
} from '../harness/peers.ts'
import { NodeProcess, PeerProcess } from '../harness/processes.ts'
import { type MeasureOptions, measure, type RoundOptions } from '../harness/rounds.ts'
import { BenchSite, requirePrivileges } from '../harness/site.ts'
import { ROUNDS_MIN } from '../harness/statistics.ts'
import { type EmptyKind, emptyTitle, writeEmptyModules } from '../modules/empty-modules.ts'
import { runInproc, type UdpInprocReport } from './udp-inproc.ts'
import {
  buildUdpReport,
  type NodeCount,
  UDP_DEMANDS,
  type UdpNamespaceReport,
  type UdpPlan,
} from './udp-report.ts'

export type UdpReport = UdpNamespaceReport | UdpInprocReport

/** A connection module sees no datagrams. */
type LinkKind = Exclude<EmptyKind, 'connection'>

export interface UdpBenchOptions extends RoundOptions {
  /** Measure two stacks in this process, without a device, the kernel or the C baseline. */
  readonly inproc?: boolean
  /** Size of each datagram, 8 to 1,400; 64 by default. */
  readonly bytes?: number
  /** Datagrams in flight, 1 to 1,024; 64 by default. */
  readonly window?: number
  /** IP version. Default: 4. */
  readonly family?: 4 | 6
  /** Number of `ping -f` requests, for both IPv4 and IPv6. Default: 10,000. */
  readonly pings?: number
  /** The kinds of empty modules that get a node each. Default: both. */
  readonly modules?: readonly LinkKind[]
  /** Path of a CLI entry file to run instead of this package's. */
  readonly program?: string
}

const PORT = 7
const NEAR_PREFIXES = [`${NEAR}/24`, 'fd77:1::1/64'] as const
const FAR_PREFIXES = [`${FAR}/24`, `${FAR_V6}/64`] as const
const WARMUP_SECONDS = 0.1

/** Duration of each of the node's two loads before its first round. V8 compiles in the first seconds. */
const startSeconds = ({ rounds, seconds }: UdpPlan): number =>
  rounds < ROUNDS_MIN ? Math.min(3, 8 * seconds) : 3

/**
 * Duration of a load that shows the heap's growth. Compiled code comes and goes, and only a million datagrams make that
 * small beside them. So short loads are stretched to 3 seconds, if the rounds are enough for a verdict.
 */
const steadySeconds = ({ rounds, seconds }: UdpPlan): number => Math.max(seconds, rounds < ROUNDS_MIN ? 0 : 3)

/**
 * Cleans up on failure.
 * @throws StackError `ERR_PERMISSION` without root or TUN, `ERR_NOT_FOUND` if the peers are missing, `ERR_HOST` if a
 * candidate does not answer; or the signal's abort reason
 */
export async function run(options: UdpBenchOptions = {}): Promise<UdpReport> {
  const plan = makePlan(options)
  if (options.inproc === true) return runInproc(plan)
  const shim = requirePrivileges()
  await buildPeers(options)
  const { rivals, absent } = await findBaselines(options)
  const machine = describeMachine()
  using site = new BenchSite(shim)
  const { peerSite, node } = makeNode(site, 'node', HAS_USO, options.program)
  const defaultArm = (name: string, title: string, modules: readonly LinkKind[] = []): Arm => {
    const defaultNode = makeNode(site, name, false, options.program, modules)
    const inside = { node: defaultNode.node, counted: { window: [], pingpong: [] } }
    return echoArm(name, title, defaultNode.peerSite, [defaultNode.node], plan, inside)
  }
  const { modules = ['plain', 'packet'] } = options
  const counted = { window: [] as NodeCount[], pingpong: [] as NodeCount[] }
  const arms = [
    ...referenceArms(site, plan),
    echoArm(
      'node',
      HAS_USO ? 'Putnext node, joining datagrams' : 'Putnext node, without joining',
      peerSite,
      [node],
      plan,
      { node, counted },
    ),
    defaultArm('default', 'Putnext node, default settings'),
    ...modules.map(kind => defaultArm(kind, emptyTitle(kind), [kind])),
    ...rivals.map(baseline =>
      asBaseline(deviceArm(site, plan, baseline, `tun-${baseline.name}`, BASELINE_ARGUMENTS)),
    ),
  ]
  const { rounds, seconds, signal, onProgress } = plan
  const failures: BenchGap[] = []
  const times: MeasureOptions = {
    rounds,
    seconds,
    warmupSeconds: WARMUP_SECONDS,
    stepSeconds: 2 * (seconds + WARMUP_SECONDS),
    decideSeconds: options.decideSeconds,
    signal,
    onProgress,
    onFailure: gap => failures.push(gap),
  }
  const figures = await measure([{ name: 'udp', arms, keep: true, demands: UDP_DEMANDS }], times)
  const last = lastNode(peerSite, node, plan)
  const steady = { name: 'one node', arms: [last.arm], keep: true }
  await measure([steady], {
    ...times,
    rounds: Math.min(rounds, ROUNDS_MIN),
    stepSeconds: steadySeconds(plan),
  })
  return buildUdpReport(plan, machine, arms, figures, { counted, ...last }, absent, failures)
}

/** @throws StackError `ERR_BAD_ARGUMENT` */
function makePlan(options: UdpBenchOptions): UdpPlan {
  const { rounds = 5, bytes = 64, window = 64, family = 4, pings = 10_000 } = options
  const seconds = options.seconds ?? (options.inproc === true ? 3 : 1)
  checkRange('rounds', rounds, 1, 1_000)
  checkRange('seconds', seconds, 0.1, 3_600)
  checkRange('bytes', bytes, 8, 1_400)
  // The most that `udp-load` can track.
  checkRange('window', window, 1, 1_024)
  const { signal, onProgress } = options
  return { rounds, seconds, bytes, window, family, pings, signal, onProgress }
}

/** The arm `node` joins its answers, as the C program does, where the kernel has USO. */
const HAS_USO = release().localeCompare('6.2', 'en', { numeric: true }) >= 0

function checkRange(name: string, value: number, min: number, max: number): void {
  if (value >= min && value <= max) return
  throw new StackError('ERR_BAD_ARGUMENT', `${name} must be ${min} to ${max}, not ${value}`)
}

/**
 * Our node, as `putnext node run` starts it. @param program - path of a CLI entry file to run instead of this package's
 */
function makeNode(
  site: BenchSite,
  name: string,
  joinDatagrams: boolean,
  program: string | undefined,
  modules: readonly LinkKind[] = [],
): { peerSite: PeerSite; node: NodeProcess } {
  const peerSite = site.namespace(name)
  const directory = site.directoryOf(name)
  const keys = writeEmptyModules(directory, modules)
  const link = {
    ...keys.link,
    name: TUN,
    driver: 'tun' as const,
    netns: peerSite.namespace,
    addresses: [...FAR_PREFIXES],
    kernel: { addresses: [...NEAR_PREFIXES] },
    joinDatagrams,
  }
  const config = {
    version: 1 as const,
    name: 'bench',
    links: [link],
    services: { echo: { port: PORT } },
    ...keys.node,
  }
  return {
    peerSite,
    node: new NodeProcess({ directory, config, end: 'far', ...(program === undefined ? {} : { program }) }),
  }
}

/** A program that answers on a device of its own. */
function deviceArm(
  site: BenchSite,
  plan: UdpPlan,
  { name, title }: Pick<Arm, 'name' | 'title'>,
  program: PeerProgram,
  args: readonly string[],
): Arm {
  const peerSite = atEnd(site.namespace(name), 'far')
  const peer = new PeerProcess(peerSite, program, args, () => site.bringUp(peerSite, ...NEAR_PREFIXES))
  return echoArm(name, title, peerSite, [peer], plan)
}

/** The reference arms: C with and without batches, and the kernel's stack on both ends of a veth pair. */
function referenceArms(site: BenchSite, plan: UdpPlan): Arm[] {
  const cArm = (name: string, title: string, ...args: string[]): Arm =>
    deviceArm(site, plan, { name, title }, 'tun-echo', [TUN, `--linger=${LINGER_US}`, ...args])
  const [near, far] = [site.namespace('near'), atEnd(site.namespace('far'), 'far')]
  site.control(near.namespace, control => {
    control.createVeth('veth0', { name: 'veth0', namespace: far.namespace, up: true }, { up: true })
    for (const prefix of NEAR_PREFIXES) control.addAddress('veth0', prefix)
  })
  site.control(far.namespace, control => {
    for (const prefix of FAR_PREFIXES) control.addAddress('veth0', prefix)
  })
  const address = plan.family === 4 ? FAR : FAR_V6
  const echo = new PeerProcess(far, 'udp-load', ['echo', address, String(PORT), '--seconds=3600'])
  return [
    cArm('ceiling', 'C on a TUN device', '--merge'),
    cArm('lingering', 'C that polls, without batches'),
    echoArm('kernel', 'kernel sockets over veth', near, [echo], plan),
  ]
}

type Mode = 'window' | 'pingpong'

/** Runs `udp-load` against an echo service. */
const makeLoad =
  (peerSite: PeerSite, { family, bytes, window, signal }: UdpPlan) =>
  (mode: Mode, seconds: number, warmupSeconds: number, isTrial?: boolean) => {
    const args = [mode, family === 4 ? FAR : FAR_V6, String(PORT), `--bytes=${bytes}`, `--window=${window}`]
    return runPeer(atEnd(peerSite, 'near'), 'udp-load', args, { seconds, warmupSeconds, isTrial, signal })
  }

interface NodeProbe {
  readonly node: NodeProcess
  readonly counted: Readonly<Record<Mode, NodeCount[]>>
}

/** @param inside - the node's internal counters */
function echoArm(
  name: string,
  title: string,
  peerSite: PeerSite,
  parts: readonly ArmProcess[],
  plan: UdpPlan,
  inside?: NodeProbe,
): Arm {
  const load = makeLoad(peerSite, plan)
  const begin = async (): Promise<void> => {
    if (inside === undefined) return
    await load('window', startSeconds(plan), 0)
    await load('pingpong', startSeconds(plan), 0)
    // The first query allocates on the heap, which must not be charged to the datagrams.
    await inside.node.totals()
  }
  const run: Arm['run'] = async ({ seconds, warmupSeconds, isTrial }) => {
    const under = (mode: Mode) => {
      const loading = () => load(mode, seconds, warmupSeconds, isTrial)
      return inside === undefined ? loading() : withCounters(inside.node, loading, inside.counted[mode])
    }
    const inWindow = await under('window')
    const inTurns = await under('pingpong')
    const sum = (key: string): number => inWindow[key]! + inTurns[key]!
    return {
      windowPerSecond: inWindow['perSecond']!,
      pingpongP50Us: inTurns['p50Us']!,
      pingpongP99Us: inTurns['p99Us']!,
      pingpongP999Us: inTurns['p999Us']!,
      pingpongPerSecond: inTurns['perSecond']!,
      lost: sum('lost'),
      late: sum('late'),
      wrong: sum('wrong'),
    }
  }
  return { name, title, parts, begin, run }
}

/** Runs a load, sampling the node's counters before and after. */
async function withCounters<T>(node: NodeProcess, load: () => Promise<T>, counts: NodeCount[]): Promise<T> {
  const totals = await node.totals()
  const before = await node.heap('collected')
  const result = await load()
  const after = await node.heap('now')
  const rest = await node.heap('collected')
  const { copies, datagramsIn } = await node.totals()
  const datagrams = datagramsIn - totals.datagramsIn
  counts.push({
    copies: copiesPerDatagram(totals.copies, copies, datagrams),
    heap: heapGrowth(before, after, rest, datagrams),
  })
  return result
}

/** On an extra node, runs ping(8) floods, then consecutive loads without a restart to show long-term heap behaviour. */
function lastNode(
  peerSite: PeerSite,
  node: NodeProcess,
  plan: UdpPlan,
): { readonly arm: Arm; readonly pings: PingResult[]; readonly steady: NodeCount[] } {
  const pings: PingResult[] = []
  const steady: NodeCount[] = []
  const load = makeLoad(peerSite, plan)
  const arm: Arm = {
    name: 'node',
    title: 'ping -f, then loads in a row',
    parts: [node],
    begin: async () => {
      for (const address of plan.pings === 0 ? [] : [FAR, FAR_V6]) {
        const result = await floodPing(peerSite, address, plan.pings, plan.signal)
        if (result !== null) pings.push(result)
      }
      await withCounters(node, () => load('window', steadySeconds(plan), 0), [])
    },
    run: async () => {
      await withCounters(node, () => load('window', steadySeconds(plan), 0), steady)
      return {}
    },
  }
  return { arm, pings, steady }
}
