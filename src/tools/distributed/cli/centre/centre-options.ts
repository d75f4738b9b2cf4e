/** The options of all commands that call a centre. */
import type { OptionSpec } from '../../../cli/command.ts'

export const CENTRE_OPTIONS: Readonly<Record<string, OptionSpec>> = {
  centre: {
    type: 'string',
    value: 'NODE|ADDRESS',
    summary: 'a node here that has a centre; or ADDRESS[:PORT] of centres, with commas between them',
    fallback: 'PUTNEXT_CENTRE, or the centre that runs on this machine',
  },
}
