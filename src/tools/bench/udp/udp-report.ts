/** The report of `putnext bench udp`: medians, ratios, requirements and warnings. */
import type { CopiesPerDatagram } from '../harness/copy-counts.ts'
import { type Demand, evaluateDemand } from '../harness/demands.ts'
import type { BenchFigure } from '../harness/figures.ts'
import { absentGaps, type BenchGap, formatGap, starvedGaps } from '../harness/gaps.ts'
import type { Arm } from '../harness/harness.ts'
import { HEAP_BYTES_MAX, type HeapGrowth } from '../harness/heap.ts'
import { type MachineInfo, machineWarnings } from '../harness/machine.ts'
import type { PingResult } from '../harness/peers.ts'
import type { OnProgress } from '../harness/progress.ts'
import {
  type BenchRequirement,
  byMedian,
  compareCommon,
  once,
  type Ratio,
  type Summary,
  summarizeSamples,
} from '../harness/statistics.ts'

const CANDIDATES = [
  'ceiling',
  'lingering',
  'node',
  'default',
  'plain',
  'packet',
  'kernel',
  'gvisor',
  'lwip',
] as const
type CandidateName = (typeof CANDIDATES)[number]

/** The options with their defaults. */
export interface UdpPlan {
  readonly rounds: number
  readonly seconds: number
  readonly bytes: number
  readonly window: number
  readonly family: 4 | 6
  readonly pings: number
  readonly signal: AbortSignal | undefined
  readonly onProgress: OnProgress | undefined
}

/** The node's counters for one load. */
export interface NodeCount {
  readonly copies: CopiesPerDatagram
  readonly heap: HeapGrowth
}

interface CandidateReport {
  readonly name: CandidateName
  readonly title: string
  readonly windowPerSecond: Summary
  readonly pingpongP50Us: Summary
  readonly pingpongP99Us: Summary
  readonly pingpongP999Us: Summary
  readonly pingpongPerSecond: Summary
  /** Datagrams that never came back, summed over all rounds and both loads. */
  readonly lost: number
  /** Datagrams that arrived after the load had given up on them. */
  readonly late: number
  readonly wrong: number
}

export interface Ratios {
  readonly window: Ratio
  readonly pingpongP50: Ratio
}

/** The fields that both modes report. */
export interface UdpReportBase extends Pick<UdpPlan, 'rounds' | 'seconds' | 'bytes' | 'window' | 'family'> {
  readonly kind: 'udp'
  readonly machine: MachineInfo
  readonly requirements: readonly BenchRequirement[]
  /** Reasons why the figures may be unreliable. */
  readonly warnings: readonly string[]
}

export interface UdpNamespaceReport extends UdpReportBase {
  readonly mode: 'namespaces'
  readonly candidates: readonly CandidateReport[]
  /** The node's values divided by those of the minimal C program, which is the upper bound. */
  readonly ratios: Ratios
  /** The node's values divided by those of the C program without batches. */
  readonly lingeringRatios: Ratios
  /** The ratios between candidates. One that has a limit has the limit's name. Saved runs of earlier releases have none. */
  readonly comparisons?: readonly (UdpDemand & { readonly ratio: Ratio })[]
  /** The results that are missing, and why. Saved runs of earlier releases have none. */
  readonly gaps?: readonly BenchGap[]
  /** The node's own counters, per round. */
  readonly counted: { readonly window: readonly NodeCount[]; readonly pingpong: readonly NodeCount[] }
  /** Counters from consecutive loads on one node, to show long-term heap behaviour. */
  readonly steady: readonly NodeCount[]
  /** Results of `ping -f`. Empty if iputils ping(8) is not installed. */
  readonly pings: readonly PingResult[]
}

type UdpDemand = Demand & { readonly name: string; readonly against: string }

const LOADS = {
  windowPerSecond: 'echo in a window',
  pingpongP50Us: 'ping-pong p50',
  pingpongP99Us: 'ping-pong p99',
}
const SIDES = {
  ceiling: 'the ceiling',
  lingering: 'C that lingers',
  node: 'the node',
  default: 'no module',
  kernel: 'the kernel',
  gvisor: 'gVisor',
  lwip: 'lwIP',
}

const ARM_SUFFIXES = {
  node: '',
  default: ' with default settings',
  ceiling: ' of the ceiling',
  plain: ' with a plain module',
  packet: ' with a packet module',
}

function demand(
  arm: keyof typeof ARM_SUFFIXES,
  figure: keyof typeof LOADS,
  against: keyof typeof SIDES,
  limit?: Demand['limit'],
): UdpDemand {
  const name = `UDP ${LOADS[figure]}${ARM_SUFFIXES[arm]}, against ${SIDES[against]}`
  return { name, figure, arm, against, ...(limit && { limit }) }
}

