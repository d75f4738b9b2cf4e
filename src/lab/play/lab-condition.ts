/** The faults and the health problems that a lab has before or after a measurement, as deviations. Pure. */

import type { Deviation, Verdict } from '../../stack/base/verdict.ts'
import { placeKey } from '../../stack/base/verdict-sum.ts'
import type { FileDifference } from '../file/events/differences.ts'
import { healthDeviation, healthProblemsOf, isReported } from '../inspect/health-problems.ts'
import type { LabStatus } from '../inspect/status.ts'
import { findLink, type LabAction, type LabEvent, type Topology } from '../topology/topology.ts'

/** The events that cause each kind of difference. A node that has died or failed by itself counts as unhealthy. */
const CAUSES: Readonly<Record<FileDifference['kind'], readonly LabAction[]>> = {
  pause: ['pause'],
  clock: ['clock'],
  disk: ['disk'],
  ended: ['kill', 'stop', 'power-off'],
  failed: [],
  cut: ['cut'],
  impair: ['impair', 'clear'],
  partition: ['partition'],
}

function isCausedByEvents(
  { kind, target }: FileDifference,
  topology: Topology,
  events: readonly LabEvent[],
): boolean {
  const namesTarget = (word: string): boolean => word === target || findLink(topology, word)?.name === target
  return events.some(
    ({ action, targets }) =>
      CAUSES[kind].includes(action) && (kind === 'partition' || targets.some(namesTarget)),
  )
}

function faultsOf({ differences, nodes }: LabStatus): FileDifference[] {
  const isDead = (target: string): boolean =>
    nodes.some(({ name, state }) => name === target && state === 'dead')
  return differences.filter(({ kind, target }) => kind !== 'failed' && !(kind === 'ended' && isDead(target)))
}

/**
 * @param topology - with the events that were played
 * @param verdict - of the measurement; what it says already is left out
 * @param before - null if it could not be read, and so is `after`
 * @param changes - that faults from outside the play have made in between
 * @param ownFaults - with which the caller has prepared the lab
 */
export function conditionDeviations(
  topology: Topology,
  verdict: Verdict,
  before: LabStatus | null,
  after: LabStatus | null,
  lastMs: number,
  changes = 0,
  ownFaults: readonly LabEvent[] = [],
): Deviation[] {
  const found = new Map<string, Deviation>()
  const add = (one: Deviation): void => {
    // A process that was slow before the measurement may be dead after it.
    if ((found.get(placeKey(one))?.kind ?? 'late') === 'late') found.set(placeKey(one), one)
  }
  const addFault = ({ kind, target, text }: FileDifference, when: string): void =>
    add({
      ...{ kind: 'skipped', place: `${target} (${kind})`.trim(), count: 1, unit: 'fault', lastMs },
      text: `${when}: ${text}`,
      remedy: `undo it with "putnext lab fault reset --lab ${topology.name}", or make it an event of the file`,
    })
  const addHealthProblems = (status: LabStatus, when: string): void => {
    for (const one of healthProblemsOf(status)) {
      if (one.cause === 'fault' || isReported(one, verdict)) continue
      const isExpected = one.cause === 'code' && topology.expect?.includes('code')
      add({ ...healthDeviation(one, when, lastMs), ...(isExpected && { kind: 'code' }) })
    }
  }
  if (before !== null) {
    for (const fault of faultsOf(before))
      if (!isCausedByEvents(fault, topology, ownFaults))
        addFault(fault, 'in force from before the measurement')
    addHealthProblems(before, 'before the measurement')
  }
  if (after !== null) {
    const known = found.size
    for (const fault of faultsOf(after))
      if (!isCausedByEvents(fault, topology, [...ownFaults, ...(topology.events ?? [])]))
        addFault(fault, 'that no event asked for')
    if (changes > 0 && found.size === known)
      add({
        ...{ kind: 'skipped', place: 'the lab', count: changes, unit: 'change', lastMs },
        text: 'by faults that no event asked for, during the measurement',
        remedy: 'make each fault an event, or leave the lab alone while it measures',
      })
    addHealthProblems(after, 'after the measurement')
  }
  return [...found.values()]
}
