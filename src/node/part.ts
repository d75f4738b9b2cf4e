import type { Part } from './given-parts.ts'

/** All that a part may add to a node. */
export type NodePart = Part
