/** Starts a lab of any mode in its owner, holds it for a while, and removes it. */
import { spawn } from 'node:child_process'
import type { Features } from '../../node/features.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { reportStalls } from '../../stack/host/process/own-process.ts'
import type { LabSource } from '../file/lab-file.ts'
import { checkOwnOptions } from '../inspect/own-options.ts'
import type { LabMode } from '../topology/mode.ts'
import type { Topology } from '../topology/topology.ts'
import { type HoldSteps, holdAttached, holdInNamespaces, holdInProcess } from './hold-in-real-time.ts'
import { removeVersionFiles } from './version-files.ts'

export interface HoldRequest {
  /** Null to attach to the running lab of this topology. */
  readonly source: LabSource | null
  readonly topology: Topology
  /** True if the lab's name is random, so that no later lab can use its files of versions. */
  readonly isTemporary: boolean
}

const HOLDERS: Readonly<
  Record<LabMode, (features: Features, topology: Topology, steps: HoldSteps) => Promise<Verdict>>
> = {
  netns: holdInNamespaces,
  inproc: holdInProcess,
  sim: async (...all) => (await import('./hold-simulation.ts')).holdSimulation(...all),
}

/**
 * A user's module in an endless loop keeps the owner from seeing its channel close, but the stall monitor still acts
 * on a signal. So a shell sends one to the owner's process group when the owner's input ends.
 */
function signalAtEndOfInput(): void {
  spawn('sh', ['-c', 'read _; kill -TERM 0'], { stdio: ['inherit', 'ignore', 'ignore'] }).on(
    'error',
    () => {},
  )
}

/** @returns the lab's last verdict */
export async function holdLab(
  features: Features,
  { source, topology, isTemporary }: HoldRequest,
  steps: HoldSteps,
): Promise<Verdict> {
  if (source === null) return await holdAttached(features, topology, steps)
  if (topology.mode !== 'netns') signalAtEndOfInput()
  if (topology.mode === 'inproc') reportStalls()
  await checkOwnOptions(features, source, topology)
  steps.signal.throwIfAborted()
  try {
    return await HOLDERS[topology.mode](features, topology, steps)
  } finally {
    if (isTemporary) removeVersionFiles(topology)
  }
}
