/// <reference types="node" preserve="true" />

import './with-parts.ts'

export { bringUp, type UpOptions } from './lab/bring-up.ts'
export { type LabFileOptions, parseLab, readLab } from './lab/file/lab-file.ts'
export * from './lab/file/topology.ts'
export * from './lab/inproc/inproc-lab.ts'
export * from './lab/journal.ts'
export * from './lab/lab-directory.ts'
export {
  clearImpairment,
  continueNode,
  impairLink,
  killNode,
  pauseNode,
  setLink,
  setPartition,
  startHostAgain,
  startStackAgain as startAgain,
} from './lab/netns/faults.ts'
export { RunningLab } from './lab/running-lab.ts'
export { type LabStatus, labStatus } from './lab/status.ts'
export { type PrunedLab, type PruneOptions, pruneLabs, type Removal, removeLab } from './lab/take-down.ts'
