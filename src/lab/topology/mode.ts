/** The modes of a lab, and what each can do. The web UI's page imports this file, so it imports nothing. */

/** Where a lab runs: in network namespaces (`netns`), in one process (`inproc`), or in virtual time (`sim`). */
export type LabMode = 'netns' | 'inproc' | 'sim'

/** Capabilities of a lab's mode, the same on one machine and on several. Callers test these, not the mode. */
export interface LabCapabilities {
  /** Each node has a network namespace. A node of the kind `linux` is then a kernel host, and not a stack. */
  readonly hasNamespaces: boolean
  /** Stacks and their users' code run in supervised processes, which outlive the command that starts them. */
  readonly hasNodeProcesses: boolean
  /** The lab is a simulation: its clock begins at 0, it has a pace, and it plays every event of a lab file. */
  readonly hasVirtualTime: boolean
  /** Each node has a disk of its own, in memory. Otherwise all nodes share the host's files. */
  readonly hasVirtualDisks: boolean
}

const CAPABILITIES: Readonly<Record<LabMode, LabCapabilities>> = {
  netns: { hasNamespaces: true, hasNodeProcesses: true, hasVirtualTime: false, hasVirtualDisks: false },
  inproc: { hasNamespaces: false, hasNodeProcesses: false, hasVirtualTime: false, hasVirtualDisks: false },
  sim: { hasNamespaces: false, hasNodeProcesses: false, hasVirtualTime: true, hasVirtualDisks: true },
}

export const capabilitiesOf = ({ mode }: { readonly mode: LabMode }): LabCapabilities => CAPABILITIES[mode]
