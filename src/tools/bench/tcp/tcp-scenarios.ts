/** The scenarios of `bench tcp`, with their comparisons and limits. */
import { findProgram } from '../../../stack/host/privilege.ts'
import type { BaselineStack } from '../harness/baselines.ts'
import { type Arm, asBaseline, withWarmup } from '../harness/harness.ts'
import { pairArm } from '../harness/network.ts'
import type { BenchScenario, Demand } from '../harness/scenario-run.ts'
import type { BenchSite } from '../harness/site.ts'
import { EMPTY_KINDS } from '../modules/empty-modules.ts'
import {
  agedArm,
  baselineArm,
  ceilingArm,
  ceilingPairArm,
  iperf3Arm,
  kernelArm,
  kernelPairArm,
  moduleArm,
  nodeArm,
  stackArm,
} from './tcp-arms.ts'
import { HELD, holdArm } from './tcp-hold.ts'
import { fairnessArm, goodputArm, type Impairment } from './tcp-impaired.ts'
import { churnArm, floodArm } from './tcp-many.ts'
import { linkArm, routedArm } from './wire-arms.ts'

const against = (figure: string, arm: string, other: string, limit?: Demand['limit']): Demand => ({
  figure,
  arm,
  against: other,
  ...(limit && { limit }),
})

const RECEIVE = 'receive Gbit/s'
const SEND = 'send Gbit/s'
const P50 = 'ping-pong p50 µs'
const P99 = 'ping-pong p99 µs'
const PAIR = 'Gbit/s'

const CEILING_RATIOS = [RECEIVE, SEND, P50].map(figure => against(figure, 'ceiling', 'node'))

/** The node's least rates and longest round trips, as multiples of a baseline's. */
const baselineDemands = (
  baseline: BaselineStack['name'],
  receive: number,
  send: number,
  roundTrip: number,
): Demand[] => [
  against(RECEIVE, 'node', baseline, { atLeast: receive }),
  against(SEND, 'node', baseline, { atLeast: send }),
  against(P50, 'node', baseline, { atMost: roundTrip }),
  against(P99, 'node', baseline, { atMost: roundTrip }),
]

const FLOOD_SECONDS = 2

/** A link with 20 ms round-trip time, 500 Mbit/s, and a queue of about one round trip. */
const WIDE: Impairment = { rate: '500mbit', limit: 1_000 }

const goodput = (name: string, title: string, impairment: Impairment): BenchScenario => ({
  name,
  title: `one stream over 20 ms and 500 Mbit/s ${title}, to the kernel`,
  // Not kept: our sender would go on with its connection, while the kernel opens a new one.
  seconds: 8,
  needsCubic: true,
  // With loss a stream carries a few percent of what the link could.
  mostlyWaits: 'loss' in impairment,
  demands: [against('Mbit/s', 'stack', 'kernel', { atLeast: 0.7 })],
  arms: site =>
    (['stack', 'kernel'] as const).map(by => goodputArm(site, name, by, { ...WIDE, ...impairment })),
})

interface TcpScenario extends Omit<BenchScenario, 'arms'> {
  arms(site: BenchSite, rivals: readonly BaselineStack[]): readonly Arm[]
}

