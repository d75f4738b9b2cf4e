/** Declarations of the commands for users, groups and tickets; see {@link CommandSpec}. */

import type { ArgumentSpec, CommandSpec, OptionSpec } from '../../../../tools/cli/command.ts'
import { STORE, STORE_OPTIONS } from '../../../shared/cli/remote/store-arguments.ts'

const NAME: ArgumentSpec = { name: 'NAME', summary: 'name of the user' }
const GROUP: ArgumentSpec = { name: 'GROUP', summary: "name of the group (a role, in etcd's terms)" }
const PREFIX: ArgumentSpec = {
  name: 'PREFIX',
  summary: "key prefix that the permission applies to, or '' for all keys",
}
const ONE_KEY: OptionSpec = { type: 'flag', summary: 'treat PREFIX as one exact key' }
const NO_PASSWORD: OptionSpec = {
  type: 'flag',
  summary: 'set no password, so that the user can authenticate only with a certificate',
}
const groups = (summary: string): OptionSpec => ({ type: 'string', value: 'GROUP', repeat: true, summary })
const PASSWORD = 'The command prompts for the password, or reads it from the first line of stdin.'
const options = STORE_OPTIONS

const login: CommandSpec = {
  name: 'login',
  summary: 'log in and get a ticket (a short-lived certificate) for all services',
  description:
    `${PASSWORD} It then generates a key and gets a short-lived certificate for that key, called a ` +
    'ticket. The key and the ticket are saved in ~/.config/putnext, or in PUTNEXT_TICKET_DIR if that ' +
    'variable is set.\n\n' +
    'While you have a ticket, commands that connect to an address authenticate with the ticket and ' +
    'always use TLS. To run a command without the ticket, set PUTNEXT_TICKET_DIR=none.\n\n' +
    'The address, the root certificate and your user name are remembered for the next login.',
  arguments: [
    {
      name: 'ADDRESS',
      summary: 'ADDRESS[:PORT] of the node that runs the CA, which is configured as services.authority',
      optional: true,
    },
  ],
  options: {
    root: {
      type: 'string',
      value: 'ROOT',
      summary: 'fingerprint or file of the root CA certificate',
      fallback: 'the root from your last login',
    },
    user: {
      type: 'string',
      short: 'u',
      value: 'NAME',
      summary: 'your user name',
      fallback: 'the name from your last login. At your first login, the default is $USER',
    },
    lifetime: {
      type: 'duration',
      value: 'TIME',
      min: 1_000,
      summary: 'how long the ticket is valid. The CA\'s "lifetime" setting is the maximum',
      fallback: '12h',
    },
    'new-password': {
      type: 'flag',
      summary:
        'also change your password; when passwords come from stdin, the second line is the new password',
    },
  },
  examples: [
    { command: 'login 10.77.1.2 --root root.crt --user alice', text: 'Log in for the first time' },
    { command: 'login', text: 'Log in again with the remembered settings' },
  ],
  load: async () => (await import('./login.ts')).login,
}

const whoami: CommandSpec = {
  name: 'whoami',
  summary: 'show who you are logged in as, and check your login certificate (ticket)',
  description:
    'The check includes asking the CA whether your ticket has been revoked. The exit code is 1 if you ' +
    'have no ticket, and 77 if your ticket is invalid.',
  examples: [
    { command: 'whoami', text: 'Show your ticket, and the options for using it with curl and etcdctl' },
  ],
  load: async () => (await import('./login.ts')).whoami,
}

const logout: CommandSpec = {
  name: 'logout',
  summary: 'revoke and delete your ticket (the certificate from "putnext login")',
  examples: [{ command: 'logout', text: 'Log out, which also invalidates any copies of your ticket' }],
  load: async () => (await import('./login.ts')).logout,
}

const userAdd: CommandSpec = {
  name: 'user add',
  groupSummary: "Manage the users of a key-value store. The store's etcd API has the same users.",
  summary: 'add a user to a store',
  description: `${PASSWORD} Members of the group "root" are administrators.`,
  arguments: [STORE, NAME],
  options: {
    ...options,
    group: groups('add the user to this group, and create the group if necessary'),
    'no-password': NO_PASSWORD,
  },
  examples: [
    {
      command: 'user add n1 alice --group root',
      text: 'Create the first administrator (run this on the machine of n1)',
    },
    {
      command: 'user add 10.77.1.2 bob --group shop',
      text: 'Add a user from another machine (first run "putnext login" as an administrator)',
    },
  ],
  load: async () => (await import('./users.ts')).userAdd,
}

