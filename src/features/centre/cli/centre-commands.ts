/** Declarations of the `putnext centre` commands; see {@link CommandSpec}. */

import type { CommandSpec } from '../../../tools/cli/command.ts'
import { NODE_PROBLEMS } from '../service/protocol/overview.ts'
import { CENTRE_OPTIONS } from './centre-options.ts'

const status: CommandSpec = {
  name: 'centre status',
  groupSummary: "Monitor the nodes that a centre (a fleet's controller) manages.",
  groupKnownAs: 'fleet controller center',
  summary: 'summarise which nodes are unhealthy or out of date',
  description:
    'Reports the following:\n\n' +
    "- nodes that have stopped reporting to the centre (the fleet's controller)\n" +
    '- nodes that rejected a configuration change\n' +
    '- nodes that fail a health check\n' +
    '- nodes that need a restart\n' +
    '- nodes that run a different version\n' +
    '- changes that are waiting for approval\n' +
    '- upgrades\n\n' +
    'Nodes that have the same problem are listed on one line. The exit code is 3 if there is any ' +
    'problem.',
  options: {
    ...CENTRE_OPTIONS,
    wait: {
      type: 'duration',
      value: 'TIME',
      min: 0,
      summary: 'maximum time to wait for all nodes to become healthy',
    },
    nodes: {
      type: 'integer',
      value: 'N',
      min: 0,
      summary: 'report a problem if there are fewer than N nodes',
    },
  },
  examples: [
    { command: 'centre status', text: 'Show the status of the centre on this machine' },
    {
      command: 'centre status --centre 10.77.0.1 --nodes 100 --wait 1m',
      text: 'Wait up to one minute for 100 nodes to be healthy',
    },
  ],
  load: async () => (await import('./centre.ts')).centreStatus,
}

const nodes: CommandSpec = {
  name: 'centre nodes',
  summary: 'list the nodes that the centre knows',
  description:
    "The centre is the fleet's controller. With --only, you can select the nodes that have one of these " +
    'problems:\n\n' +
    '- absent: the node has stopped reporting to the centre.\n' +
    '- refused: the node rejected its configuration, or rolled it back.\n' +
    '- failing: the node fails a health check.\n' +
    '- crashed: the node crashed or hung within the last hour.\n' +
    '- starting: the node has not started its services yet.\n' +
    '- pending: the node has received settings that need a restart.\n' +
    '- behind: the node has not applied its latest configuration yet.\n' +
    '- drift: the node runs a different version of Putnext than most nodes.\n' +
    '- unheard: the centre has just become active, and the node has not connected to it yet.\n' +
    '- twin: two nodes have the same name.\n\n' +
    'For details, see docs/operation/centre.md.',
  arguments: [
    {
      name: 'FILTER',
      summary: 'list only nodes with this name, or with this label (KEY=VALUE)',
      optional: true,
      repeat: true,
    },
  ],
  options: {
    ...CENTRE_OPTIONS,
    only: {
      type: 'string',
      value: 'TROUBLE',
      choices: NODE_PROBLEMS,
      summary: 'list only nodes that have this problem',
    },
  },
  examples: [
    { command: 'centre nodes', text: 'List all nodes' },
    { command: 'centre nodes site=berlin --only absent', text: 'List the absent nodes of one site' },
  ],
  load: async () => (await import('./centre.ts')).centreNodes,
}

const forget: CommandSpec = {
  name: 'centre forget',
  summary: 'remove decommissioned nodes from the centre',
  description:
    'You can remove a node only while it is "absent", which means that it has stopped reporting to ' +
    'the centre. If the node reports to the centre again, the centre adds it back. To prevent that, ' +
    'revoke the node\'s certificate with "ca revoke".',
  arguments: [{ name: 'NODE', summary: 'name of a node to remove', repeat: true }],
  options: CENTRE_OPTIONS,
  examples: [{ command: 'centre forget web7', text: 'Stop reporting web7 as absent' }],
  load: async () => (await import('./centre.ts')).centreForget,
}

export const CENTRE_COMMANDS: readonly CommandSpec[] = [status, nodes, forget]
