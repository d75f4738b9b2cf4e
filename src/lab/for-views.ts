/** A lab's wires, events and faults, for the views that show them. */
export { labActions } from './file/actions.ts'
export { IMPAIR_FAULT, impairOf } from './file/impairments.ts'
export { linkAddresses, ownAddresses } from './file/own-addresses.ts'
export { PlumbingTurns } from './file/plumbing-turns.ts'
export { type PlannedWire, wireLinkName, wiresOf } from './inproc/inproc-wiring.ts'
