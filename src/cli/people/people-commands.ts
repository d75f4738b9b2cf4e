/** Declarations of the commands for users, groups and tickets; see {@link CommandSpec}. */
import { type ArgumentSpec, type CommandSpec, type OptionSpec, STORE, STORE_OPTIONS } from '../command.ts'

const NAME: ArgumentSpec = { name: 'NAME', summary: "the user's name" }
const GROUP: ArgumentSpec = { name: 'GROUP', summary: 'a group; etcd calls it a role' }
const PREFIX: ArgumentSpec = { name: 'PREFIX', summary: "prefix of the keys; '' for all keys" }
const ONE_KEY: OptionSpec = { type: 'flag', summary: 'PREFIX is one whole key' }
const NO_PASSWORD: OptionSpec = { type: 'flag', summary: 'the user is identified only by a certificate' }
const groups = (summary: string): OptionSpec => ({ type: 'string', value: 'GROUP', repeat: true, summary })
const PASSWORD = 'The password is typed at a prompt, or is the first line of stdin.'
const options = STORE_OPTIONS
const users = () => import('./users.ts')

const userAdd: CommandSpec = {
  name: 'user add',
  groupSummary: "The users of a store: the same ones as etcd's.",
  summary: 'add a user to a store',
  description: `${PASSWORD} Users in the group root are administrators.`,
  arguments: [STORE, NAME],
  options: {
    ...options,
    group: groups('put the user into this group, which may be new'),
    'no-password': NO_PASSWORD,
  },
  examples: [
    { command: 'user add n1 alice --group root', text: 'the first administrator, on the machine of n1' },
    {
      command: 'user add 10.77.1.2 bob --group shop',
      text: "from any machine, with an administrator's ticket",
    },
  ],
  load: async () => (await users()).userAdd,
}

const userRemove: CommandSpec = {
  name: 'user remove',
  summary: 'remove a user, and end its tickets and tokens',
  arguments: [STORE, NAME],
  options,
  examples: [{ command: 'user remove n1 bob', text: 'the authority revokes his tickets' }],
  load: async () => (await users()).userRemove,
}

const userPasswd: CommandSpec = {
  name: 'user passwd',
  summary: "set a user's password, and end its tickets and tokens",
  description: PASSWORD,
  arguments: [STORE, NAME],
  options: { ...options, 'no-password': NO_PASSWORD },
  examples: [{ command: 'user passwd n1 bob', text: 'after he forgot it, or lost his laptop' }],
  load: async () => (await users()).userPasswd,
}

const userGroups: CommandSpec = {
  name: 'user groups',
  summary: "show or change a user's groups",
  arguments: [STORE, NAME],
  options: {
    ...options,
    add: groups('join this group, which may be new'),
    remove: groups('leave this group'),
  },
  examples: [
    { command: 'user groups n1 bob --add stock --remove shop', text: 'he logs in again afterwards' },
  ],
  load: async () => (await users()).userGroups,
}

const userList: CommandSpec = {
  name: 'user list',
  summary: 'list the users of a store',
  arguments: [STORE],
  options,
  examples: [{ command: 'user list n1', text: 'with their groups' }],
  load: async () => (await users()).userList,
}

const userEnforce: CommandSpec = {
  name: 'user enforce',
  summary: 'switch the permissions on keys on or off',
  description:
    'The same switch as "etcdctl auth enable". Nodes keep all permissions. Without "trust" it closes only the interface of etcd: the port of the store cannot identify its callers then.',
  arguments: [STORE, { name: 'STATE', summary: 'on or off' }],
  options,
  examples: [{ command: 'user enforce n1 on', text: 'users get only the keys that their groups may use' }],
  load: async () => (await users()).userEnforce,
}

const groupAllow: CommandSpec = {
  name: 'group allow',
  groupSummary: 'Groups of users, and the keys that they may use.',
  summary: 'let a group read or change keys',
  description: 'Replaces an earlier permission of the group for the same keys. The group may be new.',
  arguments: [STORE, GROUP, PREFIX],
  options: { ...options, write: { type: 'flag', summary: 'also change and remove them' }, key: ONE_KEY },
  examples: [{ command: 'group allow n1 shop stock/ --write', text: 'all keys that begin with stock/' }],
  load: async () => (await users()).groupAllow,
}

const groupRevoke: CommandSpec = {
  name: 'group revoke',
  summary: 'take back a permission of a group',
  arguments: [STORE, GROUP, PREFIX],
  options: { ...options, key: ONE_KEY },
  examples: [{ command: 'group revoke n1 shop stock/', text: 'the same prefix as in "group allow"' }],
  load: async () => (await users()).groupRevoke,
}

const groupRemove: CommandSpec = {
  name: 'group remove',
  summary: 'remove a group with its permissions',
  arguments: [STORE, GROUP],
  options,
  examples: [{ command: 'group remove n1 shop', text: 'its users stay' }],
  load: async () => (await users()).groupRemove,
}

const groupList: CommandSpec = {
  name: 'group list',
  summary: 'list the groups of a store',
  arguments: [STORE],
  options,
  examples: [{ command: 'group list n1', text: 'with their users and permissions' }],
  load: async () => (await users()).groupList,
}

export const PEOPLE_COMMANDS: readonly CommandSpec[] = [
  ...[userAdd, userRemove, userPasswd, userGroups, userList, userEnforce],
  ...[groupAllow, groupRevoke, groupRemove, groupList],
]
