/** Declaration of `putnext election`; see {@link CommandSpec}. */
import { type CommandSpec, portOption } from '../../../../tools/cli/command.ts'

const election: CommandSpec = {
  name: 'election',
  summary: 'run a leader election among nodes, and show each step',
  description:
    'Each member nominates itself, ranks all nominations by the same rule, and acknowledges the best ' +
    'nomination. When a majority has acknowledged the same member, that member is announced as the ' +
    'winner. The election ends when a majority accepts that announcement. The command prints every ' +
    "member's steps in causal order.\n\n" +
    'The result of an election does not expire, so it still names the winner even if that node crashes a moment later. ' +
    'If a program must act as the only leader, use "putnext lease run" instead.\n\n' +
    'An election succeeds only if a majority of the members can reach each other. If no member is ' +
    'elected in time, the exit code is 1, and the members keep trying.\n\n' +
    'Each member needs this in its configuration file:\n\n' +
    '    services: {election: {members: {n1: ADDRESS, n2: ADDRESS}}}',
  arguments: [
    {
      name: 'WHERE',
      names: 'nodes',
      orFile: true,
      summary: 'node that starts the election (n1 or LAB/n1), or a lab file to simulate',
    },
  ],
  options: {
    port: portOption('port on which the members listen', '7380'),
    last: {
      type: 'flag',
      summary: 'show the current or most recent election instead of starting a new election',
    },
    wait: {
      type: 'duration',
      value: 'TIME',
      min: 0,
      summary: 'maximum time to wait for a winner',
      fallback: '30s',
    },
    seed: {
      type: 'integer',
      value: 'N',
      min: 0,
      summary: 'with a lab file: random seed of the simulation',
      fallback: 'as in the lab file',
    },
  },
  examples: [
    {
      command: 'election docs/examples/labs/election.yaml',
      text: 'Simulate an election in which one node is down and another receives no packets',
    },
    { command: 'election election/n1', text: 'Start an election in a running lab' },
    {
      command: 'election election/n1 --last --json',
      text: 'Print the winner and the steps of the last election as JSON',
    },
  ],
  load: async () => (await import('./election.ts')).election,
}

export const ELECTION_COMMANDS: readonly CommandSpec[] = [election]
