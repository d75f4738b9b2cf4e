/** Declarations of `view`; see {@link CommandSpec}. */
import type { CommandSpec } from '../command.ts'
import { PAGE_OPTIONS } from './page-options.ts'

const view: CommandSpec = {
  name: 'view',
  summary: 'show a lab in the browser: its map, its plumbing and one timeline',
  arguments: [
    { name: 'LAB', summary: 'name of a lab that is up, path of a lab file, or path of a recording' },
  ],
  options: PAGE_OPTIONS,
  examples: [
    { command: 'view docs/examples/labs/dying-leader.yaml', text: 'three nodes elect their leader' },
  ],
  streams: true,
  load: async () => (await import('./view.ts')).view,
}

export const VIEW_COMMANDS: readonly CommandSpec[] = [view]
