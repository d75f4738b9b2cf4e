/** Faults of links and nodes in a lab of namespaces. */

export { cableState, updateCable } from './cable.ts'
export { LINK_FAULT, PARTITION_FAULT, senderOf, setLink, setPartition } from './link-faults.ts'
export { clearImpairment, impairLink, resetImpairment } from './live-impairments.ts'
export {
  continueNode,
  killNode,
  pauseNode,
  powerOffNode,
  startAgain,
  startStackAgain,
} from './node-faults.ts'
