import type { NodePart } from '../node/part.ts'

/** All that a part may add to a node and to a lab. */
export type LabPart = NodePart
