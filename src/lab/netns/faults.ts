/** Faults of links and nodes in a lab of namespaces. */
export { LINK_FAULT, PARTITION_FAULT, senderOf, setLink, setPartition } from './link-faults.ts'
export { clearImpairment, impairLink } from './live-impairments.ts'
export { continueNode, killNode, pauseNode, powerOffNode, startAgain } from './node-faults.ts'
