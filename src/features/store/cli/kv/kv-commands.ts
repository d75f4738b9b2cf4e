/** Declarations of the commands for a node's store; see {@link CommandSpec}. */

import { type ArgumentSpec, type CommandSpec, portOption } from '../../../../tools/cli/command.ts'
import { STORE, STORE_OPTIONS } from '../../../shared/cli/remote/store-arguments.ts'
import { LEASE_RUN } from '../lease/lease-commands.ts'

const KEY: ArgumentSpec = { name: 'KEY', summary: 'the key, which can be any text' }
const PREFIX: ArgumentSpec = {
  name: 'PREFIX',
  summary: 'include only keys that start with this prefix (default: all keys)',
  optional: true,
}
const options = STORE_OPTIONS
const keyOptions: CommandSpec['options'] = {
  ...options,
  base64: {
    type: 'flag',
    summary: 'decode KEY from the form "base64:...", which "kv list" uses for binary keys',
  },
}

const get: CommandSpec = {
  name: 'kv get',
  groupSummary: 'Read, change and back up a key-value store.',
  groupKnownAs: 'etcd etcdctl store',
  guide: 'docs/distributed/leases.md',
  summary: 'print the value of a key',
  description:
    'The exit code is 1 if the key does not exist. In JSON output and in lists, a binary value is ' +
    'shown as "base64:...".',
  arguments: [STORE, KEY],
  options: keyOptions,
  examples: [
    { command: 'kv get n1 color', text: 'Print the raw value of the key "color", followed by a newline' },
  ],
  load: async () => (await import('./kv.ts')).kvGet,
}

const put: CommandSpec = {
  name: 'kv put',
  summary: 'set the value of a key',
  arguments: [STORE, KEY, { name: 'VALUE', summary: 'the value, which can be any text', optional: true }],
  options: {
    ...keyOptions,
    stdin: { type: 'flag', summary: 'read the value from stdin, byte for byte, instead of from VALUE' },
  },
  examples: [
    {
      command: 'kv put n1 color green',
      text: 'Set a key (the value is durable once the command has exited)',
    },
    {
      command: 'kv put n1 logo --stdin <logo.png',
      text: 'Store the contents of a file, which can be up to 1.5 MiB',
    },
  ],
  load: async () => (await import('./kv.ts')).kvPut,
}

const remove: CommandSpec = {
  name: 'kv remove',
  summary: 'remove a key',
  description: 'The exit code is 1 if the key does not exist.',
  arguments: [STORE, KEY],
  options: keyOptions,
  examples: [{ command: 'kv remove n1 color', text: 'Remove the key "color"' }],
  load: async () => (await import('./kv.ts')).kvRemove,
}

const list: CommandSpec = {
  name: 'kv list',
  summary: 'list keys and their values',
  description:
    'Prints one line per key. A key or value is printed as a JSON string if it contains line breaks ' +
    'or control characters, or would otherwise be ambiguous.',
  arguments: [STORE, PREFIX],
  options,
  examples: [
    { command: 'kv list n1 lease/', text: 'List the keys that record who holds or waits for each lease' },
  ],
  load: async () => (await import('./kv.ts')).kvList,
}

const watch: CommandSpec = {
  name: 'kv watch',
  summary: 'print changes to keys as they happen',
  description:
    'While the store has no leader or does not answer, the command warns and waits, and then prints the ' +
    'changes that it has missed. After 60 seconds of waiting it exits with 1.',
  arguments: [STORE, PREFIX],
  options: {
    ...options,
    since: {
      type: 'integer',
      value: 'N',
      min: 1,
      summary: 'revision from which to start showing changes',
      fallback: 'the next revision',
    },
  },
  examples: [
    { command: 'kv watch n1 stock/', text: 'Watch the keys that start with stock/ until you press Ctrl-C' },
  ],
  streams: true,
  runsUntilStopped: true,
  load: async () => (await import('./kv.ts')).kvWatch,
}

