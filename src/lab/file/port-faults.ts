/** The faults that a published port meets. Its clients stand behind the neighbour to which its node has the best way. */
import { CLEAR_DIRECTION, type PortDirection, type PortFaults } from '../../node/process/port-faults.ts'
import { parseImpairOptions } from '../../stack/module/impair/impair-options.ts'
import { withStackedCuts } from '../topology/stacked-links.ts'
import type { LabLink, Topology } from '../topology/topology.ts'
import type { FaultState } from './events/differences.ts'
import { groupOf } from './events/partition.ts'
import type { TrafficDirection } from './events/traffic.ts'
import { impairOf } from './impairments.ts'

const BLACKHOLE_DIRECTION: PortDirection = { ...CLEAR_DIRECTION, loss: 1 }
const BLACKHOLE: PortFaults = { in: BLACKHOLE_DIRECTION, out: BLACKHOLE_DIRECTION }

function toPortDirection({ isCut, impair }: TrafficDirection): PortDirection {
  if (isCut || impair === null) return isCut ? BLACKHOLE_DIRECTION : CLEAR_DIRECTION
  const { loss, gemodel, delay, jitter, rate, partition } = parseImpairOptions(impair).out
  const [toBad, toGood, ifBad, ifGood] = gemodel ?? [0, 1, 0, loss]
  const bad = toBad === 0 ? 0 : toBad / (toBad + toGood)
  const meanLoss = partition ? 1 : bad * ifBad + (1 - bad) * ifGood
  return { loss: meanLoss, delayMs: delay / 1_000, jitterMs: jitter / 1_000, bitsPerSecond: rate }
}

const inSeries = (one: PortDirection, other: PortDirection): PortDirection => ({
  loss: 1 - (1 - one.loss) * (1 - other.loss),
  delayMs: one.delayMs + other.delayMs,
  jitterMs: one.jitterMs + other.jitterMs,
  bitsPerSecond: Math.min(one.bitsPerSecond || other.bitsPerSecond, other.bitsPerSecond || one.bitsPerSecond),
})

function compare(one: PortFaults, other: PortFaults): number {
  const [a, b] = [inSeries(one.in, one.out), inSeries(other.in, other.out)]
  const slowness = ({ bitsPerSecond }: PortDirection): number => bitsPerSecond && 1 / bitsPerSecond
  return a.loss - b.loss || a.delayMs - b.delayMs || slowness(a) - slowness(b)
}

/** A partition parts a node from its clients only if it names the node, and leaves it no neighbour. */
export function portFaultsOf(topology: Topology, state: FaultState, node: string, port: number): PortFaults {
  const { cuts, partition, traffic = [] } = state
  if (state.nodes.pause?.includes(node)) return BLACKHOLE
  const isNamed = partition?.some(group => group.includes(node)) === true
  const down = withStackedCuts(
    topology,
    cuts.flatMap(({ link, from }) => (from === undefined ? link : [])),
  )
  const through = (link: LabLink | null, peer?: string): PortFaults => {
    if (isNamed && (peer === undefined || groupOf(partition, peer) !== groupOf(partition, node)))
      return BLACKHOLE
    const faultsFor = (direction: 'in' | 'out', sender = ''): TrafficDirection[] => [
      {
        isCut:
          link !== null &&
          (down.has(link.name) || cuts.some(cut => cut.link === link.name && cut.from === sender)),
        impair: link && impairOf(link, sender),
      },
      ...traffic.flatMap(one => {
        if (one.node === node && (one.peer ?? peer) === peer && (one.port ?? port) === port)
          return one[direction]
        const isOfPeer = one.node === peer && one.peer === node && one.port === undefined
        return isOfPeer ? one[direction === 'in' ? 'out' : 'in'] : []
      }),
    ]
    return {
      in: faultsFor('in', peer).map(toPortDirection).reduce(inSeries),
      out: faultsFor('out', node).map(toPortDirection).reduce(inSeries),
    }
  }
  const all = state.links
    .filter(({ ends, upper }) => upper === undefined && ends.some(end => end.node === node))
    .flatMap(link => link.ends.flatMap(end => (end.node === node ? [] : through(link, end.node))))
  return all.sort(compare)[0] ?? through(null)
}