export const UDP_DEMANDS: readonly UdpDemand[] = [
  demand('node', 'windowPerSecond', 'ceiling', { atLeast: 0.4 }),
  demand('node', 'pingpongP50Us', 'lingering', { atMost: 1.7 }),
  demand('ceiling', 'windowPerSecond', 'node'),
  demand('ceiling', 'pingpongP50Us', 'node'),
  demand('node', 'windowPerSecond', 'gvisor', { atLeast: 1 }),
  demand('node', 'pingpongP50Us', 'gvisor', { atMost: 1 }),
  demand('node', 'pingpongP99Us', 'gvisor', { atMost: 1 }),
  demand('node', 'windowPerSecond', 'lwip', { atLeast: 1 }),
  demand('node', 'pingpongP50Us', 'lwip', { atMost: 1.7 }),
  demand('node', 'pingpongP99Us', 'lwip', { atMost: 2 }),
  demand('default', 'windowPerSecond', 'lwip'),
  demand('default', 'windowPerSecond', 'gvisor'),
  demand('default', 'windowPerSecond', 'kernel'),
  demand('default', 'pingpongP50Us', 'kernel'),
  demand('plain', 'windowPerSecond', 'default'),
  demand('packet', 'windowPerSecond', 'default'),
]

/** Counts that accompany the figures. */
interface UdpCounts extends Pick<UdpNamespaceReport, 'counted' | 'steady' | 'pings'> {}

export function buildUdpReport(
  { rounds, seconds, bytes, window, family, pings: wanted }: UdpPlan,
  machine: MachineInfo,
  arms: readonly Pick<Arm, 'name' | 'title'>[],
  figures: readonly BenchFigure[],
  { pings, steady, counted }: UdpCounts,
  absent: readonly string[],
  failures: readonly BenchGap[],
): UdpNamespaceReport {
  const samples = (arm: string, name: string): readonly number[] =>
    figures.find(one => one.arm === arm && one.figure === name)?.rounds ?? [Number.NaN]
  const hasArm = (name: string): boolean => arms.some(arm => arm.name === name)
  const candidates = CANDIDATES.filter(hasArm).map(name => {
    const sum = (key: string): number => samples(name, key).reduce((total, one) => total + one, 0)
    return {
      name,
      title: arms.find(arm => arm.name === name)!.title,
      windowPerSecond: summarizeSamples(samples(name, 'windowPerSecond')),
      pingpongP50Us: summarizeSamples(samples(name, 'pingpongP50Us')),
      pingpongP99Us: summarizeSamples(samples(name, 'pingpongP99Us')),
      pingpongP999Us: summarizeSamples(samples(name, 'pingpongP999Us')),
      pingpongPerSecond: summarizeSamples(samples(name, 'pingpongPerSecond')),
      lost: Math.max(0, sum('lost') - sum('late')),
      late: sum('late'),
      wrong: sum('wrong'),
    }
  })
  const against = (name: CandidateName): Ratios => ({
    window: compareCommon(samples('node', 'windowPerSecond'), samples(name, 'windowPerSecond')),
    pingpongP50: compareCommon(samples('node', 'pingpongP50Us'), samples(name, 'pingpongP50Us')),
  })
  const evaluated = UDP_DEMANDS.filter(one => hasArm(one.arm) && hasArm(one.against)).map(one => {
    const { requirement, ratio } = evaluateDemand('udp', one, figures)
    const unit = one.figure === 'windowPerSecond' ? 'times its rate' : 'times its time'
    return {
      comparison: { ...one, ratio: ratio! },
      requirement: requirement && { ...requirement, name: one.name, unit },
    }
  })
  return {
    kind: 'udp',
    mode: 'namespaces',
    machine,
    rounds,
    seconds,
    bytes,
    window,
    family,
    candidates,
    ratios: against('ceiling'),
    lingeringRatios: against('lingering'),
    comparisons: evaluated.map(({ comparison }) => comparison),
    gaps: [...failures, ...starvedGaps(figures), ...absentGaps('udp', UDP_DEMANDS, arms)],
    counted,
    steady,
    pings,
    requirements: [
      ...evaluated.flatMap(({ requirement }) => requirement ?? []),
      ...checkRequirements([...counted.window, ...counted.pingpong, ...steady], steady, pings),
    ],
    warnings: [
      ...machineWarnings(machine, rounds, figures),
      ...failures.map(formatGap),
      ...absent,
      ...candidates
        .filter(({ wrong }) => wrong > 0)
        .map(({ title, wrong }) => `${title}: ${wrong} answers were not what was sent`),
      ...(wanted > 0 && pings.length === 0 ? ['there is no ping(8) of iputils: ping -f was left out'] : []),
    ],
  }
}

function checkRequirements(
  counts: readonly NodeCount[],
  steady: readonly NodeCount[],
  pings: readonly PingResult[],
): BenchRequirement[] {
  const copies = counts.reduce((sum, { copies }) => sum + copies.userSpaceCalls, 0)
  const retained = steady.map(({ heap }) => heap.keptPerPacket)
  return [
    once('user-space copies, all rounds', { atMost: 0 }, 'copies', copies),
    byMedian('heap growth by datagram, one node', { atMost: HEAP_BYTES_MAX }, 'bytes', retained),
    ...pings.map(({ address, lost, sent }) =>
      once(`ping -f ${address}, ${sent} times`, { atMost: 0 }, 'lost', lost),
    ),
  ]
}
