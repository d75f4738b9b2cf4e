/** Declarations of the commands for leases in a node's store; see {@link CommandSpec}. */

import type { CommandSpec } from '../../../../tools/cli/command.ts'
import { STORE, STORE_OPTIONS } from '../../../shared/cli/remote/store-arguments.ts'

const options = STORE_OPTIONS

const list: CommandSpec = {
  name: 'lease list',
  groupSummary: 'Use leases, which are distributed locks that expire.',
  summary: "list a store's leases, with their holders and waiters",
  description:
    'The output gives the number of leases that have no keys attached, but does not list them. Clients use such leases internally to retry ' +
    'changes safely.',
  arguments: [STORE],
  options,
  examples: [{ command: 'lease list n1', text: 'Show the name, ID and remaining time of each lease' }],
  load: async () => (await import('./lease.ts')).leaseList,
}

const revoke: CommandSpec = {
  name: 'lease revoke',
  summary: 'revoke a lease, removing its keys and releasing its locks',
  description:
    "Clients that are waiting for the lease's locks get them immediately, but the former holder notices only when " +
    'it next renews the lease. Until then, the former holder may keep working. A server can reject ' +
    'that work only if it checks fencing tokens (numbers that grow with each new holder).\n\n' +
    'Programs started with "lease run" are an exception: the next program starts only after the ' +
    "former holder's program has exited.",
  arguments: [
    STORE,
    { name: 'ID', summary: 'ID of the lease, as shown by "lease list"; a prefix is enough' },
  ],
  options,
  examples: [{ command: 'lease revoke n1 4be2', text: 'Revoke the lease of a program that hangs' }],
  load: async () => (await import('./lease.ts')).leaseRevoke,
}

export const LEASE_RUN: CommandSpec = {
  name: 'lease run',
  knownAs: 'lock flock',
  summary: 'run a program while holding a lease (a distributed lock)',
  description:
    'Waits for the lease, runs the program, and then releases the lease. The command exits with the ' +
    "program's exit code.\n\n" +
    'The program and all its child processes are stopped before the lease expires, even if this ' +
    'command is killed or suspended. If the lease is revoked or cannot be renewed, these processes ' +
    'get SIGTERM, followed by SIGKILL within one second. The exit code is then 1.\n\n' +
    'A watchdog process, the guard, sends these signals. It cannot stop processes of another user, such ' +
    'as those of sudo, or processes that a separate service starts. If the guard itself is killed, the ' +
    "program's daemons may survive. Without the native addon, it stops only the program's process " +
    'group, and the program cannot open /dev/tty.\n\n' +
    'The program receives a fencing token in the environment variable PUTNEXT_LEASE. The token is a ' +
    'number that grows with each new holder of the lease. A server that checks the token can ' +
    'therefore reject requests from a former holder.',
  arguments: [STORE, { name: 'NAME', summary: 'name of the lease, which can be any text' }],
  options: {
    ...options,
    ttl: {
      type: 'duration',
      value: 'TIME',
      min: 1_000,
      summary:
        'lifetime of the lease. If this machine fails and stops renewing the lease, the lease expires ' +
        'after this time',
      fallback: '10s',
    },
    wait: {
      type: 'duration',
      value: 'TIME',
      min: 0,
      summary: 'maximum time to wait for the lease',
      fallback: 'no limit',
    },
  },
  passThrough: 'COMMAND...',
  examples: [
    {
      command: 'lease run n1 backup -- ./backup.sh',
      text: 'Run a backup script on only one machine at a time',
    },
    {
      command: 'lease run 10.77.1.2,10.77.1.3 backup -- ./backup.sh',
      text: 'Use a remote store from a machine that runs no node',
    },
    {
      command: 'lease run n1 backup --wait 0s -- ./backup.sh',
      text: 'Fail immediately if another program holds the lease',
    },
  ],
  runsProgram: true,
  load: async () => (await import('./lease-run.ts')).leaseRun,
}

export const LEASE_COMMANDS: readonly CommandSpec[] = [list, revoke, LEASE_RUN]
