/** Declarations of the `lab` commands; see {@link CommandSpec}. */

import { type ArgumentSpec, type CommandSpec, type OptionSpec, STRICT_OPTION } from '../command.ts'
import { LAB_RECORD } from '../view/view-commands.ts'
import { FAULT_FLAGS } from './fault-flags.ts'
import { IMPAIR_VALUES } from './impair-values.ts'
import { SET_OPTION } from './set-option.ts'

const NODE_ARGUMENT: ArgumentSpec = {
  name: 'NODE',
  summary: 'name of a lab node, such as n1; write LAB/NODE if several labs have a node of that name',
  names: 'lab-nodes',
}
const LAB_ARGUMENT: ArgumentSpec = {
  name: 'LAB',
  summary: 'name of a lab, or the path of its lab file',
  names: 'labs',
}

const FAULT_OPTIONS = FAULT_FLAGS.map(({ flag, value, summary }): [string, OptionSpec] => [
  flag,
  value === null ? { type: 'flag', summary } : { type: 'string', value, summary, ...IMPAIR_VALUES[flag] },
])

const up: CommandSpec = {
  name: 'lab up',
  groupSummary: 'Run virtual networks (labs), in network namespaces or in one process.',
  knownAs: 'up start deploy mininet mn containerlab clab compose netns topology',
  summary: 'start a lab from a lab file',
  description:
    'Creates a network namespace named LAB-NODE for each node, connects the namespaces and sets their ' +
    'routes. The command then starts the nodes and waits until they are healthy. If a step fails, the ' +
    'whole lab is removed again.\n\n' +
    'If the lab is already up, the command does nothing. Without root, the lab runs in a user ' +
    'namespace, provided that the machine allows user namespaces.',
  arguments: [{ name: 'FILE', summary: 'path of the lab file' }],
  options: {
    mode: {
      type: 'string',
      value: 'MODE',
      choices: ['netns', 'inproc', 'sim'],
      summary: 'run the lab in network namespaces (netns), in one process (inproc), or as a simulation (sim)',
      fallback: 'as in the lab file',
    },
    seed: {
      type: 'integer',
      value: 'N',
      min: 0,
      summary: 'random seed; the same seed reproduces the packet loss and jitter on the links',
      fallback: 'as in the lab file',
    },
    set: SET_OPTION,
    seconds: {
      type: 'integer',
      value: 'N',
      min: 1,
      summary: 'in sim mode: duration of the simulation, in virtual seconds',
      fallback: 'until 5 seconds after the last event',
    },
    pace: {
      type: 'number',
      value: 'N',
      min: 0.001,
      max: 1_000,
      summary:
        'in sim mode: run N virtual seconds per real second until Ctrl-C, so that other commands can ' +
        'interact with the lab',
      fallback: 'run to the end as fast as possible',
    },
    play: {
      type: 'flag',
      summary:
        "run the lab file's scheduled events, such as faults, in real time, and leave the lab up " +
        'afterwards',
    },
    strict: STRICT_OPTION,
    name: {
      type: 'string',
      value: 'NAME',
      summary: 'name of the lab; use different names to run one lab file several times',
      fallback: 'as in the lab file',
    },
    'port-offset': {
      type: 'integer',
      value: 'N',
      min: 0,
      summary:
        'add N to the number of each port that the lab publishes on this machine (the key "ports"), so ' +
        'that two copies of a lab can run at once',
    },
    'share-processes': {
      type: 'flag',
      summary:
        'in netns mode: run the stacks in about as many processes as there are cores, so that a large lab ' +
        'starts faster and needs less memory',
    },
    reconfigure: {
      type: 'flag',
      summary:
        'apply changes in the lab file to the running lab, without touching the parts that did not change',
    },
    'dry-run': {
      type: 'flag',
      summary:
        'only check the file and show what would be created; with --reconfigure, show which nodes would ' +
        'restart',
    },
    on: {
      type: 'string',
      value: 'ENGINE',
      summary:
        'experimental: run the lab on several machines, which this engine provides: ssh:HOST,HOST,..., slurm or kubernetes',
    },
    machines: {
      type: 'integer',
      value: 'N',
      min: 1,
      max: 256,
      summary: 'with --on: number of machines',
      fallback: 'all hosts of ssh, or all machines of the current Slurm job',
    },
    'engine-option': {
      type: 'string',
      value: 'WORD',
      repeat: true,
      summary:
        'with --on: pass this word to ssh, salloc or kubectl, as in --engine-option=--time=30. Inside a ' +
        'Slurm job, the word goes to srun',
    },
    image: {
      type: 'string',
      value: 'IMAGE',
      summary: 'with --on kubernetes: container image that has Node and Putnext at the same paths as here',
    },
    'pod-patch': {
      type: 'string',
      value: 'FILE',
      summary: 'with --on kubernetes: apply this strategic merge patch, in YAML or JSON, to each pod',
    },
    silence: {
      type: 'duration',
      value: 'TIME',
      min: 1_000,
      max: 3_600_000,
      summary: 'with --on: end the lab if a machine does not answer for this long',
      fallback: '10s',
    },
    'udp-port': {
      type: 'integer',
      value: 'PORT',
      min: 1,
      max: 65_535,
      summary: 'with --on: UDP port for the traffic between the machines',
      fallback: 'a free port on each machine',
    },
    network: {
      type: 'string',
      value: 'CIDR',
      repeat: true,
      summary: 'with --on: send the traffic between the machines only to addresses in this network',
      fallback: 'the addresses in --on, or else the subnet that most machines share',
    },
  },
  examples: [
    {
      command: 'lab up docs/examples/labs/pair.yaml',
      text: 'Start two Putnext nodes and a plain Linux host in network namespaces',
    },
    {
      command: 'lab up --mode inproc docs/examples/labs/pair.yaml',
      text: 'Run a lab in one process until you press Ctrl-C',
    },
    {
      command: 'lab up --mode sim docs/examples/labs/storm.yaml',
      text: 'Simulate the events of a lab file as fast as possible',
    },
    {
      command: 'lab up --mode sim --pace 1 docs/examples/labs/storm.yaml',
      text: 'Simulate at real-time speed, so that you can use "lab fault" and "ping" on the lab',
    },
  ],
  // The file may choose the mode inproc. In namespaces, an interrupted start throws.
  runsUntilStopped: args => !args.flag('dry-run') && !(args.number('pace') && args.number('seconds')),
  load: async () => (await import('./lab-up.ts')).labUp,
}

