/** Opens a running lab of any kind by its name. Each kind loads only its own code. */

import type { Features } from '../../node/features.ts'
import { readSummary } from '../state/journal.ts'
import { knownLabs, LabDirectory } from '../state/lab-directory.ts'
import { endsWithOwner, type LabKind, labKind } from '../state/lab-kind.ts'
import { isAlive } from '../state/marks.ts'
import { refuseOldLab } from '../state/old-lab.ts'
import type { Topology } from '../topology/topology.ts'
import type { LabHandle } from './lab-handle.ts'

type HandleClass = new (features: Features, directory: LabDirectory, topology: Topology | null) => LabHandle

const HANDLES: Readonly<Record<LabKind, () => Promise<HandleClass>>> = {
  namespaces: async () => (await import('./in-namespaces.ts')).LabInNamespaces,
  share: async () => (await import('./in-namespaces.ts')).LabShare,
  'one-process': async () => (await import('./in-one-process.ts')).LabInOneProcess,
  machines: async () => (await import('./on-machines.ts')).LabOnMachines,
}

/**
 * A lab that is missing or half made opens too. The handle's methods then say what is wrong.
 * @param state - overrides the state directory
 * @throws StackError `ERR_NOT_SUPPORTED` for a lab of a release that is too old
 */
export async function openLab(features: Features, name: string, state?: string): Promise<LabHandle> {
  const directory = new LabDirectory(name, state)
  const topology = directory.readTopology()
  await refuseOldLab(directory, topology)
  return await handleOf(features, directory, topology)
}

/** Opens a lab of any release, in order to remove it. */
export async function openLabToEnd(
  features: Features,
  name: string,
): Promise<Pick<LabHandle, 'name' | 'directory' | 'end'>> {
  const directory = new LabDirectory(name)
  return await handleOf(features, directory, directory.readTopology())
}

/** The names of the labs, without the folders that a killed launcher or lab in one process has left behind. */
export const labsInUse = (state: string): string[] =>
  knownLabs(state).filter(name => {
    const directory = new LabDirectory(name, state)
    const { id, owner } = readSummary(directory.journal)
    return id !== null && (!endsWithOwner(directory.readTopology()) || isAlive(owner!))
  })

const handleOf = async (
  features: Features,
  directory: LabDirectory,
  topology: Topology | null,
): Promise<LabHandle> => new (await HANDLES[labKind(topology)]())(features, directory, topology)
