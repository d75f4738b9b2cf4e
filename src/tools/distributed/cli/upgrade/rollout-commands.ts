/** Declarations of the commands that roll packages out; see {@link CommandSpec}. */

import type { CommandSpec, OptionSpec } from '../../../cli/command.ts'
import { CENTRE_OPTIONS } from '../centre/centre-options.ts'

const TIME = { type: 'duration', value: 'TIME', min: 1_000, max: 86_400_000 } as const
const EXIT_CODES =
  'Exit code 0 if it ends on all present nodes, 3 if it is taken back. Ctrl-C ends only the waiting.'

const WAITING: Readonly<Record<string, OptionSpec>> = {
  ...CENTRE_OPTIONS,
  'no-wait': { type: 'flag', summary: 'return as soon as the centre has accepted it' },
}

const STAGES: Readonly<Record<string, OptionSpec>> = {
  ...WAITING,
  watch: { ...TIME, summary: 'how long each batch of nodes must be healthy', fallback: '30s' },
  timeout: { ...TIME, summary: 'longest wait for a node to run the package', fallback: '2m' },
  probe: { type: 'string', value: 'URL', summary: 'test each upgraded node, as http://{address}/' },
  'allow-idle': { type: 'flag', summary: 'go on if a busy node gets no more calls' },
  'all-at-once': { type: 'flag', summary: 'skip the stages; a second person must approve it' },
}

const start: CommandSpec = {
  name: 'upgrade start',
  summary: 'roll out a signed package: one node, then a few, then all',
  description:
    'Each stage waits until its nodes run the package, and their health checks, calls, error rates and memory are as before. Otherwise the centre takes the upgrade back. ' +
    `A package that no node runs yet is only stored. ${EXIT_CODES}`,
  arguments: [{ name: 'PACKAGE', summary: 'a .tgz file, with its signature in PACKAGE.minisig' }],
  options: {
    ...STAGES,
    'allow-older': { type: 'flag', summary: 'accept a version older than the one that runs' },
  },
  examples: [
    { command: 'upgrade start shop-1.1.0.tgz', text: 'shows each stage, and ends with the result' },
    { command: 'upgrade start putnext-0.2.0.tgz --watch 10m --no-wait', text: 'slowly, in the background' },
  ],
  load: async () => (await import('./rollout.ts')).upgradeStart,
}

const status: CommandSpec = {
  name: 'upgrade status',
  summary: 'show which nodes run which version',
  description:
    'The centre asks all nodes anew. A node that does not answer is listed as unknown, with the time and version of its last report.',
  options: {
    ...CENTRE_OPTIONS,
    all: { type: 'flag', summary: 'name every node' },
    wait: { type: 'flag', summary: 'first wait for the upgrade to end; exit code 3 if it was taken back' },
  },
  examples: [
    { command: 'upgrade status', text: 'a line for each version of each package' },
    { command: 'upgrade status --wait', text: 'follows an upgrade that runs' },
  ],
  load: async () => (await import('./rollout.ts')).upgradeStatus,
}

const stop: CommandSpec = {
  name: 'upgrade stop',
  summary: 'stop the running upgrade, and roll it back',
  options: WAITING,
  examples: [{ command: 'upgrade stop', text: 'returns when its nodes run the old version again' }],
  load: async () => (await import('./rollout.ts')).upgradeStop,
}

const undo: CommandSpec = {
  name: 'upgrade undo',
  summary: 'roll back to the version before the last upgrade, in stages',
  description: `This is an upgrade too, so a second undo leads forward again. ${EXIT_CODES}`,
  arguments: [{ name: 'NAME', summary: 'the package; the one that changed last by default', optional: true }],
  options: STAGES,
  examples: [{ command: 'upgrade undo shop --watch 5s', text: 'for a mistake that no check has found' }],
  load: async () => (await import('./rollout.ts')).upgradeUndo,
}

const approve: CommandSpec = {
  name: 'upgrade approve',
  summary: "approve another person's upgrade of all nodes at once",
  description: EXIT_CODES,
  arguments: [{ name: 'ID', summary: 'the proposal, as "upgrade status" shows it' }],
  options: WAITING,
  examples: [{ command: 'upgrade approve 4be2a01c', text: 'the upgrade starts at once' }],
  load: async () => (await import('./rollout.ts')).upgradeApprove,
}

const history: CommandSpec = {
  name: 'upgrade history',
  summary: 'list the last hundred upgrades, with their results',
  options: CENTRE_OPTIONS,
  examples: [{ command: 'upgrade history', text: 'a line for each, the newest last' }],
  load: async () => (await import('./rollout.ts')).upgradeHistory,
}

const remove: CommandSpec = {
  name: 'upgrade remove',
  summary: 'delete a package that no node uses from the centre',
  arguments: [{ name: 'NAME', summary: 'the package' }],
  options: CENTRE_OPTIONS,
  examples: [{ command: 'upgrade remove shop', text: 'all its versions' }],
  load: async () => (await import('./rollout.ts')).upgradeRemove,
}

export const ROLLOUT_COMMANDS: readonly CommandSpec[] = [start, status, stop, undo, approve, history, remove]
