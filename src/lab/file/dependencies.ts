/** In which order nodes start and end. */

import type { Features } from '../../node/features.ts'
import { labHooks } from '../lab-feature.ts'
import type { LabNode } from '../topology/topology.ts'

/** @returns the names along a cycle, the first again at the end; null if there is no cycle */
export function dependencyCycle(nodes: readonly LabNode[]): string[] | null {
  const needs = new Map(nodes.map(node => [node.name, node.dependsOn.map(one => one.node)]))
  const done = new Set<string>()
  const visit = (name: string, trail: readonly string[]): string[] | null => {
    if (trail.includes(name)) return [...trail.slice(trail.indexOf(name)), name]
    if (done.has(name)) return null
    for (const next of needs.get(name) ?? []) {
      const cycle = visit(next, [...trail, name])
      if (cycle !== null) return cycle
    }
    done.add(name)
    return null
  }
  for (const node of nodes) {
    const cycle = visit(node.name, [])
    if (cycle !== null) return cycle
  }
  return null
}

/** Nodes in groups: each group depends only on earlier groups, and its nodes may start together. */
export function startingWaves(nodes: readonly LabNode[]): LabNode[][] {
  const waves: LabNode[][] = []
  const started = new Set<string>()
  for (let rest = [...nodes]; rest.length > 0;) {
    const ready = rest.filter(node => node.dependsOn.every(one => started.has(one.node)))
    if (ready.length === 0) throw new RangeError('nodes wait for each other')
    for (const node of ready) started.add(node.name)
    rest = rest.filter(node => !started.has(node.name))
    waves.push(ready)
  }
  return waves
}

/** The turn in which most nodes end. */
export const LAST_STOP_ORDER = 2

export const stopOrder = (features: Features, node: Omit<LabNode, 'dependsOn'>): number =>
  Math.min(
    LAST_STOP_ORDER,
    ...labHooks(features).map(feature => feature.endingTurn?.(node, features) ?? LAST_STOP_ORDER),
  )

/** Further time between SIGTERM and SIGKILL for a node, in ms. */
export const graceMsOf = (features: Features, node: Omit<LabNode, 'dependsOn'>): number =>
  Math.max(0, ...labHooks(features).map(feature => feature.graceMs?.(node) ?? 0))
