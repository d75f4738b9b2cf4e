import type { LabPart } from '../lab/part.ts'
import type { CommandsPart } from './cli/command.ts'

/** All that a part may add to a node, a lab and the tools. */
export interface ToolPart extends LabPart, CommandsPart {}
