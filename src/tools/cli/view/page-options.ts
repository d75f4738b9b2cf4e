/** Options of every command that shows the page. `showFeed` reads them. */
import type { OptionSpec } from '../command.ts'

export const PAGE_OPTIONS: Readonly<Record<string, OptionSpec>> = {
  port: {
    type: 'integer',
    value: 'N',
    min: 0,
    max: 65_535,
    summary: 'port of the page',
    fallback: 'a free one',
  },
  address: {
    type: 'string',
    value: 'ADDRESS',
    summary: 'address of the page, 0.0.0.0 for all; if other machines reach it, it needs a ticket',
    fallback: '127.0.0.1',
  },
  ticket: {
    type: 'flag',
    summary: 'ask for a ticket on this machine, too; it is a part of the printed link',
  },
  'no-open': { type: 'flag', summary: 'do not open a browser' },
  present: { type: 'flag', summary: 'open the page as a presentation' },
}
