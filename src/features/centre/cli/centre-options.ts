/** The options of all commands that call a centre. */
import type { OptionSpec } from '../../../tools/cli/command.ts'

export const CENTRE_OPTIONS: Readonly<Record<string, OptionSpec>> = {
  centre: {
    type: 'string',
    value: 'NODE|ADDRESS',
    summary:
      "the centre (the fleet's controller) to connect to. Give the name of its node if it runs on this " +
      'machine. Otherwise give ADDRESS[:PORT], or several addresses separated by commas',
    fallback:
      'the environment variable PUTNEXT_CENTRE. If that variable is not set, the command uses the ' +
      'centre on this machine',
  },
}
