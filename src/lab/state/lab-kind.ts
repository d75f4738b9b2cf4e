/** The kinds of running lab. `../kinds` has the implementation of each. */
import { isSpread } from '../topology/placement.ts'
import { isInOneProcess, type Topology } from '../topology/topology.ts'

/** A `share` is the part of a lab on several machines that one of these machines runs. */
export type LabKind = 'namespaces' | 'one-process' | 'machines' | 'share'

/** Whether a lab needs the process that started it, and leaves only its folder if that process is killed. */
const ENDS_WITH_OWNER: Readonly<Record<LabKind, boolean>> = {
  namespaces: false,
  'one-process': true,
  machines: true,
  share: false,
}

/** @param topology - null for a lab that was abandoned before it saved one */
export function labKind(topology: Topology | null): LabKind {
  if (isInOneProcess(topology)) return 'one-process'
  if (isSpread(topology)) return 'machines'
  return topology?.machines === undefined ? 'namespaces' : 'share'
}

export const endsWithOwner = (topology: Topology | null): boolean => ENDS_WITH_OWNER[labKind(topology)]
