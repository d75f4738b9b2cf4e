/** All script commands, by name. */
import { INSPECT_COMMANDS } from './commands-inspect.ts'
import { OPTION_COMMANDS } from './commands-options.ts'
import { SOCKET_COMMANDS } from './commands-socket.ts'
import { TRANSFER_COMMANDS } from './commands-transfer.ts'
import { WIRE_COMMANDS } from './commands-wire.ts'
import type { Command } from './session.ts'

/** The commands of TCP scripts, by name. */
export const COMMANDS: Readonly<Record<string, Command>> = {
  ...INSPECT_COMMANDS,
  ...WIRE_COMMANDS,
  ...SOCKET_COMMANDS,
  ...OPTION_COMMANDS,
  ...TRANSFER_COMMANDS,
}
