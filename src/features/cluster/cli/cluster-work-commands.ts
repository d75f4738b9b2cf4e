/** Declarations of the commands for members that share work; see {@link CommandSpec}. */
import { type CommandSpec, NODE, type OptionSpec, portOption } from '../../../tools/cli/command.ts'

const cluster: OptionSpec = {
  type: 'string',
  short: 'c',
  value: 'NAME',
  summary: 'name of the cluster',
  fallback:
    'the cluster that NODE belongs to. If NODE belongs to none, the command uses the only cluster in ' +
    'the store on NODE',
}
const options = { cluster, port: portOption('port on which the store listens', '7379') }

const status: CommandSpec = {
  name: 'cluster status',
  summary: "show a cluster's members, their work, and which member assigns it",
  description:
    "NODE must be a member of the cluster, or must run the key-value store that holds the cluster's " +
    'state. The output calls the member that assigns the work the "master".\n\n' +
    'A "slow" member gets a quarter of its share, because its heartbeats take four times as long as those of ' +
    'the others. A member is "outside" if it has just joined, or has repeatedly dropped out.\n\n' +
    "The latency column shows how long a member's heartbeats take. The figure is approximate, because a member updates it only when the latency has doubled or halved.",
  arguments: [NODE],
  options,
  examples: [{ command: 'cluster status n1', text: 'List the members of the cluster that n1 belongs to' }],
  load: async () => (await import('./cluster-work.ts')).clusterStatus,
}

const watch: CommandSpec = {
  name: 'cluster watch',
  summary: "show a cluster's members whenever something changes",
  description:
    'While the store has no leader or does not answer, the command warns and waits. After 60 seconds of ' +
    'waiting it exits with 1.',
  arguments: [NODE],
  options,
  examples: [{ command: 'cluster watch n1', text: 'Watch the cluster until you press Ctrl-C' }],
  streams: true,
  runsUntilStopped: true,
  load: async () => (await import('./cluster-work.ts')).clusterWatch,
}

export const CLUSTER_WORK_COMMANDS: readonly CommandSpec[] = [status, watch]
