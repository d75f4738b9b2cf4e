/** Declarations of the commands for transactions across stores; see {@link CommandSpec}. */

import type { CommandSpec } from '../../../../tools/cli/command.ts'
import { STORE, STORE_OPTIONS } from '../../../shared/cli/remote/store-arguments.ts'

const options = STORE_OPTIONS

const list: CommandSpec = {
  name: 'txn list',
  groupSummary: 'Inspect and resolve transactions that span several stores.',
  summary: "list a store's unfinished distributed transactions",
  description:
    'For each transaction, the command shows its age, its coordinator, the keys that it locks in this ' +
    "store, and the coordinator's most recent answer.\n\n" +
    'A transaction is in doubt if this store has voted to commit but has not yet learned the outcome. ' +
    'The store asks the coordinator every second, so the transaction finishes without your help if the coordinator comes back.',
  arguments: [STORE],
  options: {
    ...options,
    'in-doubt': { type: 'flag', summary: 'list only transactions whose outcome this store does not know' },
  },
  examples: [
    {
      command: 'txn list n2 --in-doubt',
      text: 'List the transactions for which n2 is waiting on another store',
    },
  ],
  load: async () => (await import('./txn.ts')).txnList,
}

const resolve: CommandSpec = {
  name: 'txn resolve',
  summary: 'commit or abort an in-doubt transaction whose coordinator is gone',
  description:
    'Before you run this command, find out whether the other stores committed or aborted the ' +
    'transaction, and choose the same outcome. Putnext cannot check this for you.\n\n' +
    "The store's log records that the decision was made manually. If the coordinator comes back with " +
    'a different decision, "txn list" reports the conflict.',
  arguments: [
    STORE,
    { name: 'ID', summary: 'ID of the transaction, as shown by "txn list"; a prefix is enough' },
    {
      name: 'DECISION',
      summary: 'outcome of the transaction: commit or abort',
      values: async () => (await import('./txn.ts')).DECISIONS,
    },
  ],
  options,
  examples: [
    { command: 'txn resolve n2 9f31 abort', text: 'Abort a transaction, which unlocks its keys immediately' },
  ],
  load: async () => (await import('./txn.ts')).txnResolve,
}

const locate: CommandSpec = {
  name: 'txn locate',
  summary: 'give a store the new address of another store in its transactions',
  description:
    'You need this command only if the other store no longer has a member at any of its known ' +
    'addresses. NODE verifies that the new address belongs to the missing store, and then finishes the waiting transactions.',
  arguments: [
    STORE,
    { name: 'ADDRESS', summary: 'IP address of any member of the other store, or ADDRESS:PORT' },
  ],
  options,
  examples: [
    { command: 'txn locate n2 10.77.5.2', text: 'Tell n2 that the coordinator has moved to 10.77.5.2' },
  ],
  load: async () => (await import('./txn.ts')).txnLocate,
}

export const TXN_COMMANDS: readonly CommandSpec[] = [list, locate, resolve]
