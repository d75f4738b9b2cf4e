/** Turns `reset`, `keep=yes` and `for=` into plain events, so that no mode and no timeline has to know them. */

import type { Features } from '../../../node/features.ts'
import { overlayImpair } from '../../../stack/module/impair/impair-keys.ts'
import { parseImpairOptions } from '../../../stack/module/impair/impair-options.ts'
import { findLink, type LabEvent, type LabLink, type Topology } from '../../topology/topology.ts'
import { impairOf, impairSteps } from '../impairments.ts'
import { rulesOf } from './actions.ts'
import {
  differencesOf,
  type FaultState,
  impairEvent,
  impairEvents,
  trafficImpairEvents,
  type UntimedEvent,
  undoDifference,
} from './differences.ts'
import { refuseIneffectiveValues } from './ineffective-values.ts'
import { type TrafficSelector, trafficName, trafficOfEvent } from './traffic.ts'

/** @throws StackError `ERR_BAD_CONFIG` if the kept and the new values do not go together */
export function plainEvents(event: LabEvent, topology: Topology, state: () => FaultState): LabEvent[] {
  const { atMs, action, targets, options } = event
  const timed = (one: UntimedEvent): LabEvent => ({ ...one, atMs })
  if (action === 'impair' && 'keep' in options) {
    const traffic = trafficOfEvent(topology, event)
    const events = traffic === null ? expandKeep(event, state()) : expandTrafficKeep(event, traffic, state())
    refuseIneffectiveValues(event, events)
    return events.map(timed)
  }
  if (action !== 'reset') return [event]
  return differencesOf(topology, state())
    .filter(({ kind, target }) => targets.every(link => link === target && ['cut', 'impair'].includes(kind)))
    .flatMap(difference => undoDifference(difference, topology).map(timed))
}

/** Lays the values of an event over others. An empty value removes its key. @throws StackError `ERR_BAD_CONFIG` */
export function mergeValues(base: LabLink['impair'], values: LabEvent['options']): LabLink['impair'] {
  const entries = Object.entries(values).filter(([, value]) => value !== '')
  const merged = overlayImpair<Record<string, unknown>>(base, Object.fromEntries(entries))
  const retained = Object.entries(merged).filter(
    ([key]) => values[key === 'traceData' ? 'trace' : key] !== '',
  )
  parseImpairOptions(Object.fromEntries(retained))
  return retained.length === 0 ? null : Object.fromEntries(retained)
}

function expandKeep({ targets, options, restartsTrace }: LabEvent, state: FaultState): UntimedEvent[] {
  const { from, keep: _, ...values } = options
  const link = state.links.find(({ name }) => name === targets[0])!
  const steps = from === undefined ? impairSteps(link) : [[impairOf(link, from), from] as const]
  return steps.map(([impair, sender]) => ({
    ...impairEvent(link.name, mergeValues(impair, values), sender),
    ...(restartsTrace && { restartsTrace }),
  }))
}

function expandTrafficKeep(
  { options }: LabEvent,
  traffic: TrafficSelector,
  state: FaultState,
): UntimedEvent[] {
  const { from, keep: _, ...values } = options
  const target = trafficName(traffic)
  const before = state.traffic?.find(one => trafficName(one) === target)
  const kept = (direction: 'in' | 'out'): LabLink['impair'] =>
    mergeValues(before?.[direction].impair ?? null, values)
  if (from === undefined) return trafficImpairEvents(traffic, kept('in'), kept('out'))
  return [impairEvent(target, kept(from === traffic.node ? 'out' : 'in'), from)]
}

/** The events that start all traces anew, and change nothing else. */
export const traceRestarts = ({ links }: Topology): LabEvent[] =>
  links
    .filter(link => impairSteps(link).some(([impair]) => impair?.trace !== undefined))
    .map(({ name }) => ({
      atMs: 0,
      action: 'impair',
      targets: [name],
      options: { keep: 'yes' },
      restartsTrace: true,
    }))

/** The events that undo an event once its `for=` is over. Links return to the settings in the file. */
export function undoEvents(
  features: Features,
  { action, targets, options, atMs, forMs }: LabEvent,
  topology: Topology,
): LabEvent[] {
  const { undo } = rulesOf(features, action)
  if (forMs === undefined || undo === undefined) return []
  if (action !== 'impair')
    return [{ atMs: atMs + forMs, action: undo, targets: action === 'partition' ? [] : targets, options: {} }]
  const [link, from] = [findLink(topology, targets[0]!), options['from']]
  if (link === undefined) return [{ ...impairEvent(targets[0]!, null, from), atMs: atMs + forMs }]
  const events =
    from === undefined ? impairEvents(link) : [impairEvent(link.name, impairOf(link, from), from)]
  return events.map(event => ({ ...event, atMs: atMs + forMs }))
}
