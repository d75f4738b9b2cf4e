/** The settings of a lab's nodes that the options of its workloads replace. */
import { nodesIn } from '../../lab/file/events/workload-pairs.ts'
import { isWorkload } from '../../lab/file/events/workload-plan.ts'
import type { LabEvent, Topology } from '../../lab/topology/topology.ts'

/** For each option, the keys under `tcp` that it replaces, and whether it does so at the receivers too. */
const OVERRIDES = {
  congestion: { keys: ['congestion'], ends: 1 },
  window: { keys: ['sendBytes', 'receiveBytes', 'sendBytesMax', 'receiveBytesMax'], ends: 2 },
}

export type OverridingOption = keyof typeof OVERRIDES
export const OVERRIDING_OPTIONS = Object.keys(OVERRIDES) as OverridingOption[]

/** @returns the values that an option replaces, and the lab without the values that no workload uses */
export function splitOverridden(lab: Topology, option: OverridingOption): [replaced: unknown, rest: object] {
  const { keys, ends } = OVERRIDES[option]
  const workloads = (lab.events ?? []).filter(event => isWorkload(event) && event.options['udp'] !== 'yes')
  const endsOf = (events: readonly LabEvent[]): Set<string> =>
    new Set(events.flatMap(({ targets }) => targets.slice(0, ends).flatMap(side => nodesIn(side))))
  const [all, using] = [endsOf(workloads), endsOf(workloads.filter(({ options }) => !(option in options)))]
  const replaced: unknown[] = []
  const nodes = lab.nodes.map(node => {
    if (using.has(node.name)) return node
    const settings = Object.entries(node.tcp ?? {})
    if (all.has(node.name)) replaced.push(settings.filter(([key]) => keys.includes(key)))
    const isOnlyTcp = option === 'congestion' && node.kind === 'stack' && node.exec.length === 0
    const congestion = isOnlyTcp ? null : node.congestion
    return { ...node, congestion, tcp: settings.filter(([key]) => !keys.includes(key)) }
  })
  return [replaced, { ...lab, nodes }]
}
