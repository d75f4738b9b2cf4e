/** Declaration of `putnext election`; see {@link CommandSpec}. */
import { type CommandSpec, portOption } from '../../../cli/command.ts'

const election: CommandSpec = {
  name: 'election',
  summary: 'elect a leader among several nodes by nomination, and watch each step',
  description:
    'Members nominate themselves, judge all nominations by one rule, and acknowledge the best. With the acknowledgments of a majority the winner is announced, and when a majority agrees to that, the election is over. ' +
    'You see what each member did, in an order in which causes come first. Nodes are members if their files have services: {election: {members: {n1: ADDRESS, n2: ADDRESS}}}.\n\n' +
    'The winner gets a title and no lease: it may be dead a moment later, and it keeps the title. A program that has to act as a leader uses a lease of a store: see "putnext lease run".\n\n' +
    'Exit code 1 if no member is elected in time: that takes a majority of the members that reach each other. The members go on trying.',
  arguments: [
    {
      name: 'WHERE',
      summary: 'the node that begins, as n1 or LAB/n1; or a lab file, which runs in virtual time',
    },
  ],
  options: {
    port: portOption("the members' port", '7380'),
    last: { type: 'flag', summary: 'do not start an election: show the last or current one' },
    wait: {
      type: 'duration',
      value: 'TIME',
      min: 0,
      summary: 'longest time to wait for a winner',
      fallback: '30s',
    },
    seed: {
      type: 'integer',
      value: 'N',
      min: 0,
      summary: 'with a lab file: the seed of the run',
      fallback: 'the file',
    },
  },
  examples: [
    {
      command: 'election docs/examples/labs/election.yaml',
      text: 'with a node that is down, and one that receives nothing',
    },
    { command: 'election election/n1', text: 'between the nodes of a lab that runs' },
    { command: 'election election/n1 --last --json', text: 'the winner and the steps, as JSON' },
  ],
  load: async () => (await import('./election.ts')).election,
}

export const ELECTION_COMMANDS: readonly CommandSpec[] = [election]
