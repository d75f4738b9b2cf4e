/** The commands of this feature. Data only: it imports no command's code. */

import {
  benchLoader,
  CHECK,
  DECIDE,
  ROUNDS,
  scenarios,
  seconds,
} from '../../../tools/cli/bench/bench-options.ts'
import type { CommandSpec } from '../../../tools/cli/command.ts'
import { RPC_COMMANDS } from './rpc-commands.ts'
import { RPCGEN_COMMANDS } from './rpcgen-commands.ts'

const benchRpc: CommandSpec = {
  name: 'bench rpc',
  before: 'bench http',
  summary: "compare the speed of Putnext's RPC with libtirpc and gRPC",
  description:
    "Measures remote procedure calls over TCP between two network namespaces. Putnext's RPC runs " +
    "both on a node's stack and on kernel sockets. It is compared with a local function call, with " +
    'the C library libtirpc, and with @grpc/grpc-js if that package is installed. The benchmark ' +
    'needs root. It has three scenarios:\n\n' +
    '- turns: calls without arguments or results, made one at a time\n' +
    '- flight: calls without arguments or results, with 32 calls in progress at once\n' +
    '- blobs: calls that return 1 MiB\n\n' +
    'For the method, see docs/benchmarks.md.',
  arguments: [scenarios(() => import('../bench/rpc.ts'))],
  options: {
    rounds: ROUNDS,
    seconds: seconds('1.5'),
    quick: {
      type: 'flag',
      summary:
        'run only two short rounds, which take at most two minutes. Two rounds are too few for --check',
    },
    decide: DECIDE,
    check: CHECK,
  },
  examples: [
    { command: 'bench rpc', text: 'Run all scenarios (needs root, takes about four minutes)' },
    { command: 'bench rpc flight --rounds 7', text: 'Run only the scenario "flight", for seven rounds' },
  ],
  load: benchLoader(() => import('../bench/rpc.ts')),
}

export const COMMANDS: readonly CommandSpec[] = [...RPC_COMMANDS, ...RPCGEN_COMMANDS, benchRpc]
