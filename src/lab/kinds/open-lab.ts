/** Opens a running lab of any kind by its name. Each kind loads only its own code. */
import { LabDirectory } from '../state/lab-directory.ts'
import { type LabKind, labKind } from '../state/lab-kind.ts'
import type { Topology } from '../topology/topology.ts'
import type { LabHandle } from './lab-handle.ts'

type HandleClass = new (directory: LabDirectory, topology: Topology | null) => LabHandle

const HANDLES: Readonly<Record<LabKind, () => Promise<HandleClass>>> = {
  namespaces: async () => (await import('./in-namespaces.ts')).LabInNamespaces,
  share: async () => (await import('./in-namespaces.ts')).ShareOfLab,
  'one-process': async () => (await import('./in-one-process.ts')).LabInOneProcess,
  machines: async () => (await import('./on-machines.ts')).LabOnMachines,
}

/**
 * A lab that is missing or half made opens too, so that it can be removed. The handle's other methods then say why not.
 * @param state - overrides the state directory
 */
export async function openLab(name: string, state?: string): Promise<LabHandle> {
  const directory = new LabDirectory(name, state)
  const topology = directory.readTopology()
  return new (await HANDLES[labKind(topology)]())(directory, topology)
}