const sweep: CommandSpec = {
  name: 'lab sweep',
  summary: 'run a lab with every combination of parameters, and plot the results',
  description:
    'Writes CSV files with the flows, links and totals of each run, and an HTML page of plots with ' +
    'confidence intervals. If you interrupt the sweep with Ctrl-C, run the same command again to ' +
    'resume it.\n\n' +
    'The exit code is 3 if a run failed. See docs/guides/experiments.md.',
  arguments: [
    {
      name: 'FILE',
      summary:
        'lab file to run. It must define variables, and schedule the flows, iperf or ping events that make the ' +
        'measurements',
    },
  ],
  options: {
    set: {
      ...SET_OPTION,
      value: 'NAME=A,B',
      summary:
        'values to try for a variable of the lab file. The plots use the first variable that has several ' +
        'values as their x axis',
    },
    seeds: {
      type: 'string',
      value: 'LIST',
      summary: 'random seeds; each combination runs once with each seed',
      fallback: '1-5',
    },
    mode: up.options!['mode']!,
    output: {
      type: 'string',
      short: 'o',
      value: 'DIR',
      summary: 'directory to write the results to (required)',
    },
    beside: {
      type: 'string',
      value: 'FILE',
      repeat: true,
      summary:
        'add the data in this CSV file to the plots, such as a reference curve or the results of another ' +
        'sweep',
    },
    strict: {
      ...STRICT_OPTION,
      summary: 'count a run as failed if its verdict has a warning, such as late packets',
    },
    jobs: {
      type: 'integer',
      value: 'N',
      min: 1,
      max: 1_024,
      summary: 'in sim mode: number of runs to execute in parallel',
      fallback: 'the number of CPU cores',
    },
  },
  examples: [
    {
      command:
        'lab sweep docs/examples/experiments/cubic-bbr.yaml --set loss=0.1%,1%,5% --set congestion=cubic,bbr -o results',
      text: 'Run six combinations with five seeds each, and plot them in results/index.html',
    },
  ],
  load: async () => (await import('./lab-sweep.ts')).labSweep,
}

const down: CommandSpec = {
  name: 'lab down',
  knownAs: 'down stop destroy rm',
  summary: 'stop a lab and remove everything that it created',
  arguments: [LAB_ARGUMENT],
  examples: [{ command: 'lab down pair', text: 'Stop the lab named pair' }],
  load: async () => (await import('./lab-down.ts')).labDown,
}