export const SCENARIOS: readonly TcpScenario[] = [
  {
    name: 'bulk',
    keep: true,
    title: 'one stream between the kernel and a stack on a TUN device, offload on, MTU 1500',
    demands: [
      against(RECEIVE, 'node', 'ceiling', { atLeast: 0.55 }),
      against(SEND, 'node', 'ceiling', { atLeast: 0.55 }),
      against(P50, 'node', 'ceiling', { atMost: 1.8 }),
      against(P99, 'node', 'ceiling', { atMost: 2.3 }),
      ...CEILING_RATIOS,
      ...baselineDemands('gvisor', 0.85, 1.3, 1),
      { figure: 'copied bytes', arm: 'stack', limit: { atMost: 0 } },
    ],
    arms: (site, baselines) => [
      ceilingArm(site, true),
      withWarmup(nodeArm(site, true)),
      withWarmup(stackArm(site)),
      kernelArm(site, 'bulk'),
      // lwIP has no offload.
      ...baselines.filter(({ name }) => name !== 'lwip').map(baseline => baselineArm(site, baseline, true)),
    ],
  },
  {
    name: 'plain',
    keep: true,
    title: 'the same without offload: every packet of 1500 bytes by itself',
    demands: [
      against(RECEIVE, 'node', 'ceiling', { atLeast: 0.25 }),
      against(SEND, 'node', 'ceiling', { atLeast: 0.4 }),
      ...CEILING_RATIOS,
      ...baselineDemands('gvisor', 1, 1, 1.1),
      ...baselineDemands('lwip', 1, 0.75, 2.5),
    ],
    arms: (site, baselines) => [
      ceilingArm(site, false),
      withWarmup(nodeArm(site, false)),
      ...baselines.map(baseline => baselineArm(site, baseline, false)),
    ],
  },
  {
    name: 'modules',
    keep: true,
    title: 'the loads of "bulk" through an empty module of each kind',
    demands: EMPTY_KINDS.flatMap(kind => [RECEIVE, SEND, P50].map(figure => against(figure, kind, 'none'))),
    arms: site => [undefined, ...EMPTY_KINDS].map(kind => withWarmup(moduleArm(site, kind))),
  },
  {
    name: 'first',
    keep: true,
    title: "one stream in a node's first second, and later",
    seconds: 1,
    demands: [RECEIVE, SEND].map(figure => against(figure, 'fresh', 'warm', { atLeast: 0.25 })),
    arms: site => [agedArm(site, 'fresh'), withWarmup(agedArm(site, 'warm'))],
  },
  {
    name: 'pair',
    keep: true,
    title: 'one stream from namespace to namespace, over two TUN devices and a veth pair',
    demands: [
      against(PAIR, 'messages', 'ceiling', { atLeast: 0.4 }),
      against(PAIR, 'ceiling', 'messages'),
      against(PAIR, 'messages', 'kernel', { atLeast: 0.35 }),
      against(PAIR, 'messages', 'iperf3', { atLeast: 0.35 }),
      against(PAIR, 'duplex', 'messages', { atLeast: 0.35 }),
      against(PAIR, 'duplex', 'nodenet', { atLeast: 0.55 }),
    ],
    arms: site => [
      ceilingPairArm(site),
      withWarmup(pairArm(site, 'messages', 'Putnext to Putnext, messages', 'messages')),
      withWarmup(pairArm(site, 'duplex', 'Putnext to Putnext, net.Socket', 'sockets')),
      withWarmup(pairArm(site, 'nodenet', 'node:net over veth', 'sockets', true)),
      kernelPairArm(site, 'kernelpair'),
      ...(findProgram(['iperf3']) === null ? [] : [asBaseline(iperf3Arm(site))]),
    ],
  },
  {
    name: 'wire',
    keep: true,
    title: 'one stream between stacks on an Ethernet link, and through a third one that routes',
    demands: [
      against(PAIR, 'link', 'tun', { atLeast: 1 }),
      against(PAIR, 'routed', 'link', { atLeast: 0.5 }),
    ],
    arms: site => [
      withWarmup(linkArm(site)),
      withWarmup(routedArm(site)),
      withWarmup(
        pairArm(site, 'tun', 'Putnext to Putnext over two TUN devices, the kernel between', 'messages'),
      ),
      kernelPairArm(site, 'kernelwire'),
    ],
  },
  {
    name: 'churn',
    keep: true,
    title: 'connections opened and closed, one after the other on each of 64',
    demands: [
      against('connections/s', 'node', 'ceiling', { atLeast: 0.45 }),
      against('connections/s', 'ceiling', 'node'),
    ],
    arms: site => [withWarmup(churnArm(site, 'node')), churnArm(site, 'kernel'), churnArm(site, 'ceiling')],
  },
  {
    name: 'flood',
    title:
      'SYNs from invented addresses as fast as the device takes them, and 16 honest clients that open and close',
    seconds: FLOOD_SECONDS,
    demands: [
      { figure: 'honest connections', arm: 'node', limit: { atLeast: FLOOD_SECONDS }, isCount: true },
      { figure: 'failed', arm: 'node', limit: { atMost: 0 } },
      { figure: 'grown MB', arm: 'node', limit: { atMost: 8 } },
    ],
    arms: site => [floodArm(site)],
  },
  goodput('lossnone', 'without loss', {}),
  goodput('lossrare', 'with a loss of 0.1 %', { loss: '0.1%' }),
  goodput('losssome', 'with a loss of 1 %', { loss: '1%' }),
  goodput('lossmuch', 'with a loss of 3 %', { loss: '3%' }),
  goodput('reorder', 'with 1 % of the packets late', { reorder: '1%', gap: 5 }),
  {
    name: 'fairness',
    title: '8 streams over 20 ms and 1 Gbit/s',
    // At its fair share, a flow's window takes about six seconds to recover from a loss, so run for several such
    // cycles.
    seconds: 30,
    needsCubic: true,
    demands: [
      { figure: 'Jain index', arm: 'alone', limit: { atLeast: 0.9 } },
      { figure: 'Jain index', arm: 'beside', limit: { atLeast: 0.9 } },
    ],
    arms: site =>
      (['alone', 'beside', 'kernel'] as const).map(name =>
        fairnessArm(site, name, { rate: '1gbit', limit: 2_000 }),
      ),
  },
  {
    name: 'hold',
    title: '1,000,000 connections at once, each of which then echoes one byte',
    asked: true,
    demands: [
      { figure: 'held', arm: 'node', limit: { atLeast: HELD }, isCount: true },
      { figure: 'bytes a connection', arm: 'node', limit: { atMost: 1_000 }, isCount: true },
      { figure: 'unanswered', arm: 'node', limit: { atMost: 0 } },
    ],
    arms: site => [holdArm(site)],
  },
]