const txn: CommandSpec = {
  name: 'kv txn',
  summary: 'compare and change keys in one atomic transaction',
  description:
    'If all --if conditions are true, the --do steps run. Otherwise the --else steps run, and the ' +
    'exit code is 3. The whole transaction is atomic.\n\n' +
    'A condition uses one of the operators =, !=, > and <, and has one of these forms:\n\n' +
    '- "KEY = VALUE" compares the key\'s value.\n' +
    '- "create(KEY) = N" compares the revision at which the key was created. That revision is 0 if ' +
    'the key does not exist.\n' +
    '- "mod(KEY) = N" compares the revision at which the key was last changed.\n' +
    '- "changes(KEY) = N" compares the number of times that the key has been written.\n\n' +
    'A step is "put KEY VALUE", "get KEY" or "remove KEY". If a key contains spaces, write it as a ' +
    'JSON string.',
  arguments: [STORE],
  options: {
    ...options,
    if: { type: 'string', value: 'CONDITION', repeat: true, summary: 'condition to test' },
    do: { type: 'string', value: 'STEP', repeat: true, summary: 'step to run if all conditions are true' },
    else: { type: 'string', value: 'STEP', repeat: true, summary: 'step to run if any condition is false' },
  },
  examples: [
    {
      command: "kv txn n1 --if 'create(owner) = 0' --do 'put owner me' --else 'get owner'",
      text: 'Set the key "owner" if it does not exist, and otherwise print its value',
    },
  ],
  load: async () => (await import('./kv-txn.ts')).kvTxn,
}

const del: CommandSpec = {
  ...remove,
  name: 'kv del',
  summary: 'remove a key (alias of "kv remove")',
  examples: [{ command: 'kv del n1 color', text: 'Remove the key "color"' }],
}

const lock: CommandSpec = {
  ...LEASE_RUN,
  name: 'kv lock',
  summary: 'run a program while holding a lock (alias of "lease run")',
  examples: [
    { command: 'kv lock n1 backup -- ./backup.sh', text: 'Run a script while holding the lock named backup' },
  ],
}

const backupOptions: CommandSpec['options'] = {
  ...options,
  port: portOption('port on which the members listen', "7379, or the machine's"),
  machine: {
    type: 'string',
    value: 'NAME',
    summary: 'use this state machine in place of the store. Its backup is one file',
  },
}

const save: CommandSpec = {
  name: 'kv save',
  summary: 'back up a store or a state machine',
  description:
    'The backup is a consistent snapshot of the keys and their values. It also contains the users, ' +
    'their password hashes and the groups. It does not contain revisions.\n\n' +
    'While the backup is being written, its directory is named FOLDER.partial and cannot be loaded.\n\n' +
    'With --machine, the backup has the state after every command that was acknowledged before it began.',
  arguments: [
    STORE,
    { name: 'FOLDER', summary: 'directory to create for the backup; with --machine, a file' },
  ],
  options: {
    ...backupOptions,
    survivor: {
      type: 'flag',
      summary:
        "back up from the disk of one surviving member, without a quorum. Give that member's data " +
        'directory as NODE. The backup may lack changes that the store had acknowledged, and may contain changes that the store never committed',
    },
  },
  examples: [
    { command: 'kv save n1 backup-monday', text: 'Back up a store while it is in use' },
    { command: 'kv save n1 tickets-monday --machine tickets', text: 'Back up the state machine "tickets"' },
    {
      command: 'kv save --survivor /var/lib/putnext/n3 rescue',
      text: 'Recover the data from the only member whose disk survived',
    },
  ],
  load: async () => (await import('./kv-copy.ts')).kvSave,
}