const prune: CommandSpec = {
  name: 'lab prune',
  summary: 'clean up labs that crashed or did not start completely',
  description:
    'The command removes only resources, such as network namespaces, that Putnext has marked as ' +
    'belonging to a lab. A lab whose nodes are all running is kept, unless you give --all.',
  options: { all: { type: 'flag', summary: 'also remove healthy labs' } },
  examples: [{ command: 'lab prune', text: 'Clean up after a lab was killed with "kill -9"' }],
  load: async () => (await import('./lab-down.ts')).labPrune,
}

const status: CommandSpec = {
  name: 'lab status',
  knownAs: 'status list ls ps',
  summary: 'show the health of the nodes in a lab',
  description:
    'The output also lists the faults that are currently injected. The exit code is 3 if a node is ' +
    'unhealthy, if a module has failed and was neither replaced nor dismissed, or if a module has ' +
    'produced invalid packets.\n\n' +
    'Warnings give the verdict: what Putnext has dropped, delayed or skipped since the lab came up, ' +
    'although no setting asked for it.',
  arguments: [{ ...LAB_ARGUMENT, optional: true }],
  options: { strict: STRICT_OPTION },
  examples: [
    { command: 'lab status', text: 'Show the status of all labs' },
    { command: 'lab status pair --json', text: 'Show the status of one lab as JSON' },
  ],
  load: async () => (await import('./lab-status.ts')).labStatusCommand,
}

const create: CommandSpec = {
  name: 'lab new',
  knownAs: 'init new create',
  summary: 'create a lab file from a template',
  arguments: [{ name: 'NAME', summary: 'name of the lab; the command writes NAME.yaml' }],
  options: { force: { type: 'flag', short: 'f', summary: 'overwrite the file if it exists' } },
  examples: [
    {
      command: 'lab new office',
      text: 'Create office.yaml, which you can start with "putnext lab up office.yaml"',
    },
  ],
  load: async () => (await import('./lab-picture.ts')).labNew,
}

const draw: CommandSpec = {
  name: 'lab draw',
  summary: "draw a diagram of a lab's nodes and links",
  description: 'Writes the diagram as an SVG image. You can draw a lab file or a running lab.',
  arguments: [LAB_ARGUMENT],
  options: {
    output: {
      type: 'string',
      short: 'o',
      value: 'FILE',
      summary: 'file to write the SVG image to',
      fallback: 'stdout',
    },
    set: SET_OPTION,
  },
  examples: [
    {
      command: 'lab draw docs/examples/labs/pair.yaml -o pair.svg',
      text: 'Draw a lab file and save the diagram as pair.svg',
    },
  ],
  load: async () => (await import('./lab-picture.ts')).labDraw,
}

const ping: CommandSpec = {
  name: 'lab ping',
  summary: 'ping every node of a lab from every other node',
  description:
    'The exit code is 3 if any node does not answer. In a lab of more than 256 nodes, each node pings ' +
    'only a sample of the others. In namespaces, a ping is a UDP datagram to port 33434, as in traceroute. ' +
    'Many run at once, so their times are too long: measure a delay with "lab exec NODE -- ping".',
  arguments: [LAB_ARGUMENT],
  options: {
    sample: {
      type: 'integer',
      value: 'N',
      min: 1,
      summary: 'number of other nodes that each node pings, spread evenly over the lab file',
      fallback: 'all, or 4 in a lab of more than 256 nodes',
    },
  },
  examples: [{ command: 'lab ping pair', text: 'Print a table of the round-trip times between all nodes' }],
  load: async () => (await import('./lab-picture.ts')).labPing,
}

const exec: CommandSpec = {
  name: 'lab exec',
  knownAs: 'ssh shell sh bash nsenter',
  summary: 'run a program in the network namespace of a lab node',
  description:
    "On a stack node, the program uses Linux's TCP and UDP with the node's addresses. Its packets pass through " +
    "the node's filter and the modules of its links, and a fault of the node pauses or ends it.\n\n" +
    "If you give no program, the command starts a shell. The command exits with the program's exit " +
    "code. With --json, the exit code is reported as JSON on stdout, and the program's output goes to " +
    'stderr.',
  arguments: [NODE_ARGUMENT],
  passThrough: 'COMMAND...',
  examples: [
    { command: 'lab exec n1 -- ping -c 3 n2', text: "Run the system's ping program in the namespace of n1" },
    { command: 'lab exec n1', text: 'Open a shell in the namespace of n1' },
    {
      command: 'lab exec pair/host -- tcpdump -ni eth0',
      text: "Run tcpdump on an interface of the lab's plain Linux host",
    },
  ],
  runsProgram: true,
  load: async () => (await import('./lab-exec.ts')).labExec,
}

