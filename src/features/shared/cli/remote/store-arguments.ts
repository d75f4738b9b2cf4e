/** The argument and the options by which a command finds a store. */
import { type ArgumentSpec, NODE, type OptionSpec, portOption } from '../../../../tools/cli/command.ts'

/** Replaces {@link NODE} in commands that need only the store. */
export const STORE: ArgumentSpec = {
  ...NODE,
  summary:
    'the key-value store to connect to. Give the name of its node if it runs on this machine. ' +
    'Otherwise give the ADDRESS[:PORT] of its members, separated by commas',
}

/** Options of commands that take {@link STORE}. */
export const STORE_OPTIONS: Readonly<Record<string, OptionSpec>> = {
  port: portOption('port on which the store listens', '7379'),
  node: {
    type: 'string',
    short: 'n',
    value: 'NODE',
    summary: "if you give the store as an address, connect to it through this node's stack",
    fallback: "use this machine's kernel sockets",
  },
}
