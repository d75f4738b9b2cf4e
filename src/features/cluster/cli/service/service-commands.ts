/** Declarations of the commands for services that move between nodes; see {@link CommandSpec}. */
import { type CommandSpec, NODE, portOption } from '../../../../tools/cli/command.ts'

const options = { port: portOption('port on which the store listens', '7379') }

const list: CommandSpec = {
  name: 'service list',
  groupSummary: 'List services and move them between nodes.',
  summary: 'show which node runs each service, and which other nodes could run it',
  description:
    "Lists the services that are configured under services.programs in the nodes' configuration files.",
  arguments: [NODE],
  options,
  examples: [{ command: 'service list n1', text: 'List all services' }],
  load: async () => (await import('./service.ts')).serviceList,
}

const move: CommandSpec = {
  name: 'service move',
  summary: 'migrate a running service and its state to another node',
  description:
    'The command returns when the service is running on the new node. Clients find the service again ' +
    'by its name. If the service cannot start on that node, another node takes it over and the exit ' +
    'code is 1.',
  arguments: [
    { name: 'SERVICE', summary: 'name of the service' },
    { ...NODE, summary: 'node to move the service to' },
  ],
  options,
  examples: [
    {
      command: 'service move counter n2',
      text: 'Move the service named "counter" to n2 (calls in flight run exactly once)',
    },
  ],
  load: async () => (await import('./service.ts')).serviceMove,
}

export const SERVICE_COMMANDS: readonly CommandSpec[] = [list, move]
