/** Declarations of the commands that roll packages out; see {@link CommandSpec}. */

import type { CommandSpec, OptionSpec } from '../../../../tools/cli/command.ts'
import { CENTRE_OPTIONS } from '../centre-options.ts'

const TIME = { type: 'duration', value: 'TIME', min: 1_000, max: 86_400_000 } as const
const EXIT_CODES =
  'The exit code is 0 if the upgrade completes on every node that is online. It is 3 if the ' +
  'upgrade is rolled back. Ctrl-C only stops the command from waiting; the upgrade continues.'

const WAIT_OPTIONS: Readonly<Record<string, OptionSpec>> = {
  ...CENTRE_OPTIONS,
  'no-wait': { type: 'flag', summary: 'return as soon as the centre has accepted the request' },
}

const STAGE_OPTIONS: Readonly<Record<string, OptionSpec>> = {
  ...WAIT_OPTIONS,
  watch: {
    ...TIME,
    summary: 'how long each batch of nodes must stay healthy before the rollout continues',
    fallback: '30s',
  },
  timeout: {
    ...TIME,
    summary: 'maximum time to wait for a node to start running the package',
    fallback: '2m',
  },
  probe: {
    type: 'string',
    value: 'URL',
    summary: 'URL to request as a health check of each upgraded node, such as http://{address}/',
  },
  'allow-idle': { type: 'flag', summary: 'do not roll back if a previously busy node stops receiving calls' },
  'all-at-once': {
    type: 'flag',
    summary:
      'upgrade all nodes at once instead of in stages. A second user must approve this. Nodes that run ' +
      'a replicated store or a centre are still upgraded one at a time',
  },
}

const start: CommandSpec = {
  name: 'upgrade start',
  summary: 'roll out a signed package to one node, then a few, then all',
  description:
    "After each stage, the centre (the fleet's controller) checks that the upgraded nodes run the " +
    'package. It also checks that their health, call rate, error rate and memory use are no worse ' +
    'than before. If a check fails, the centre rolls the upgrade back.\n\n' +
    'If no node is configured to use the package yet, the centre only stores the package.\n\n' +
    `${EXIT_CODES}`,
  arguments: [
    { name: 'PACKAGE', summary: 'package file (.tgz), whose signature must be in PACKAGE.minisig' },
  ],
  options: {
    ...STAGE_OPTIONS,
    'allow-older': { type: 'flag', summary: 'allow a version that is older than the running version' },
  },
  examples: [
    {
      command: 'upgrade start shop-1.1.0.tgz',
      text: 'Roll out a package, and show the progress of each stage',
    },
    {
      command: 'upgrade start putnext-0.8.0.tgz --watch 10m --no-wait',
      text: 'Start a slow rollout, and return without waiting for it',
    },
  ],
  load: async () => (await import('./rollout.ts')).upgradeStart,
}

const status: CommandSpec = {
  name: 'upgrade status',
  summary: 'show which nodes run which version',
  description:
    'The centre queries every node for its current version. A node that does not answer is listed as ' +
    'unknown, with the time and version of its last report.',
  options: {
    ...CENTRE_OPTIONS,
    all: { type: 'flag', summary: 'list every node by name' },
    wait: {
      type: 'flag',
      summary: 'first wait for the upgrade to finish; the exit code is 3 if it was rolled back',
    },
  },
  examples: [
    { command: 'upgrade status', text: 'Show the versions in use for each package' },
    { command: 'upgrade status --wait', text: 'Follow a running upgrade until it finishes' },
  ],
  load: async () => (await import('./rollout.ts')).upgradeStatus,
}

const stop: CommandSpec = {
  name: 'upgrade stop',
  summary: 'stop the running upgrade and roll it back',
  options: WAIT_OPTIONS,
  examples: [
    { command: 'upgrade stop', text: 'Stop the upgrade, and wait until its nodes run the old version again' },
  ],
  load: async () => (await import('./rollout.ts')).upgradeStop,
}

const undo: CommandSpec = {
  name: 'upgrade undo',
  summary: 'roll back a completed upgrade, in stages',
  description:
    'Returns the nodes to the version that they ran before the last upgrade. The rollback itself ' +
    'counts as an upgrade, so a second undo restores the newer version.\n\n' +
    `${EXIT_CODES}`,
  arguments: [
    {
      name: 'NAME',
      summary: 'name of the package (default: the most recently changed package)',
      optional: true,
    },
  ],
  options: STAGE_OPTIONS,
  examples: [
    {
      command: 'upgrade undo shop --watch 5s',
      text: 'Quickly roll back a faulty version that passed the health checks',
    },
  ],
  load: async () => (await import('./rollout.ts')).upgradeUndo,
}

const approve: CommandSpec = {
  name: 'upgrade approve',
  summary: "approve another user's request to upgrade all nodes at once",
  description: EXIT_CODES,
  arguments: [{ name: 'ID', summary: 'ID of the proposal, as shown by "upgrade status"' }],
  options: WAIT_OPTIONS,
  examples: [
    { command: 'upgrade approve 4be2a01c', text: 'Approve a proposal, which starts the upgrade immediately' },
  ],
  load: async () => (await import('./rollout.ts')).upgradeApprove,
}

const history: CommandSpec = {
  name: 'upgrade history',
  summary: 'list the last 100 upgrades and their results',
  options: CENTRE_OPTIONS,
  examples: [{ command: 'upgrade history', text: 'List past upgrades, newest last' }],
  load: async () => (await import('./rollout.ts')).upgradeHistory,
}

const remove: CommandSpec = {
  name: 'upgrade remove',
  summary: 'delete an unused package from the centre',
  arguments: [{ name: 'NAME', summary: 'name of the package' }],
  options: CENTRE_OPTIONS,
  examples: [{ command: 'upgrade remove shop', text: 'Delete all versions of the package shop' }],
  load: async () => (await import('./rollout.ts')).upgradeRemove,
}

export const ROLLOUT_COMMANDS: readonly CommandSpec[] = [start, status, stop, undo, approve, history, remove]
