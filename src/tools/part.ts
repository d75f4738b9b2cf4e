import type { LabPart } from '../lab/part.ts'

/** All that a part may add to a node, a lab and the tools. */
export type ToolPart = LabPart
