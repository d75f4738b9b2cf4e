/** The state of a lab's nodes and links at one moment, from the conditions in force and the counts. */

import type { Outline, OutlineLink } from '../../node/watch/entries.ts'
import { directionOf, joinDirections } from '../../node/watch/link-values.ts'
import type { LinkState, Moment, NodeState, Rates } from './api-types.ts'
import { type FaultKind, type FaultSpec, groupOf, type LabCondition } from './conditions.ts'
import type { Samples } from './samples.ts'
import { trafficStates } from './traffic.ts'

export function buildMoment(
  outline: Outline,
  conditions: readonly LabCondition[],
  samples: Samples,
  us: number,
): Omit<Moment, 'seconds'> {
  const byTarget = new Map<string, LabCondition[]>()
  for (const one of conditions) if (!byTarget.get(one.target)?.push(one)) byTarget.set(one.target, [one])
  const faultOf = (kind: FaultKind, target: string): FaultSpec | undefined => {
    const found = byTarget.get(target)?.find(one => one.kind === kind)
    return found !== undefined && 'fault' in found ? found.fault : undefined
  }
  const partition = faultOf('partition', '')
  const traffic = trafficStates(outline, byTarget)

  const ratesOf = (node: string, interfaces?: readonly string[]): Rates => {
    const rates = samples.ratesAt(us, node, interfaces)
    return faultOf('dead', node) ? { ...rates, queuedBytes: 0 } : rates
  }

  const pingsOf = (name: string): Pick<NodeState, 'pings'> => {
    const pings = (byTarget.get(name) ?? []).flatMap(one => (one.kind === 'ping' ? one.peer : []))
    return pings.length === 0 ? {} : { pings }
  }

  const nodeState = (name: string): NodeState => {
    const roles = (byTarget.get(name) ?? []).filter(one => one.kind === 'role')
    // A node may be in several groups. The map shows the role of a leader first, so the term must be of that group.
    const terms = roles.filter(one => one.term !== undefined)
    const term = (terms.find(one => one.role === 'leader') ?? terms[0])?.term
    return {
      ...ratesOf(name),
      ...pingsOf(name),
      ...(traffic.has(name) && { traffic: traffic.get(name)! }),
      state: faultOf('dead', name) ? 'dead' : faultOf('paused', name) ? 'paused' : 'runs',
      roles: Object.fromEntries(roles.map(({ part, role }) => [part, role])),
      ...(term !== undefined && { term }),
    }
  }

  const linkState = ({ name, kind, ends }: OutlineLink): LinkState => {
    const cut = faultOf('cut', name)
    const isPartitioned =
      partition !== undefined && new Set(ends.map(end => groupOf(partition, end.node))).size > 1
    const isSevered = isPartitioned && kind === 'pair'
    const cutFrom = isSevered ? undefined : cut?.options['from']
    const values = (byTarget.get(name) ?? []).flatMap(one =>
      one.kind === 'impair' ? [one.fault.options] : [],
    )
    const valuesOf = (node: string): FaultSpec['options'] =>
      directionOf(values.findLast(({ from = node }) => from === node) ?? {}, node)
    return {
      isCut: cut !== undefined || isSevered,
      ...(cutFrom !== undefined && { cutFrom }),
      ...(isPartitioned && { isPartitioned }),
      impair: joinDirections(ends.map(({ node }) => [node, valuesOf(node)])),
      ends: Object.fromEntries(ends.map(({ node, interfaces }) => [node, ratesOf(node, interfaces)])),
    }
  }

  const groups = partition?.targets.map(group => group.split(','))
  const rest = outline.nodes.flatMap(({ name }) => (partition && groupOf(partition, name) < 0 ? name : []))
  return {
    nodes: Object.fromEntries(outline.nodes.map(({ name }) => [name, nodeState(name)])),
    links: Object.fromEntries(outline.links.map(link => [link.name, linkState(link)])),
    partition: groups === undefined ? null : rest.length === 0 ? groups : [...groups, rest],
  }
}
