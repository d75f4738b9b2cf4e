/** A paused stack answers no request. The journal lists its ends whose impairments have changed meanwhile. */

import { incarnationState } from '../state/node-incarnation.ts'
import type { LabLink } from '../topology/topology.ts'
import type { RunningLab } from './running-lab.ts'

const keyOf = (node: string, { name }: LabLink): string => `deferred ${node} ${name}`

/** @returns the further options that wait for a node's end of a link, or nothing if it is up to date */
export const deferredAt = (lab: RunningLab, node: string, link: LabLink): object | undefined =>
  lab.summary().faults.get(keyOf(node, link)) as object | undefined

/** @param more - further options for the instance of `impair` @returns false unless the lab has paused the node */
export function deferIfPaused(lab: RunningLab, node: string, link: LabLink, more?: object): boolean {
  const summary = lab.summary()
  if (!summary.paused.has(node) || incarnationState(summary, node) !== 'paused') return false
  const value = { ...deferredAt(lab, node, link), ...more }
  lab.record({ kind: 'fault', what: keyOf(node, link), value })
  return true
}

export function endDeferral(lab: RunningLab, node: string, link: LabLink): void {
  lab.record({ kind: 'fault', what: keyOf(node, link), value: undefined })
}
