/** The report of `putnext bench udp`: medians, ratios, requirements and warnings. */
import type { CopiesPerDatagram } from '../harness/copy-counts.ts'
import type { BenchFigure } from '../harness/figures.ts'
import type { Arm } from '../harness/harness.ts'
import { HEAP_BYTES_MAX, type HeapGrowth } from '../harness/heap.ts'
import { type MachineInfo, warningsOf } from '../harness/machine.ts'
import type { PingResult } from '../harness/peers.ts'
import type { OnProgress } from '../harness/progress.ts'
import { type BenchRequirement, byMedian, once, overRounds } from '../harness/requirements.ts'
import { compare, type Ratio, type Summary, summarizeSamples } from '../harness/statistics.ts'

const CANDIDATES = ['ceiling', 'lingering', 'node', 'kernel'] as const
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

export interface UdpNamespaceReport {
  readonly kind: 'udp'
  readonly mode: 'namespaces'
  readonly machine: MachineInfo
  readonly rounds: number
  readonly seconds: number
  readonly bytes: number
  readonly window: number
  readonly family: 4 | 6
  readonly candidates: readonly CandidateReport[]
  /** The node's values divided by those of the minimal C program, which is the upper bound. */
  readonly ratios: Ratios
  /** The node's values divided by those of the busy-polling C program. */
  readonly lingeringRatios: Ratios
  /** The node's own counters, per round. */
  readonly counted: { readonly window: readonly NodeCount[]; readonly pingpong: readonly NodeCount[] }
  /** Counters from consecutive loads on one node, to show long-term heap behaviour. */
  readonly steady: readonly NodeCount[]
  /** Results of `ping -f`. Empty if iputils ping(8) is not installed. */
  readonly pings: readonly PingResult[]
  readonly requirements: readonly BenchRequirement[]
  /** Reasons why the figures may be unreliable. */
  readonly warnings: readonly string[]
}

const WINDOW_RATIO_MIN = 0.6
const PINGPONG_RATIO_MAX = 1

/** Counts that accompany the figures. */
interface Counted extends Pick<UdpNamespaceReport, 'counted' | 'steady' | 'pings'> {}

export function reportOf(
  { rounds, seconds, bytes, window, family, pings: wanted }: UdpPlan,
  machine: MachineInfo,
  arms: readonly Pick<Arm, 'name' | 'title'>[],
  figures: readonly BenchFigure[],
  { pings, steady, counted }: Counted,
): UdpNamespaceReport {
  const of = (arm: string, name: string): readonly number[] =>
    figures.find(one => one.arm === arm && one.figure === name)!.rounds
  const candidates = CANDIDATES.map(name => {
    const sum = (key: string): number => of(name, key).reduce((total, one) => total + one, 0)
    return {
      name,
      title: arms.find(arm => arm.name === name)!.title,
      windowPerSecond: summarizeSamples(of(name, 'windowPerSecond')),
      pingpongP50Us: summarizeSamples(of(name, 'pingpongP50Us')),
      pingpongP99Us: summarizeSamples(of(name, 'pingpongP99Us')),
      pingpongP999Us: summarizeSamples(of(name, 'pingpongP999Us')),
      pingpongPerSecond: summarizeSamples(of(name, 'pingpongPerSecond')),
      lost: Math.max(0, sum('lost') - sum('late')),
      late: sum('late'),
      wrong: sum('wrong'),
    }
  })
  const against = (name: CandidateName): Ratios => ({
    window: compare(of('node', 'windowPerSecond'), of(name, 'windowPerSecond')),
    pingpongP50: compare(of('node', 'pingpongP50Us'), of(name, 'pingpongP50Us')),
  })
  const ratios = against('ceiling')
  const lingeringRatios = against('lingering')
  // C that blocks would lose every round trip to a node that polls, however slow the node's own work is.
  const limited = { window: ratios.window, pingpongP50: lingeringRatios.pingpongP50 }
  const spreads = candidates.flatMap(
    one =>
      [
        [`${one.title}, window`, one.windowPerSecond],
        [`${one.title}, ping-pong`, one.pingpongP50Us],
      ] as const,
  )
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
    ratios,
    lingeringRatios,
    counted,
    steady,
    pings,
    requirements: requirementsOf(limited, [...counted.window, ...counted.pingpong, ...steady], steady, pings),
    warnings: [
      ...warningsOf(machine, rounds, spreads),
      ...candidates
        .filter(({ wrong }) => wrong > 0)
        .map(({ title, wrong }) => `${title}: ${wrong} answers were not what was sent`),
      ...(wanted > 0 && pings.length === 0 ? ['there is no ping(8) of iputils: ping -f was left out'] : []),
    ],
  }
}

function requirementsOf(
  ratios: Ratios,
  counts: readonly NodeCount[],
  steady: readonly NodeCount[],
  pings: readonly PingResult[],
): BenchRequirement[] {
  const { window, pingpongP50 } = ratios
  const copies = counts.reduce((sum, { copies }) => sum + copies.userSpaceCalls, 0)
  const kept = steady.map(({ heap }) => heap.keptPerPacket)
  return [
    overRounds(
      'UDP echo in a window, against the ceiling',
      { atLeast: WINDOW_RATIO_MIN },
      'times its rate',
      window.samples,
      window.medianOfRatios,
    ),
    overRounds(
      'UDP ping-pong p50, against C that lingers',
      { atMost: PINGPONG_RATIO_MAX },
      'times its time',
      pingpongP50.samples,
      pingpongP50.medianOfRatios,
    ),
    once('user-space copies, all rounds', { atMost: 0 }, 'copies', copies),
    byMedian('heap growth by datagram, one node', { atMost: HEAP_BYTES_MAX }, 'bytes', kept),
    ...pings.map(({ address, lost, sent }) =>
      once(`ping -f ${address}, ${sent} times`, { atMost: 0 }, 'lost', lost),
    ),
  ]
}
