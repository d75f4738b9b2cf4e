/// <reference types="node" preserve="true" />

import './with-plugins.ts'

export { type LabFileOptions, parseLab, readLab } from '../lab/file/lab-file.ts'
export { InprocLab, type InprocOptions } from '../lab/inproc/inproc-lab.ts'
export type { NodePlace } from '../lab/inproc/node-place.ts'
export { type LabStatus, labStatus } from '../lab/inspect/status.ts'
export { startHostAgain } from '../lab/netns/hosts/life.ts'
export { setLink, setPartition } from '../lab/netns/link-faults.ts'
export { clearImpairment, impairLink } from '../lab/netns/live-impairments.ts'
export { continueNode, killNode, pauseNode, startStackAgain as startAgain } from '../lab/netns/node-faults.ts'
export { type PrunedLab, type PruneOptions, pruneLabs } from '../lab/netns/prune.ts'
export { type Removal, removeLab } from '../lab/netns/remove.ts'
export { RunningLab } from '../lab/netns/running-lab.ts'
export { bringUp, type UpOptions } from '../lab/netns/up.ts'
export {
  Journal,
  type JournalEntry,
  type JournalHook,
  type JournalSummary,
  type NodeStart,
  type ProcessRecord,
  readJournal,
  summarize,
} from '../lab/state/journal.ts'
export { holderOf, knownLabs, LabDirectory, removeStaleClaims } from '../lab/state/lab-directory.ts'
export {
  cableAlias,
  type Dependency,
  FABRIC,
  findLink,
  isInOneProcess,
  type LabAction,
  type LabEvent,
  type LabLink,
  type LabMode,
  type LabModule,
  type LabNode,
  type LabOutage,
  type LabRouting,
  type LinkEnd,
  linkChoice,
  linksOf,
  type MachinesOfLab,
  type NodeKind,
  namespaceName,
  nodeIndex,
  nodeOf,
  type PartActions,
  type PlannedRoute,
  type PortOnHost,
  type Topology,
  TUN_DEVICE,
  TUNNEL_LINK,
} from '../lab/topology/topology.ts'
