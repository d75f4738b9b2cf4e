/** The warnings about a fault that has been played. The command and the web UI share them. */
import { impairWarnings } from '../../../node/config/impair-words.ts'
import { cutsHolding } from '../../topology/stacked-links.ts'
import type { Topology } from '../../topology/topology.ts'
import type { FaultState, UntimedEvent } from './differences.ts'

/** The cuts of other links that keep a repaired link down. */
export function remainingCuts(
  topology: Topology,
  { action, targets }: UntimedEvent,
  after: FaultState,
): string[] {
  const cut = after.cuts.flatMap(({ link, from }) => (from === undefined ? link : []))
  return action === 'join' || action === 'reset' ? cutsHolding(topology, cut, targets[0] ?? '') : []
}

export function faultWarnings(topology: Topology, event: UntimedEvent, after: FaultState): string[] {
  if (event.action === 'impair') return impairWarnings(event.options)
  const cutBy = remainingCuts(topology, event, after)
  if (cutBy.length === 0) return []
  const remedy = `run "lab fault up ${topology.name}/${cutBy[0]}"`
  return [`${event.targets[0]} stays down because of the cut of ${cutBy.join(' and ')}: ${remedy}`]
}
