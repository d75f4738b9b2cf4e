/** Declarations of the simulation commands; see {@link CommandSpec}. */
import type { ArgumentSpec, CommandSpec, OptionSpec } from '../../../../tools/cli/command.ts'
import { SET_OPTION } from '../../../../tools/cli/lab/set-option.ts'
import { PAGE_OPTIONS } from '../../../../tools/cli/view/page-options.ts'

const SECONDS: OptionSpec = {
  type: 'number',
  value: 'N',
  min: 0.1,
  max: 86_400,
  summary: 'duration of the fault injection phase, in virtual seconds',
  fallback: '10',
}
const LAB: ArgumentSpec = { name: 'LAB', summary: 'path of the lab file' }
const SEED: ArgumentSpec = { name: 'SEED', summary: 'random seed of the run, as shown by "sim run"' }
const FORMAT = 'For the format, see docs/reference/formats.md'

const simRun: CommandSpec = {
  name: 'sim run',
  knownAs: 'simulate simulation jepsen',
  summary: 'run simulations with random faults, one for each seed',
  description:
    'Runs SCENARIO once for each seed. The same seed always produces the same run. The exit code is ' +
    '3 if any run fails.\n\n' +
    "If SCENARIO is a lab file, simulated clients read and write the lab's key-value stores while " +
    'the simulation injects these faults at random:\n\n' +
    '- Links lose, delay or duplicate packets, or are cut in one or both directions.\n' +
    '- Nodes are killed, lose power or are paused.\n' +
    '- Clocks and disks misbehave.\n\n' +
    'Some faults may last: other delays, a lost link between two members, or wrong wall clocks. In ' +
    'that settled state, the same clients, their watches and leases, and all members must work ' +
    'again within 120 s, or within 40 times electionMs if that is longer. The replies that the ' +
    'clients received must also show that:\n\n' +
    '- operations on keys are linearizable\n' +
    '- transactions over one or two stores are serializable\n' +
    '- each change is applied only once\n' +
    '- each lease has only one holder at a time\n\n' +
    'The scenario tcp connects two stacks over a link that loses, delays, duplicates, reorders and ' +
    'corrupts packets. Programs on both stacks send data and sometimes pause. A run fails if data is ' +
    'corrupted, the transfer stalls, a connection does not close, or memory leaks.\n\n' +
    'The scenario bad-upgrade rolls out a broken service while it injects the link, node, clock and ' +
    'disk faults listed above. A run passes only if the upgrade is rolled back in its first stage ' +
    'and all nodes end up on the old version.\n\n' +
    "The scenario good-upgrade rolls out a working service while the centres (the fleet's " +
    'controllers) crash. A run passes only if the upgrade reaches all nodes.\n\n' +
    'Add --verbose to see each event.',
  arguments: [
    {
      name: 'SCENARIO',
      summary: 'path of a lab file, or one of the built-in scenarios tcp, bad-upgrade and good-upgrade',
      values: async () => (await import('./sim-run.ts')).SCENARIOS,
      orFile: true,
    },
  ],
  options: {
    seeds: {
      type: 'string',
      value: 'N[-M],...',
      summary:
        'seeds to run, such as 7 or 1-100. This overrides the environment variable PUTNEXT_SEED. To ' +
        'split the seeds among machines, set PUTNEXT_SHARD: the value 2/8 runs every eighth seed, ' +
        'starting with the second',
      fallback: '1-20',
    },
    seconds: {
      ...SECONDS,
      summary: 'with a lab file: duration of the fault injection phase, in virtual seconds',
    },
    set: SET_OPTION,
    history: {
      type: 'string',
      value: 'FILE',
      summary:
        "with a lab file: save the clients' operations from the first failed run to this file. If all runs " +
        `pass, the last run is saved. ${FORMAT}`,
    },
    nodes: {
      type: 'integer',
      value: 'N',
      min: 7,
      max: 250,
      summary: 'with an upgrade scenario: number of nodes to simulate',
      fallback: '100',
    },
    packets: {
      type: 'flag',
      summary: "with the tcp scenario: show every packet at the client's end of the link",
    },
  },
  examples: [
    {
      command: 'sim run docs/examples/labs/stores.yaml --seeds 1-100',
      text: 'Test the stores of a lab with 100 different seeds',
    },
    {
      command: 'sim run bad-upgrade --seeds 1-100',
      text: 'Simulate 100 rollouts of a broken service to 100 nodes',
    },
    { command: 'sim run tcp --seeds 1-1000', text: 'Test TCP with 1,000 different seeds' },
    { command: 'sim run tcp --seeds 89 --packets', text: 'Show every packet of the TCP run with seed 89' },
  ],
  streams: true,
  load: async () => (await import('./sim-run.ts')).simRun,
}

const simReplay: CommandSpec = {
  name: 'sim replay',
  summary: 'replay one seed of a lab simulation, and show what happens',
  description: 'The exit code is 3 if the run fails.',
  arguments: [
    {
      ...LAB,
      summary: `${LAB.summary} (default: the lab file of the last failed "sim run")`,
      optional: true,
    },
    SEED,
  ],
  options: {
    seconds: SECONDS,
    set: SET_OPTION,
    faults: {
      type: 'string',
      value: 'N,M',
      summary: 'inject only the faults with these numbers; faults are numbered in chronological order',
      fallback: 'all faults',
    },
    history: { type: 'string', value: 'FILE', summary: `save the client operations to this file. ${FORMAT}` },
    view: {
      type: 'flag',
      summary: 'show the run in the web UI, starting at the first problem, until you press Ctrl-C',
    },
    ...PAGE_OPTIONS,
  },
  examples: [
    { command: 'sim replay docs/examples/labs/stores.yaml 12', text: 'Replay seed 12' },
    {
      command: 'sim replay 12 --view',
      text: 'See in the web UI why seed 12 failed in the last "sim run"',
    },
    {
      command: 'sim replay docs/examples/labs/stores.yaml 12 --faults 2,3 --history h.jsonl',
      text: 'Replay only two faults of seed 12, and save the client operations',
    },
  ],
  streams: true,
  runsUntilStopped: args => args.flag('view'),
  load: async () => (await import('./sim-lab.ts')).simReplay,
}

const simShrink: CommandSpec = {
  name: 'sim shrink',
  summary: 'reduce a failing seed to the fewest faults that still make it fail',
  description:
    'Runs the seed repeatedly, leaving out some of its faults each time. The command prints the ' +
    'remaining faults as events that you can paste into a lab file. The exit code is 3 if the seed ' +
    'fails.',
  arguments: [LAB, SEED],
  options: { seconds: SECONDS, set: SET_OPTION },
  examples: [
    {
      command: 'sim shrink docs/examples/labs/stores.yaml 12',
      text: 'Find out which faults make seed 12 fail',
    },
  ],
  load: async () => (await import('./sim-lab.ts')).simShrink,
}

export const SIM_COMMANDS: readonly CommandSpec[] = [simRun, simReplay, simShrink]