const logs: CommandSpec = {
  name: 'lab logs',
  knownAs: 'journalctl dmesg',
  summary: 'show the log of a node',
  arguments: [NODE_ARGUMENT],
  options: {
    follow: { type: 'flag', short: 'f', summary: 'keep printing new lines as the node logs them' },
    lines: { type: 'integer', short: 'n', value: 'N', min: 0, summary: 'show only the last N lines' },
  },
  examples: [{ command: 'lab logs n1 -f', text: 'Follow the log of n1' }],
  streams: true,
  runsUntilStopped: args => args.flag('follow'),
  load: async () => (await import('./lab-logs.ts')).labLogs,
}

const fault: CommandSpec = {
  name: 'lab fault',
  knownAs: 'impair netem tc delay latency loss link cut partition kill restart chaos toxiproxy',
  summary: 'inject or undo faults, such as cut links and killed nodes',
  description:
    'Actions on a link:\n\n' +
    '- down, up: cut the link, or restore it.\n' +
    '- impair: add delay, packet loss or other impairments, which you give as options.\n' +
    "- clear: remove the link's impairments.\n\n" +
    'In place of a link, these actions also take a port of a node (db:5432), that port for one client ' +
    '(app--db:5432), or two nodes of one segment (app--db). So does "reset-connections", which resets the TCP ' +
    'connections of such a target, or of a node.\n\n' +
    'Actions on groups of nodes:\n\n' +
    '- partition: drop all packets between the groups. The links stay up.\n' +
    '- heal: undo the partition.\n\n' +
    'Actions on a node:\n\n' +
    '- kill: kill the node, as "kill -9" does.\n' +
    '- power-off: stop the node without notifying its peers.\n' +
    '- stop: shut the node down gracefully.\n' +
    '- start: start a stopped node.\n' +
    '- restart: kill the node and start it again.\n' +
    '- pause, continue: freeze the node, or resume it.\n\n' +
    'The action "reset" restores one link, or the whole lab, to the state that the lab file ' +
    'describes. In a simulation, ACTION can also be any event that a lab file can schedule. Write ' +
    "the event's arguments as KEY=VALUE.",
  arguments: [
    {
      name: 'ACTION',
      summary: 'the fault to inject or undo, such as down, impair or kill',
      values: async features => (await import('./lab-fault.ts')).faultActions(features),
    },
    {
      name: 'TARGET',
      summary:
        'a link such as n1--n2, or a node such as n1. For "partition", give groups of nodes, with commas ' +
        'within a group and spaces between groups. "heal" needs no target',
      related: async (line, features) => (await import('./fault-targets.ts')).faultTargets(features, line),
      optional: true,
      repeat: true,
    },
  ],
  options: {
    lab: { type: 'string', value: 'LAB', summary: 'name of the lab to act on, if several labs are up' },
    ...Object.fromEntries(FAULT_OPTIONS),
  },
  examples: [
    { command: 'lab fault down n1--n2', text: 'Cut the link between n1 and n2' },
    {
      command: 'lab fault impair n1--n2 --delay 20ms --loss 1%',
      text: 'Add 20 ms of delay and 1% packet loss to a link',
    },
    {
      command: 'lab fault impair n1--n2 --keep --from n1 --rate 2mbit',
      text: "Limit the rate at which n1 sends, and keep the link's other impairments",
    },
    {
      command: 'lab fault partition n1 n2,host',
      text: 'Partition the lab, with n1 on one side, and "n2" and "host" on the other',
    },
    { command: 'lab fault restart n1', text: 'Kill n1 and start it again' },
    { command: 'lab fault reset', text: 'Undo all faults' },
  ],
  load: async () => (await import('./lab-fault.ts')).labFault,
}

/** Commands for a lab on several machines run it on each machine. */
const machine: CommandSpec = {
  name: 'lab-machine',
  isInternal: true,
  summary: "answer a request on stdin about this machine's nodes of a lab",
  arguments: [LAB_ARGUMENT],
  examples: [{ command: 'lab-machine big', text: 'Answer one request about the lab named big' }],
  runsUntilStopped: true,
  load: async () => (await import('./lab-machine.ts')).labMachine,
}

export const LAB_COMMANDS: readonly CommandSpec[] = [
  ...[create, draw, up, down, status, ping],
  ...[exec, logs, fault, sweep, LAB_RECORD, prune, machine],
]
