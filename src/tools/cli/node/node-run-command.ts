/** The declaration of `node run`. It stands alone, so that a node loads no other command's text. */

import type { CommandSpec } from '../command.ts'

export const NODE_RUN_COMMAND: CommandSpec = {
  name: 'node run',
  groupSummary: 'Run and manage a single node.',
  knownAs: 'up start deploy tun tap',
  summary: 'run one node in the current network namespace',
  description:
    'Validates all of FILE, and then starts the node. If a link, address or service cannot be set up, ' +
    'the command closes everything that it has opened and fails.\n\n' +
    'The command prints "ready" on stderr when the node\'s links and services are up. The node runs ' +
    'until it receives SIGTERM or SIGINT, or until you run "putnext node stop". Events are logged to ' +
    'stderr; with --json, each event is one line of JSON.',
  arguments: [
    {
      name: 'FILE',
      summary: 'node configuration file (see docs/reference/node-config.md), or a WireGuard .conf file',
    },
  ],
  options: {
    control: {
      type: 'string',
      value: 'PATH',
      summary:
        'path of the control socket, on which the node accepts commands. This overrides the path in FILE',
    },
    ipc: {
      type: 'string',
      value: 'PATH',
      summary:
        "path of the Unix socket that other programs connect to in order to use the node's stack. This " +
        'overrides the path in FILE',
    },
    'ipc-mapped': {
      type: 'flag',
      summary:
        "share the node's memory with the programs that connect to its --ipc socket. Use this only if " +
        'you trust those programs as much as the node',
    },
    publish: {
      type: 'string',
      value: 'FD:PORT',
      repeat: true,
      summary:
        'accept connections on the listening socket inherited as file descriptor FD, and forward them to ' +
        "PORT on the node. A lab appends :FD, with which the node names the host's users, and /udp4 or /udp6 for a socket of UDP",
    },
    'ready-fd': {
      type: 'integer',
      value: 'N',
      min: 1,
      max: 1_023,
      summary:
        'when the node is ready, write one line of JSON to this file descriptor and close the descriptor',
    },
    'dry-run': {
      type: 'flag',
      summary: 'only check FILE, by starting the node and its modules on a simulated machine',
    },
  },
  examples: [
    {
      command: 'node run docs/examples/nodes/n1.yaml',
      text: 'Run a node (needs root, or permission to open its device)',
    },
    { command: 'node run wg0.conf', text: 'Join a WireGuard network as the node wg0, without root' },
    { command: 'node run n1.yaml --dry-run', text: 'Check a configuration file without opening any device' },
    { command: 'node run n1.yaml --json 2>events.jsonl', text: "Save the node's events as lines of JSON" },
  ],
  runsUntilStopped: args => !args.flag('dry-run'),
  load: async () => (await import('./node-run.ts')).nodeRun,
}
