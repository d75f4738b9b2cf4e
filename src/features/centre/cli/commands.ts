/** The commands of this feature. Data only: it imports no command's code. */

import { CHECK, ROUNDS } from '../../../tools/cli/bench/bench-options.ts'
import type { CommandSpec } from '../../../tools/cli/command.ts'
import { CENTRE_COMMANDS } from './centre-commands.ts'
import { CONFIG_COMMANDS } from './config/config-commands.ts'
import { UPGRADE_PACK } from './upgrade/pack-command.ts'
import { ROLLOUT_COMMANDS } from './upgrade/rollout-commands.ts'

const benchCentre: CommandSpec = {
  name: 'bench centre',
  before: 'bench modules',
  summary: 'measure how fast a configuration change reaches thousands of nodes',
  description:
    'Simulates a centre (the controller of a fleet) and its nodes in virtual time. Each node has a ' +
    '100 Mbit/s link with a delay of 5 ms in each direction. The simulation includes the real CPU ' +
    'time that the centre uses on this machine, so results vary slightly between runs.\n\n' +
    'For the method, see docs/benchmarks.md.',
  options: {
    nodes: {
      type: 'integer',
      value: 'N',
      min: 2,
      max: 20_000,
      summary: 'number of nodes to simulate',
      fallback: '1000',
    },
    rounds: { ...ROUNDS, max: 100, summary: 'number of configuration changes to measure', fallback: '3' },
    check: CHECK,
  },
  examples: [
    { command: 'bench centre', text: 'Run the benchmark with 1,000 nodes (needs no root)' },
    {
      command: 'bench centre --nodes 10000 --check',
      text: 'Check that a change reaches 10,000 nodes within the time limit (takes several minutes)',
    },
  ],
  load: async () => (await import('./bench-centre.ts')).benchCentre,
}

export const COMMANDS: readonly CommandSpec[] = [
  ...CENTRE_COMMANDS,
  ...CONFIG_COMMANDS,
  UPGRADE_PACK,
  ...ROLLOUT_COMMANDS,
  benchCentre,
]
