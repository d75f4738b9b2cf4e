/** Merges the reports of a lab's machines into one. Each list of reports is in the order of the machines. */

import { withFailures } from '../../node/base/failed-module.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { locateVerdict } from '../../stack/base/verdict-span.ts'
import { CLEAN_VERDICT, uniteVerdicts } from '../../stack/base/verdict-sum.ts'
import type { FaultState, FileDifference } from '../file/events/differences.ts'
import type { LabDirectory } from '../state/lab-directory.ts'
import { machineOf } from '../topology/placement.ts'
import { FABRIC, type Topology } from '../topology/topology.ts'
import type { LabStatus } from './status.ts'

/** The kinds of fault that every machine records. */
const SHARED_KINDS: readonly FileDifference['kind'][] = ['cut', 'impair', 'partition']

export function mergeFaults(states: readonly FaultState[]): FaultState {
  const named = (kind: keyof FaultState['nodes']): string[] =>
    states.flatMap(({ nodes }) => nodes[kind] ?? [])
  return { ...states[0]!, nodes: { pause: named('pause'), ended: named('ended'), failed: named('failed') } }
}

/** A fault of a link that some machines lack names the machines that have it. */
function mergeDifferences(
  names: readonly string[],
  reports: readonly LabStatus[],
): Pick<LabStatus, 'differences' | 'halfApplied'> {
  const found = new Map<string, { difference: FileDifference; machines: string[] }>()
  for (const [at, { differences }] of reports.entries())
    for (const difference of differences) {
      const machines = [...(found.get(difference.text)?.machines ?? []), names[at]!]
      found.set(difference.text, { difference, machines })
    }
  let halfApplied = false
  const differences = [...found.values()].map(({ difference, machines }) => {
    if (!SHARED_KINDS.includes(difference.kind) || machines.length === names.length) return difference
    halfApplied = true
    return { ...difference, text: `${difference.text}, but only on ${machines.join(', ')}` }
  })
  return halfApplied ? { differences, halfApplied: true } : { differences }
}

function mergeLinks(topology: Topology, reports: readonly LabStatus[]): LabStatus['links'] {
  const byName = reports.map(({ links }) => new Map(links.map(link => [link.name, link])))
  return topology.links.map(({ name, ends }) => {
    // Only an end's own machine knows its current addresses.
    const seen = ends.map(({ node }) => byName[machineOf(topology, node)]!.get(name)!)
    return {
      ...seen[0]!,
      addresses: seen.map(({ addresses }, end) => addresses[end]!),
      state: seen.some(({ state }) => state === 'down') ? 'down' : 'up',
    }
  })
}

export const mergeVerdicts = ({ machines }: Topology, verdicts: readonly Verdict[]): Verdict =>
  uniteVerdicts(verdicts.map((verdict, at) => locateVerdict({ machine: machines!.names[at]! }, verdict)))

export function mergeStatus(
  directory: LabDirectory,
  topology: Topology,
  reports: readonly LabStatus[],
): LabStatus {
  const byName = new Map(reports.flatMap(({ nodes }) => nodes).map(node => [node.name, node]))
  const nodes = topology.nodes.map(({ name }) => {
    const node = byName.get(name)!
    // A machine's process IDs and paths would name other things here.
    return { ...node, pid: null, control: node.control && directory.socket(name), log: '' }
  })
  const cables = reports.flatMap(({ cable }) => cable ?? [])
  const unresponsive = reports.findIndex(({ cableProblem }) => cableProblem !== undefined)
  const queueFaults = reports.flatMap(report => report.queueFaults ?? [])
  const failures = reports.flatMap(({ failedModules = [] }, at) =>
    failedModules.map(one =>
      one.node === FABRIC ? { ...one, machine: topology.machines!.names[at]! } : one,
    ),
  )
  const routeDifferences = reports.flatMap(report => report.routeDifferences ?? [])
  const stateProblem = reports.find(report => report.stateProblem)?.stateProblem
  const ended = reports.flatMap(report => report.ended ?? [])
  const isVerified = reports.some(({ wrongPackets }) => wrongPackets !== undefined)
  return {
    name: topology.name,
    mode: topology.mode,
    nodes,
    links: mergeLinks(topology, reports),
    partition: reports.find(({ partition }) => partition !== null)?.partition ?? null,
    machines: reports.flatMap(({ machines }) => machines ?? []),
    ...mergeDifferences(topology.machines!.names, reports),
    ...(cables.length > 0 && { cable: cables.includes('dead') ? 'dead' : 'running' }),
    ...(unresponsive >= 0 && {
      cableProblem: `on ${topology.machines!.names[unresponsive]}, ${reports[unresponsive]!.cableProblem}`,
    }),
    ...(routeDifferences.length > 0 && { routeDifferences }),
    ...(stateProblem !== undefined && { stateProblem }),
    ...(ended.length > 0 && { ended }),
    ...(isVerified && { wrongPackets: reports.flatMap(({ wrongPackets }) => wrongPackets ?? []) }),
    ...(queueFaults.length > 0 && { queueFaults }),
    ...withFailures(failures),
    verdict: mergeVerdicts(
      topology,
      reports.map(({ verdict = CLEAN_VERDICT }) => verdict),
    ),
  }
}
