import type { ClientPart } from '../node/control/client.ts'
import type { CommandsPart } from './cli/command.ts'
import type { NodeCommandsPart } from './cli/node/node-commands-part.ts'

/** All that a part in `client-parts.ts` may add to the commands. */
export interface ToolPart extends ClientPart, CommandsPart, NodeCommandsPart {}
