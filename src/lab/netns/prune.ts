/** Removes what dead and half-made labs have left. */

import { existsSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import type { Features } from '../../node/features.ts'
import { callGuarded } from '../../stack/base/rethrow.ts'
import { netnsPath } from '../../stack/host/namespace.ts'
import type { Shim } from '../../stack/host/shim.ts'
import { type JournalSummary, readSummary } from '../state/journal.ts'
import { knownLabs, LabDirectory, removeStaleClaims } from '../state/lab-directory.ts'
import { endsWithOwner } from '../state/lab-kind.ts'
import { isAlive } from '../state/marks.ts'
import { incarnationState } from '../state/node-incarnation.ts'
import { nodesHere } from '../topology/placement.ts'
import { type Removal, removeLab } from './remove.ts'

const SETTLE_MS = 50

/** Why a lab is pruned, or left alone. */
export type LabIntegrity = 'whole' | 'coming up' | 'half made' | 'damaged' | 'orphaned'

/** True if the process that held a test's lab has died, and could not remove it. */
export const isOrphaned = ({ isHeld, owner }: JournalSummary): boolean => isHeld && !isAlive(owner!)

/** Classifies a lab. A node killed by `lab fault` is intentional; any other ended node makes the lab damaged. */
export function classifyLab(directory: LabDirectory, summary: JournalSummary): LabIntegrity {
  if (!summary.up) return summary.owner !== null && isAlive(summary.owner) ? 'coming up' : 'half made'
  if (isOrphaned(summary)) return 'orphaned'
  if (summary.changer !== null && isAlive(summary.changer)) return 'coming up'
  const topology = directory.readTopology()
  if (topology === null) return 'half made'
  if (endsWithOwner(topology)) return summary.owner !== null && isAlive(summary.owner) ? 'whole' : 'damaged'
  if (summary.holder !== null && !isAlive(summary.holder)) return 'damaged'
  for (const node of nodesHere(topology)) {
    if (node.kind === 'linux' || summary.stopped.has(node.name)) continue
    if (incarnationState(summary, node.name) === 'ended') return 'damaged'
  }
  const namespaces = directory.namespaces(summary.holder !== null)
  const isNamespaceMissing = summary.namespaces.some(name => !existsSync(netnsPath(name, namespaces)))
  return isNamespaceMissing ? 'damaged' : 'whole'
}

/** The outcome of pruning for one lab. */
export interface PrunedLab {
  readonly name: string
  readonly condition: LabIntegrity
  /** Null for a lab that was left alone. */
  readonly removal: Removal | null
  /** Why the lab could not be removed, or '' on success. */
  readonly error: string
}

export interface PruneOptions {
  readonly shim: Shim | null
  readonly state?: string
  /** Also remove healthy labs. */
  readonly all?: boolean
  /** Receives messages about long waits. */
  readonly report?: (text: string) => void
}

/** Removes the leftovers of dead and partly created labs. If one lab cannot be removed, the others still are. */
export async function pruneLabs(features: Features, options: PruneOptions): Promise<PrunedLab[]> {
  // A process that was just killed may not have ended yet, and would seem alive.
  await delay(SETTLE_MS)
  removeStaleClaims(options.state)
  const pruned: PrunedLab[] = []
  for (const name of knownLabs(options.state)) {
    const directory = new LabDirectory(name, options.state)
    const condition = classifyLab(directory, readSummary(directory.journal))
    const spare = condition === 'coming up' || (condition === 'whole' && options.all !== true)
    let removal: Removal | null = null
    let error = ''
    try {
      if (!spare)
        removal = await removeLab(features, directory, options.shim, text =>
          callGuarded(() => options.report?.(text)),
        )
    } catch (cause) {
      error = (cause as Error).message
    }
    pruned.push({ name, condition, removal, error })
  }
  return pruned
}
