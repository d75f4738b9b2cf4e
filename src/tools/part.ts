import type { LabPart } from '../lab/types.ts'
import type { CommandsPart } from './cli/command.ts'
import type { NodeCommandsPart } from './cli/node/node-commands-part.ts'

/** All that a part may add to a node, a lab and the tools. */
export interface ToolPart extends LabPart, CommandsPart, NodeCommandsPart {}
