/** How a running lab differs from its file, and the events that bring it back. */
import { impairForDisplay } from '../../../stack/module/impair/impair-keys.ts'
import { withUnits } from '../../../stack/module/impair/impair-values.ts'
import type { LabAction, LabEvent, LabLink, Topology } from '../../topology/topology.ts'
import { startingWaves } from '../dependencies.ts'
import { impairOf, impairSteps, type LinkImpairment } from '../impairments.ts'
import type { Partition } from './partition.ts'
import { type TrafficFault, type TrafficSelector, trafficName } from './traffic.ts'

/** Each fault of a node, in words and with the action that ends it. */
const NODE_FAULTS = {
  pause: ['is paused', 'continue'],
  clock: ['has a wrong clock', 'clock'],
  disk: ['has a failing disk', 'disk'],
  ended: ['does not run', 'start'],
  failed: ['has a program that failed', 'start'],
} as const

/** All that faults can change, in any mode. */
export interface FaultState {
  /** The links with their current impairments, in the order of the file. */
  readonly links: readonly LabLink[]
  /** The cut links. `from` is set if only that node's packets are lost. */
  readonly cuts: readonly { readonly link: string; readonly from?: string | undefined }[]
  readonly partition: Partition | null
  /** The faults of ports, and of pairs of nodes. */
  readonly traffic?: readonly TrafficFault[]
  readonly nodes: Readonly<Partial<Record<keyof typeof NODE_FAULTS, readonly string[]>>>
}

export type UntimedEvent = Omit<LabEvent, 'atMs'>

export interface FileDifference {
  readonly kind: keyof typeof NODE_FAULTS | 'cut' | 'impair' | 'partition'
  /** The node or link; empty for a partition. */
  readonly target: string
  readonly text: string
}

/** Returns each value as `delay 10ms`. */
/** @param except - the keys of this impairment are left out */
const valueTexts = (impair: LabLink['impair'], except?: LabLink['impair']): string[] =>
  Object.entries(withUnits(impairForDisplay(impair ?? {})))
    .filter(([key]) => !(key in (except ?? {})))
    .map(pair => pair.join(' '))

export const impairmentText = (link: LinkImpairment): string =>
  impairSteps(link)
    .map(([impair, from]) => [valueTexts(impair).join(', '), from])
    .flatMap(([text, from]) => (from === undefined ? text || [] : `from ${from}: ${text || 'nothing'}`))
    .join('; ')

/** The event that gives a link, or the direction that `from` sends, exactly these values. */
export function impairEvent(link: string, impair: LabLink['impair'], from?: string): UntimedEvent {
  // The module `impair` accepts the lab file's values unconverted, whether strings or numbers.
  const options = { ...(from && { from }), ...impair } as LabEvent['options']
  return { action: impair === null ? 'clear' : 'impair', targets: [link], options }
}

export const impairEvents = (link: LabLink): UntimedEvent[] =>
  impairSteps(link).map(([impair, from]) => impairEvent(link.name, impair, from))

/** The events that give some traffic exactly these values. They begin with those for the packets to its node. */
export function trafficImpairEvents(
  traffic: TrafficSelector,
  into: LabLink['impair'],
  out: LabLink['impair'],
): UntimedEvent[] {
  const target = trafficName(traffic)
  const isSymmetric = valueTexts(into).sort().join() === valueTexts(out).sort().join()
  return [impairEvent(target, into), ...(isSymmetric ? [] : [impairEvent(target, out, traffic.node)])]
}

/** The events that lead from sound traffic to this fault. */
export function trafficEvents(fault: TrafficFault): UntimedEvent[] {
  const { node, peer, out, in: into } = fault
  const options = out.isCut === into.isCut ? {} : { from: out.isCut ? node : peer! }
  const cut: UntimedEvent = { action: 'cut', targets: [trafficName(fault)], options }
  const impairs = trafficImpairEvents(fault, into.impair, out.impair)
  return [...((into.impair ?? out.impair) ? impairs : []), ...(out.isCut || into.isCut ? [cut] : [])]
}

const fingerprint = (link: LabLink): string =>
  link.ends.map(({ node }) => Object.entries(withUnits(impairOf(link, node) ?? {})).sort()).join(';')

export const hasSameImpairment = (a: LabLink, b: LabLink): boolean => fingerprint(a) === fingerprint(b)

function trafficDifferences(fault: TrafficFault): FileDifference[] {
  const target = trafficName(fault)
  const [fromNode, fromPeer] = [`from ${fault.node}`, fault.peer ? `from ${fault.peer}` : `to ${fault.node}`]
  const found: FileDifference[] = []
  if (fault.out.isCut || fault.in.isCut) {
    const direction = fault.out.isCut && fault.in.isCut ? '' : ` ${fault.out.isCut ? fromNode : fromPeer}`
    found.push({ kind: 'cut', target, text: `${target} is cut${direction}` })
  }
  const [out, into] = [fault.out, fault.in].map(({ impair }) => valueTexts(impair).join(', '))
  const directions = [into && `${fromPeer}: ${into}`, out && `${fromNode}: ${out}`].filter(Boolean).join('; ')
  if (directions !== '')
    found.push({ kind: 'impair', target, text: `${target} has ${out === into ? out : directions}` })
  return found
}

/** In the order in which they can be undone: a paused node accepts no change, and a starting node needs its links. */
export function differencesOf(topology: Topology, state: FaultState): FileDifference[] {
  const names = startingWaves(topology.nodes).flatMap(wave => wave.map(({ name }) => name))
  const nodeDifferences = (kind: keyof typeof NODE_FAULTS): FileDifference[] =>
    names
      .filter(name => state.nodes[kind]?.includes(name))
      .map(target => ({ kind, target, text: `${target} ${NODE_FAULTS[kind][0]}` }))
  const found = (['pause', 'clock', 'disk'] as const).flatMap(nodeDifferences)
  for (const { link, from } of state.cuts)
    found.push({ kind: 'cut', target: link, text: `${link} is cut${from ? ` from ${from}` : ''}` })
  for (const [i, link] of topology.links.entries()) {
    if (hasSameImpairment(link, state.links[i]!)) continue
    const [is, was] = [state.links[i]!, link].map(one => impairmentText(one) || 'no impairment')
    found.push({ kind: 'impair', target: link.name, text: `${link.name} has ${is} (file: ${was})` })
  }
  found.push(...(state.traffic ?? []).flatMap(trafficDifferences))
  if (state.partition !== null)
    found.push({ kind: 'partition', target: '', text: `partition ${state.partition.join(' | ')}` })
  return [...found, ...nodeDifferences('ended'), ...nodeDifferences('failed')]
}

export function undoDifference({ kind, target }: FileDifference, { links }: Topology): UntimedEvent[] {
  const link = links.find(({ name }) => name === target)
  if (kind === 'impair') return link === undefined ? [impairEvent(target, null)] : impairEvents(link)
  if (kind === 'partition') return [{ action: 'heal', targets: [], options: {} }]
  const action: LabAction = kind === 'cut' ? 'join' : NODE_FAULTS[kind][1]
  return [{ action, targets: [target], options: {} }]
}

/** The values of impairments whose keys are gone, as `delay 10ms`. */
export function removedValues(before: FaultState, after: FaultState): string[] {
  const texts = before.links.flatMap((link, i) =>
    link.ends.flatMap(({ node }) => valueTexts(impairOf(link, node), impairOf(after.links[i]!, node))),
  )
  return [...new Set(texts)]
}
