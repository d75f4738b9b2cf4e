/** Cuts and impairments that name a port or two nodes in place of a link. */

import type { Outline } from '../../node/watch/entries.ts'
import { parseSelector, type TrafficSelector } from '../../node/watch/traffic-selector.ts'
import type { TrafficState } from './api-types.ts'
import type { FaultCondition, FaultSpec, LabCondition } from './conditions.ts'

/** The source and destination port of a packet; 0 if it has none. */
export type PacketPorts = readonly [source: number, destination: number]

/** @returns null for a link */
export const parseTraffic = ({ nodes, links }: Outline, target: string): TrafficSelector | null =>
  links.some(({ name }) => name === target)
    ? null
    : parseSelector(target, name => nodes.some(one => one.name === name))

/** True if a fault acts on the packets that its node sends (`isOut`), or else on those that it receives. */
export const actsOn = (
  { options: { from } }: FaultSpec,
  { node }: TrafficSelector,
  isOut: boolean,
): boolean => from === undefined || (from === node) === isOut

/** True if packets from one node to another belong to the traffic. @param ports - null for any */
export function matchesTraffic(
  { node, peer, port }: TrafficSelector,
  from: string,
  to: string,
  ports: PacketPorts | null,
): boolean {
  const [own, other, ownPort] = from === node ? [from, to, ports?.[0]] : [to, from, ports?.[1]]
  return own === node && other === (peer ?? other) && (port === undefined || port === (ownPort ?? port))
}

/** The faults of one target, each once if both directions have it. @param all - by their beginnings */
function statesOf(target: string, traffic: TrafficSelector, all: readonly FaultCondition[]): TrafficState[] {
  return (['cut', 'impair'] as const).flatMap(kind => {
    const [into, out] = [false, true].map(isOut =>
      all.findLast(one => one.kind === kind && actsOn(one.fault, traffic, isOut)),
    )
    const directions =
      into === out
        ? [[into, ''] as const]
        : [[into, `to ${traffic.node}`] as const, [out, `from ${traffic.node}`] as const]
    return directions.flatMap(([one, direction]) => {
      if (one === undefined || one.fault.action === 'clear') return []
      const { from: _, ...values } = one.fault.options
      return { target, way: direction, impair: kind === 'cut' ? null : values }
    })
  })
}

/** The faults of traffic that are in force, by the node on whose links they act. */
export function trafficStates(
  outline: Outline,
  byTarget: ReadonlyMap<string, readonly LabCondition[]>,
): Map<string, TrafficState[]> {
  const states = new Map<string, TrafficState[]>()
  const links = new Set(outline.links.map(({ name }) => name))
  for (const [target, conditions] of byTarget) {
    const faults = conditions.filter(one => one.kind === 'cut' || one.kind === 'impair') as FaultCondition[]
    const traffic = faults.length === 0 || links.has(target) ? null : parseTraffic(outline, target)
    const own = traffic === null ? [] : statesOf(target, traffic, faults)
    if (own.length > 0) states.set(traffic!.node, [...(states.get(traffic!.node) ?? []), ...own])
  }
  return states
}
