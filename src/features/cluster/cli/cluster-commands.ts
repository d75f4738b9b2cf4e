/** Declarations of the commands for state that several nodes share; see {@link CommandSpec}. */
import { type CommandSpec, NODE, type OptionSpec, portOption } from '../../../tools/cli/command.ts'

const machine: OptionSpec = {
  type: 'string',
  value: 'NAME',
  summary: 'manage the group of this state machine',
  fallback: "the node's store, or its only state machine if it has no store",
}
const options = { machine, port: portOption('port on which the members listen', "7379, or the machine's") }

const WAIT_NOTE =
  'While it waits, the command says every 5 seconds what it waits for. It fails after 30 seconds without progress.'
const MEMBER =
  'ID of the member, as shown by "cluster members"; or its name or address, if no other member has it'

const foundCommand: CommandSpec = {
  name: 'cluster found',
  groupSummary:
    'Manage stores and state machines replicated with Raft, and clusters of nodes that share work.',
  knownAs: 'raft consensus',
  guide: 'docs/distributed/cluster.md',
  summary: 'bootstrap a replicated store (Raft) on a set of nodes',
  description:
    'The first node creates ("founds") the store. The other nodes then join one at a time: each ' +
    'receives the log and becomes a voting member.\n\n' +
    'The store needs a majority of its members to work. Three members tolerate one failure, and five ' +
    'members tolerate two.\n\n' +
    `${WAIT_NOTE}\n\n` +
    'Each node must be running with this in its configuration file. PREFIX covers the members and the clients; a lab ' +
    'or a node with trust needs no "from":\n\n' +
    '    services: {store: {directory: DIRECTORY, replicated: true, from: [PREFIX]}}',
  arguments: [
    {
      name: 'NODE',
      summary:
        'names of the nodes, starting with the node that creates the store; give an address for a node on ' +
        'another machine',
      repeat: true,
      names: 'nodes',
    },
  ],
  options,
  examples: [
    { command: 'cluster found n1 n2 n3', text: 'Create a store that survives the loss of one node' },
    { command: 'cluster found n1 192.168.7.22 192.168.7.23', text: 'Create a store on three machines' },
  ],
  load: async () => (await import('./cluster-store.ts')).clusterFound,
}

const add: CommandSpec = {
  name: 'cluster add',
  summary: 'add a member to a replicated store',
  description:
    'The new member first receives a full copy of the store, and then becomes a voting member. If a ' +
    'member has lost its disk, add its node again with an empty disk. The node then replaces the old ' +
    'member of the same name.\n\n' +
    `${WAIT_NOTE} A node that answers gets 5 more minutes each time it comes closer to the leader. If the ` +
    'command fails after the node was added, the node stays a member without a vote, and gets one when it has caught up.',
  arguments: [
    NODE,
    {
      name: 'NEW',
      names: 'nodes',
      summary: 'name of the node to add, or its address if it runs on another machine',
    },
  ],
  options,
  examples: [{ command: 'cluster add n1 n4', text: 'Add n4 to the store of which n1 is a member' }],
  load: async () => (await import('./cluster-store.ts')).clusterAdd,
}

const remove: CommandSpec = {
  name: 'cluster remove',
  summary: 'remove a member from a replicated store',
  description: `You can remove a member even if its node is down or permanently lost.\n\n${WAIT_NOTE}`,
  arguments: [NODE, { name: 'MEMBER', summary: MEMBER }],
  options,
  examples: [{ command: 'cluster remove n1 n3', text: 'Remove n3 from the store of which n1 is a member' }],
  load: async () => (await import('./cluster-store.ts')).clusterRemove,
}

const transfer: CommandSpec = {
  name: 'cluster transfer',
  summary: 'transfer Raft leadership to another member',
  description: `MEMBER becomes the leader. It must have a vote.\n\n${WAIT_NOTE}`,
  arguments: [NODE, { name: 'MEMBER', summary: MEMBER }],
  options,
  examples: [
    {
      command: 'cluster transfer n1 n2',
      text: 'Make n2 the leader before you shut n1 down (clients pause for a few milliseconds)',
    },
  ],
  load: async () => (await import('./cluster-store.ts')).clusterTransfer,
}

const witness: CommandSpec = {
  name: 'cluster witness',
  summary: 'set a witness that breaks ties in a store of two or four members',
  description:
    'A witness is a quorum device: its vote breaks a tie between the members. PLACE is one of these:\n\n' +
    '- the name or address of a witness node, such as n3, 10.0.0.3 or 10.0.0.3:7382\n' +
    '- the path of a directory on storage that all members can reach\n' +
    '- "none", to remove the witness\n\n' +
    `${WAIT_NOTE}\n\n` +
    'A witness node needs this in its configuration file, where PREFIX covers the members:\n\n' +
    '    services: {witness: {directory: DIRECTORY, from: [PREFIX]}}',
  arguments: [
    NODE,
    {
      name: 'PLACE',
      names: 'nodes',
      orFile: true,
      summary: 'node name, address or directory of the witness, or "none"',
    },
  ],
  options,
  examples: [
    {
      command: 'cluster witness n1 n3',
      text: 'Use n3 as the witness, so that the store survives the loss of n1 or n2',
    },
  ],
  load: async () => (await import('./cluster-store.ts')).clusterWitness,
}

const members: CommandSpec = {
  name: 'cluster members',
  knownAs: 'raft consensus',
  summary: "show a replicated store's members, its leader and lagging followers",
  arguments: [NODE],
  options,
  examples: [
    {
      command: 'cluster members n1',
      text: 'List the members (as the leader sees them, if there is a leader)',
    },
    { command: 'cluster members n1 --machine tickets', text: 'List the members of a state machine' },
  ],
  load: async () => (await import('./cluster-store.ts')).clusterMembers,
}

const call: CommandSpec = {
  name: 'cluster call',
  summary: 'run a command or query of a replicated state machine',
  description:
    'NODE must run the machine, and calls its leader. The result is printed as JavaScript. With --json, ' +
    'the field "result" has it too, if JSON can hold it.',
  arguments: [
    NODE,
    { name: 'MACHINE', summary: 'name of the state machine' },
    { name: 'CALL', summary: 'name of the command or query' },
    { name: 'ARGUMENT', summary: 'its argument, as JSON or a plain word', optional: true },
  ],
  examples: [{ command: 'cluster call n1 tickets buy 2', text: 'Run the command "buy" with the argument 2' }],
  load: async () => (await import('./cluster-call.ts')).clusterCall,
}

export const CLUSTER_COMMANDS: readonly CommandSpec[] = [
  foundCommand,
  members,
  add,
  remove,
  transfer,
  witness,
  call,
]
