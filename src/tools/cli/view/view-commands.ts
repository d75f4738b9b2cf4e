/** Declarations of `view`, `connections` and `lab record`; see {@link CommandSpec}. */

import { type CommandSpec, type OptionSpec, STRICT_OPTION } from '../command.ts'
import { SET_OPTION } from '../lab/set-option.ts'
import { PAGE_OPTIONS } from './page-options.ts'

const RUN_OPTIONS: Readonly<Record<string, OptionSpec>> = {
  mode: {
    type: 'string',
    value: 'MODE',
    choices: ['inproc', 'sim'],
    summary: 'run the lab file in one process (inproc) or as a simulation (sim)',
    fallback: 'the mode in the lab file. If that mode is netns, the lab runs as inproc',
  },
  seed: {
    type: 'integer',
    value: 'N',
    min: 0,
    summary: 'random seed for running a lab file',
    fallback: 'as in the lab file',
  },
  set: SET_OPTION,
}

const view: CommandSpec = {
  name: 'view',
  knownAs: 'ui web dashboard watch',
  summary: "show a lab's topology, modules and timeline in the web UI",
  description:
    'Prints the URL of the web UI, and opens a browser if you are in a desktop session. The web UI ' +
    'stays available until you press Ctrl-C, even after the lab has stopped.\n\n' +
    "If you give a lab file whose lab is not running, the lab runs inside this command's process, " +
    'and needs no root. Other putnext commands can then interact with that lab. Add --verbose to ' +
    "print the lab's events.\n\n" +
    'If that file has "view: { watch: true }", each save of the file or of its modules restarts the ' +
    'lab. The web UI and the terminal show mistakes with their file and line.',
  arguments: [
    {
      name: 'LAB',
      summary: 'lab name, lab file, running node or recording to show; you can omit it if only one lab is up',
      names: 'labs',
      orFile: true,
      related: async ({ env }) => (await import('../names.ts')).runningNames('nodes', env),
      optional: true,
    },
  ],
  options: {
    ...RUN_OPTIONS,
    pace: {
      type: 'number',
      value: 'N',
      min: 0,
      max: 1_000,
      summary:
        'in sim mode: virtual seconds per real second, or 0 to pause; you can change the pace in the web UI',
      fallback: '1',
    },
    ...PAGE_OPTIONS,
  },
  examples: [
    { command: 'view docs/examples/labs/dying-leader.yaml', text: 'Watch three nodes elect a leader' },
    { command: 'view pair', text: 'Show the running lab named pair' },
    { command: 'view storm.jsonl.gz', text: 'Play back a recording' },
  ],
  streams: true,
  runsUntilStopped: true,
  load: async () => (await import('./view.ts')).view,
}

export const LAB_RECORD: CommandSpec = {
  name: 'lab record',
  summary: 'record a lab\'s activity to a file for "putnext view"',
  description:
    'Records a running lab until you press Ctrl-C or the lab stops. If you give a lab file whose lab ' +
    "is not running, the lab runs inside this command's process. A lab in sim mode then runs as fast " +
    'as possible.\n\n' +
    'A recording contains the first bytes of packets, so it can reveal data that programs sent.\n\n' +
    'If the name of the output file ends in .csv, the file contains only time series of TCP ' +
    'connections and queues. See docs/reference/formats.md.',
  arguments: [
    {
      name: 'LAB',
      summary: 'lab name, lab file or running node to record; you can omit it if only one lab is up',
      names: 'labs',
      orFile: true,
      related: async ({ env }) => (await import('../names.ts')).runningNames('nodes', env),
      optional: true,
    },
  ],
  options: {
    output: {
      type: 'string',
      short: 'o',
      value: 'FILE',
      summary:
        'file to write. If the name ends in .csv, only time series are written. If it ends in .gz, the ' +
        'file is compressed with gzip',
    },
    seconds: {
      type: 'number',
      value: 'N',
      min: 0.001,
      max: 604_800,
      summary: 'number of seconds to record. If this command runs a simulation, these are virtual seconds',
      fallback: 'until you press Ctrl-C. A simulation stops 5 seconds after its last event',
    },
    ...RUN_OPTIONS,
  },
  examples: [
    {
      command: 'lab record docs/examples/labs/storm.yaml -o storm.jsonl.gz',
      text: 'Record a whole simulation',
    },
    {
      command: 'lab record docs/examples/labs/slow.yaml -o series.csv',
      text: 'Save rates, TCP windows and queue lengths as CSV',
    },
    { command: 'lab record pair -o pair.jsonl --seconds 60', text: 'Record a running lab for one minute' },
  ],
  runsUntilStopped: args => args.number('seconds') === undefined,
  load: async () => (await import('./lab-record.ts')).labRecord,
}

const connections: CommandSpec = {
  name: 'connections',
  knownAs: 'netstat ss',
  summary: "list a node's TCP connections and what limits their throughput",
  description:
    'Shows details of each TCP connection, as "ss -ti" does. The command can list the connections ' +
    'of:\n\n' +
    "- a node's Putnext stack\n" +
    "- the Linux programs of a lab node, which use the kernel's TCP\n" +
    "- a kernel host, which is a lab machine that uses only the Linux kernel's stack\n\n" +
    "To find out what limits a connection's throughput, the command needs to see both ends of the " +
    'connection and the queues between them. It therefore observes the whole lab for a short time ' +
    '(see --seconds). Listening sockets and connections in TIME-WAIT are not listed. See ' +
    'docs/guides/view.md.',
  arguments: [{ name: 'NODE', summary: 'name of a node or a kernel host', names: 'nodes' }],
  options: {
    seconds: {
      type: 'number',
      value: 'N',
      min: 0.2,
      max: 60,
      summary: 'number of seconds to observe the connections',
      fallback: '2',
    },
    strict: STRICT_OPTION,
  },
  examples: [{ command: 'connections pair/n1', text: 'List the connections of n1, fastest first' }],
  load: async () => (await import('./connections.ts')).connections,
}

/** The three commands above run it on each machine of a lab that was started with `--on`. */
const labWatch: CommandSpec = {
  name: 'lab-watch',
  isInternal: true,
  summary: "report the activity of this machine's nodes, for requests on stdin",
  arguments: [{ name: 'LAB', summary: 'name of a lab on several machines' }],
  examples: [{ command: 'lab-watch big', text: 'Answer each line of JSON with a line of JSON' }],
  streams: true,
  runsUntilStopped: true,
  load: async () => (await import('./lab-watch.ts')).labWatch,
}

const labRun: CommandSpec = {
  name: 'lab-run',
  isInternal: true,
  summary: 'run a lab for "putnext view", which restarts it after each save',
  examples: [{ command: 'lab-run', text: 'Run the lab that the first line of stdin describes' }],
  streams: true,
  runsUntilStopped: true,
  load: async () => (await import('./lab-run.ts')).labRun,
}

export const VIEW_COMMANDS: readonly CommandSpec[] = [view, connections, labWatch, labRun]
