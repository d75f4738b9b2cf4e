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
import { AUTHORITY_COMMANDS } from './ca/authority-commands.ts'
import { CA_COMMANDS } from './ca/ca-commands.ts'
import { SIGNING_COMMANDS } from './module/signing-commands.ts'
import { TLS_COMMANDS } from './tls/tls-commands.ts'
import { USER_COMMANDS } from './users/user-commands.ts'

const benchTls: CommandSpec = {
  name: 'bench tls',
  before: 'bench http',
  summary: "measure the speed of Putnext's TLS, and how much it slows RPC down",
  description:
    "Measures mutual TLS between two network namespaces. The benchmark compares Putnext's tls " +
    'module with node:tls on kernel sockets. It needs root, and has four scenarios:\n\n' +
    '- bulk: throughput\n' +
    '- handshakes: new TLS connections\n' +
    '- turns: RPC calls without arguments or results, made one at a time\n' +
    '- flight: RPC calls without arguments or results, with 32 calls in progress at once\n\n' +
    'For the method, see docs/benchmarks.md.',
  arguments: [scenarios(() => import('../bench/tls.ts'))],
  options: { rounds: ROUNDS, seconds: seconds('1.5'), decide: DECIDE, check: CHECK },
  examples: [
    { command: 'bench tls', text: 'Run all scenarios (needs root, takes about three minutes)' },
    { command: 'bench tls bulk --rounds 7', text: 'Run only the scenario "bulk", for seven rounds' },
  ],
  load: benchLoader(() => import('../bench/tls.ts')),
}

export const COMMANDS: readonly CommandSpec[] = [
  ...SIGNING_COMMANDS,
  ...USER_COMMANDS,
  ...CA_COMMANDS,
  ...AUTHORITY_COMMANDS,
  ...TLS_COMMANDS,
  benchTls,
]
