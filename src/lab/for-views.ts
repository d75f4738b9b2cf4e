/** A lab's wires, events and faults, for the views that show them. */
export { labActions } from './file/actions.ts'
export { isImpairedAlike } from './file/differences.ts'
export { IMPAIR_FAULT, impairedNow, impairOf } from './file/impairments.ts'
export { linkAddresses, ownAddresses } from './file/own-addresses.ts'
export { PlumbingTurns } from './file/plumbing-turns.ts'
export { type PlannedWire, wireLinkName, wiresOf } from './inproc/inproc-wiring.ts'