const load: CommandSpec = {
  name: 'kv load',
  summary: 'restore a store or a state machine from a backup',
  description:
    'Loads the keys in the backup. Users and groups are loaded only if the store has none, or if you give --replace.\n\n' +
    'Programs may still hold leases of the lost store. Keys with a lease therefore come back until their TTL has ' +
    'passed, and no other lease gets a holder for the time of --lease-ttl.\n\n' +
    "The restore raises the store's revision (its change counter) far above any revision that a " +
    'client may have seen. It also discards the history of earlier revisions. Programs that watch ' +
    'keys must therefore read those keys again.\n\n' +
    'The restore is not atomic, because it uses several transactions. If it is interrupted, run the ' +
    "command again with --replace. If a centre (a fleet's controller) uses the store, the centre " +
    'pauses until the restore is complete.\n\n' +
    'After the restore, running clients of the original store continue with the restored store.\n\n' +
    'With --machine, start the members with new directories first. Their state is replaced at once or not at all, ' +
    'and a backup of an earlier version is migrated. Clients of the lost group must connect again.',
  arguments: [
    STORE,
    {
      name: 'FOLDER',
      summary: 'backup written by "kv save", or a file written by "etcdctl snapshot save"',
    },
  ],
  options: {
    ...backupOptions,
    'lease-ttl': {
      type: 'duration',
      value: 'TIME',
      min: 0,
      summary:
        'longest TTL of the leases that the lost store granted after the backup; needed for the backup of another store. Give 0 if their holders have stopped',
    },
    replace: {
      type: 'flag',
      summary:
        'restore even if the store already has keys, and remove the keys that are not in the backup. With --machine, restore even if the group has run commands',
    },
    succeeds: {
      type: 'string',
      value: 'ID',
      summary:
        'let the clients of the lost store with this ID switch to the restored store. You need this ' +
        'option only if the backup does not contain the ID. Give "none" to keep all clients of the old store from switching',
    },
  },
  examples: [
    {
      command: 'kv load n1 backup-monday --lease-ttl 60s',
      text: 'Restore a backup after a majority of the disks was lost',
    },
    {
      command: 'kv load n1 tickets-monday --machine tickets',
      text: 'Restore the state machine "tickets" into a new group',
    },
    {
      command: 'kv load n1 snapshot.db --replace --lease-ttl 0',
      text: "Replace the store's contents with an etcd snapshot",
    },
  ],
  load: async () => (await import('./kv-copy.ts')).kvLoad,
}

const id: CommandSpec = {
  name: 'kv id',
  summary: "print a store's ID, and the IDs of any lost stores that it replaced",
  description:
    'A client accepts only the store that it first connected to, or a successor of that store. Use ' +
    '--succeeds to declare this store the successor of a lost store. Like "kv load", --succeeds ' +
    "raises the store's revision (its change counter) by a large amount, and discards the history of " +
    'earlier revisions.\n\n' +
    'A store can be the successor of at most 64 lost stores.',
  arguments: [STORE],
  options: {
    ...options,
    succeeds: {
      type: 'string',
      value: 'ID',
      summary: 'ID of a lost store whose clients may switch to this store; separate several IDs with commas',
    },
  },
  examples: [
    { command: 'kv id n1', text: "Print the store's ID, which is the same on every member" },
    {
      command: 'kv id n1 --succeeds 4711',
      text: 'Accept the clients of store 4711 after you loaded a backup that has no store ID',
    },
  ],
  load: async () => (await import('./kv-id.ts')).kvId,
}

const init: CommandSpec = {
  name: 'kv init',
  summary: 'prepare an existing directory, such as a mount point, for a new store',
  description:
    'A node refuses to create a store in a directory that already exists, because the directory ' +
    'might be a mount point whose disk is not mounted. Run this command once while the disk is ' +
    'mounted. The next node that starts with this directory then creates the store.\n\n' +
    'If the directory of the election service (services.election) already exists, prepare it with ' +
    'this command too.',
  arguments: [
    {
      name: 'DIRECTORY',
      summary: "the store's data directory, as set under services.store in the node's configuration",
    },
  ],
  options: {},
  examples: [{ command: 'kv init /mnt/store', text: 'Prepare a dedicated disk for a store' }],
  load: async () => (await import('./kv-init.ts')).kvInit,
}

export const KV_COMMANDS: readonly CommandSpec[] = [
  ...[get, put, remove, del, list, watch, txn, lock],
  ...[save, load, id, init],
]
