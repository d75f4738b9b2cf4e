/** The kinds of running lab. `../kinds` has the implementation of each. */
import { isSpread } from '../topology/placement.ts'
import { isInOneProcess, type LabMode, type Topology } from '../topology/topology.ts'

/** A `share` is the part of a lab on several machines that one of these machines runs. */
export type LabKind = 'namespaces' | 'one-process' | 'machines' | 'share'

interface KindTraits {
  /** Nodes have namespaces, processes and logs of their own, here or on another machine. */
  readonly hasNamespaces: boolean
  /** The lab needs the process that started it, and leaves only its folder if that process is killed. */
  readonly endsWithOwner: boolean
}

const TRAITS: Readonly<Record<LabKind, KindTraits>> = {
  namespaces: { hasNamespaces: true, endsWithOwner: false },
  'one-process': { hasNamespaces: false, endsWithOwner: true },
  machines: { hasNamespaces: true, endsWithOwner: true },
  share: { hasNamespaces: true, endsWithOwner: false },
}

/** @param topology - null for a lab that was abandoned before it saved one */
export function labKind(topology: Topology | null): LabKind {
  if (isInOneProcess(topology)) return 'one-process'
  if (isSpread(topology)) return 'machines'
  return topology?.machines === undefined ? 'namespaces' : 'share'
}

export const traitsOf = (topology: Topology | null): KindTraits => TRAITS[labKind(topology)]

/** What a lab can do, on however many machines it runs. */
export interface LabCapabilities {
  /** The lab is a simulation: it has a pace, and plays every event of a lab file. */
  readonly hasVirtualTime: boolean
}

const CAPABILITIES: Readonly<Record<LabMode, LabCapabilities>> = {
  netns: { hasVirtualTime: false },
  inproc: { hasVirtualTime: false },
  sim: { hasVirtualTime: true },
}

export const capabilitiesOf = ({ mode }: Pick<Topology, 'mode'>): LabCapabilities => CAPABILITIES[mode]
