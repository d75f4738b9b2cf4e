/** Declarations of `view`, `connections` and `lab record`; see {@link CommandSpec}. */
import type { CommandSpec, OptionSpec } from '../command.ts'
import { SET_OPTION } from '../lab/set-option.ts'
import { PAGE_OPTIONS } from './page-options.ts'

const RUN_OPTIONS: Readonly<Record<string, OptionSpec>> = {
  mode: {
    type: 'string',
    value: 'MODE',
    choices: ['inproc', 'sim'],
    summary: 'how a lab file runs',
    fallback: 'the file; inproc in place of netns',
  },
  seed: {
    type: 'integer',
    value: 'N',
    min: 0,
    summary: 'seed with which a lab file runs',
    fallback: 'the file',
  },
  set: SET_OPTION,
}

const view: CommandSpec = {
  name: 'view',
  summary: 'show a lab in the browser: its map, its plumbing and one timeline',
  description:
    'Prints the link to the page, and opens it if you sit at a desktop. The page stays until Ctrl-C, also after its lab has gone down.\n\n' +
    "A lab file whose lab is not up runs in this command's process, where other commands reach it. That needs no root. --verbose shows its events.",
  arguments: [
    {
      name: 'LAB',
      summary:
        'a lab by its name or its file, a running node, or a recording; by default the only lab that is up',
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
      summary: 'mode sim: virtual seconds in each real one; the page can change it, and 0 stops the time',
      fallback: '1',
    },
    ...PAGE_OPTIONS,
  },
  examples: [
    { command: 'view docs/examples/labs/dying-leader.yaml', text: 'three nodes elect their leader' },
    { command: 'view pair', text: 'a lab that is up' },
    { command: 'view storm.jsonl.gz', text: 'a recording' },
  ],
  streams: true,
  load: async () => (await import('./view.ts')).view,
}

export const LAB_RECORD: CommandSpec = {
  name: 'lab record',
  summary: 'write all that happens in a lab to a file, for "putnext view"',
  description:
    "A lab that is up is recorded until Ctrl-C, or until it goes down. A lab file whose lab is not up runs in this command's process; in mode sim as fast as possible. " +
    'A recording has the first bytes of packets, so it may show what programs sent. ' +
    'A file that ends with .csv gets only the time series of TCP connections and queues; see docs/reference/recordings.md.',
  arguments: [
    {
      name: 'LAB',
      summary: 'a lab by its name or its file, or a running node; by default the only lab that is up',
      optional: true,
    },
  ],
  options: {
    output: {
      type: 'string',
      short: 'o',
      value: 'FILE',
      summary: 'write to FILE; time series if it ends with .csv, gzipped if with .gz',
    },
    seconds: {
      type: 'number',
      value: 'N',
      min: 0.001,
      max: 604_800,
      summary: 'how long; in virtual time for a simulation that this command runs',
      fallback: 'until Ctrl-C; a simulation five more than its last event',
    },
    ...RUN_OPTIONS,
  },
  examples: [
    { command: 'lab record docs/examples/labs/storm.yaml -o storm.jsonl.gz', text: 'a whole simulation' },
    { command: 'lab record docs/examples/labs/slow.yaml -o series.csv', text: 'rates, windows and queues' },
    { command: 'lab record pair -o pair.jsonl --seconds 60', text: 'a minute of a lab that is up' },
  ],
  load: async () => (await import('./lab-record.ts')).labRecord,
}

const connections: CommandSpec = {
  name: 'connections',
  summary: "list a node's TCP connections, and say what limits each",
  description:
    'Like "ss -ti", for a stack, the kernel beside it in a lab, or a kernel host. It watches the whole lab for a moment, so it sees both ends and the queues between them. ' +
    'Listeners and TIME-WAIT are left out. See docs/reference/connections.md.',
  arguments: [{ name: 'NODE', summary: 'a node, or a kernel host of a lab', names: 'nodes' }],
  options: {
    seconds: { type: 'number', value: 'N', min: 0.2, max: 60, summary: 'how long to watch', fallback: '2' },
  },
  examples: [{ command: 'connections pair/n1', text: 'the fastest first' }],
  load: async () => (await import('./connections.ts')).connections,
}

export const VIEW_COMMANDS: readonly CommandSpec[] = [view, connections]
