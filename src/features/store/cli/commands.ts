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
import { JOURNAL_COMMANDS } from './journal/journal-commands.ts'
import { KV_COMMANDS } from './kv/kv-commands.ts'
import { LEASE_COMMANDS } from './lease/lease-commands.ts'
import { SIM_COMMANDS } from './sim/sim-commands.ts'
import { TXN_COMMANDS } from './txn/txn-commands.ts'

const benchStore: CommandSpec = {
  name: 'bench store',
  before: 'bench modules',
  summary: "compare the speed of Putnext's key-value store with SQLite and etcd",
  description:
    'Measures durable transactions, lease renewals and two-phase commit. The baselines include ' +
    'SQLite (if its headers are installed) and etcd (if it is installed). The benchmark needs ' +
    'root, and TMPDIR must be on a disk.\n\n' +
    'Four scenarios run by default:\n\n' +
    '- commits: durable writes to a store in the same process\n' +
    '- renewals: renewals of a lease that is stored on another node\n' +
    '- together: two-phase commits across two nodes\n' +
    '- size: opening and using a store that has 1,000,000 keys\n\n' +
    'Seven more scenarios run only if you name them:\n\n' +
    '- members: writes to a store that is replicated on three nodes\n' +
    '- machine: the same writes to a replicated state machine, compared with the store\n' +
    '- lan: writes from 256 clients to a replicated store over Ethernet\n' +
    '- failover: how long a client waits after the leader is killed\n' +
    '- keys: the restart time and memory use of a store that has 1,000,000 keys\n' +
    '- return: how a replica catches up from a 1 GB snapshot while clients use the store\n' +
    '- hold: renewal and expiry of 1,000,000 leases, which takes three minutes per round\n\n' +
    'For the method, see docs/benchmarks.md.',
  arguments: [scenarios(() => import('../bench/store.ts'))],
  options: {
    rounds: ROUNDS,
    seconds: seconds('2'),
    decide: DECIDE,
    check: CHECK,
  },
  examples: [
    { command: 'bench store', text: 'Run the four default scenarios (needs root)' },
    { command: 'bench store commits --rounds 7', text: 'Run only the scenario "commits", for seven rounds' },
  ],
  load: benchLoader(() => import('../bench/store.ts')),
}

export const COMMANDS: readonly CommandSpec[] = [
  ...SIM_COMMANDS,
  ...KV_COMMANDS,
  ...LEASE_COMMANDS,
  ...TXN_COMMANDS,
  ...JOURNAL_COMMANDS,
  benchStore,
]