const userRemove: CommandSpec = {
  name: 'user remove',
  summary: "remove a user, and revoke the user's login certificates and etcd tokens",
  arguments: [STORE, NAME],
  options,
  examples: [{ command: 'user remove n1 bob', text: 'Remove the user bob' }],
  load: async () => (await import('./users.ts')).userRemove,
}

const userPasswd: CommandSpec = {
  name: 'user passwd',
  summary: "set a user's password, and revoke their login certificates and etcd tokens",
  description: PASSWORD,
  arguments: [STORE, NAME],
  options: { ...options, 'no-password': NO_PASSWORD },
  examples: [
    {
      command: 'user passwd n1 bob',
      text: 'Reset the password of bob, for example after he lost his laptop',
    },
  ],
  load: async () => (await import('./users.ts')).userPasswd,
}

const userGroups: CommandSpec = {
  name: 'user groups',
  summary: "show or change a user's groups",
  arguments: [STORE, NAME],
  options: {
    ...options,
    add: groups('add the user to this group, and create the group if necessary'),
    remove: groups('remove the user from this group'),
  },
  examples: [
    {
      command: 'user groups n1 bob --add stock --remove shop',
      text: 'Move bob from the group shop to the group stock (he must then log in again)',
    },
  ],
  load: async () => (await import('./users.ts')).userGroups,
}

const userList: CommandSpec = {
  name: 'user list',
  summary: 'list the users of a store',
  arguments: [STORE],
  options,
  examples: [{ command: 'user list n1', text: 'List the users and their groups' }],
  load: async () => (await import('./users.ts')).userList,
}

const userEnforce: CommandSpec = {
  name: 'user enforce',
  summary: 'turn authentication on or off, for a store without mTLS',
  description:
    'This is the same setting that "etcdctl auth enable" changes. Clients of the etcd API then need a password. ' +
    "The store's own RPC port cannot take one, so it serves only its node and the store's members.\n\n" +
    'On a node with mTLS (the "trust" section of its configuration), permissions always apply, and this command is refused.',
  arguments: [
    STORE,
    {
      name: 'STATE',
      summary: 'new state of authentication: on or off',
      values: async () => (await import('./users.ts')).ENFORCE_STATES,
    },
  ],
  options,
  examples: [
    { command: 'user enforce n1 on', text: 'Allow users to access only the keys that their groups permit' },
  ],
  load: async () => (await import('./users.ts')).userEnforce,
}

const groupAllow: CommandSpec = {
  name: 'group allow',
  groupSummary: 'Manage groups of users and their access to keys.',
  summary: 'give a group read or write access to keys',
  description:
    'The new permission replaces any earlier permission that the group had for the same keys. If the ' +
    'group does not exist, it is created.',
  arguments: [STORE, GROUP, PREFIX],
  options: {
    ...options,
    write: { type: 'flag', summary: 'also allow the group to change and remove the keys' },
    key: ONE_KEY,
  },
  examples: [
    {
      command: 'group allow n1 shop stock/ --write',
      text: 'Let the group shop read and write all keys that start with stock/',
    },
  ],
  load: async () => (await import('./users.ts')).groupAllow,
}

const groupRevoke: CommandSpec = {
  name: 'group revoke',
  summary: "revoke a group's access to keys",
  arguments: [STORE, GROUP, PREFIX],
  options: { ...options, key: ONE_KEY },
  examples: [
    {
      command: 'group revoke n1 shop stock/',
      text: 'Revoke the permission that "group allow" gave for the prefix stock/',
    },
  ],
  load: async () => (await import('./users.ts')).groupRevoke,
}

const groupRemove: CommandSpec = {
  name: 'group remove',
  summary: 'remove a group and its permissions',
  arguments: [STORE, GROUP],
  options,
  examples: [{ command: 'group remove n1 shop', text: 'Remove the group shop, but keep its users' }],
  load: async () => (await import('./users.ts')).groupRemove,
}

const groupList: CommandSpec = {
  name: 'group list',
  summary: 'list the groups of a store',
  arguments: [STORE],
  options,
  examples: [{ command: 'group list n1', text: 'List the groups with their users and permissions' }],
  load: async () => (await import('./users.ts')).groupList,
}

export const USER_COMMANDS: readonly CommandSpec[] = [
  ...[login, whoami, logout],
  ...[userAdd, userRemove, userPasswd, userGroups, userList, userEnforce],
  ...[groupAllow, groupRevoke, groupRemove, groupList],
]
