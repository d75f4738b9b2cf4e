/** Declarations of the commands that run TCP in virtual time; see {@link CommandSpec}. */
import type { CommandSpec } from '../command.ts'
import { PRESET_VALUES } from '../lab/impair-values.ts'

const tcpScript: CommandSpec = {
  name: 'tcp script',
  groupSummary: 'Test TCP with scripts.',
  knownAs: 'packetdrill',
  summary: "control Putnext's TCP from a script, in virtual time",
  description:
    'Reads one JSON command per line from stdin, and answers each command with one line of JSON on ' +
    'stdout. Commands make socket calls, inject packets, expect packets and advance the clock. Time ' +
    'passes only when a command advances it, so the same script always gets the same answers.\n\n' +
    'An invalid line is answered with an error, and the script continues. The command needs no device ' +
    'and no privileges. See docs/guides/scripting-tcp.md.',
  options: {
    load: {
      type: 'string',
      value: 'FILE',
      repeat: true,
      summary: 'load congestion control algorithms from this file',
    },
  },
  examples: [
    {
      command: 'tcp script < docs/examples/scripts/handshake.jsonl',
      text: 'Run a script that performs a TCP handshake',
    },
    {
      command: 'tcp script <<< \'{"cmd":"config"}\'',
      text: "Print the stack's initial configuration",
    },
  ],
  streams: true,
  load: async () => (await import('./tcp-script.ts')).tcpScript,
}

const simCongestion: CommandSpec = {
  name: 'sim congestion',
  groupSummary: 'Run deterministic simulations with fault injection.',
  summary: 'compare congestion control algorithms on simulated links',
  description:
    'Simulates CUBIC and each algorithm that you name over several test links, one link at a time. Each algorithm is tested as a ' +
    'single flow, as three competing flows, and in competition with one CUBIC flow.\n\n' +
    'The exit code is 3 if an algorithm lost a connection, or failed so that TCP had to switch to ' +
    'CUBIC. See docs/reference/congestion.md.',
  arguments: [
    {
      name: 'CONTROL',
      summary:
        'name of a built-in algorithm, or a file that exports algorithms. Options follow it, as in cubic:beta=0.8',
      repeat: true,
      values: async () => (await import('../../../stack/transport/congestion/controls.ts')).CONGESTION_NAMES,
      orFile: true,
    },
  ],
  options: {
    link: {
      type: 'string',
      value: 'WORDS',
      repeat: true,
      summary: "link to simulate, written as settings of the impair module, such as 'rate=50mbit delay=10ms'",
      fallback: 'five built-in links',
      ...PRESET_VALUES,
    },
    seconds: {
      type: 'number',
      value: 'N',
      min: 1,
      max: 600,
      summary: 'duration of each run, in virtual seconds',
      fallback: '20',
    },
    seed: { type: 'integer', value: 'N', min: 0, max: 1e9, summary: 'random seed', fallback: '1' },
    picture: { type: 'string', value: 'FILE', summary: 'plot the results to this SVG file' },
  },
  examples: [
    {
      command: 'sim congestion bbr ./mine.ts --picture mine.svg',
      text: 'Compare your own algorithm with CUBIC and BBR, and plot the results',
    },
    {
      command: "sim congestion bbr --link 'rate=50mbit delay=10ms loss=2%'",
      text: 'Compare BBR with CUBIC on one lossy link',
    },
  ],
  load: async () => (await import('./sim-congestion.ts')).simCongestion,
}

export const TCP_COMMANDS: readonly CommandSpec[] = [tcpScript, simCongestion]
