/** Declarations of the `putnext config` commands; see {@link CommandSpec}. */

import type { ArgumentSpec, CommandSpec, OptionSpec } from '../../../../tools/cli/command.ts'
import { CENTRE_OPTIONS } from '../centre-options.ts'

const TARGET: ArgumentSpec = {
  name: 'TARGET',
  summary:
    'the nodes to act on. Give a node\'s name, "all", group:NAME, or labels such as ' +
    'role=web,site=berlin',
}
const KEY: ArgumentSpec = { name: 'KEY', summary: 'configuration key, such as tcp.ecn', optional: true }
const ID: ArgumentSpec = { name: 'ID', summary: 'ID of the proposal, as shown by "config proposals"' }

const WAIT_OPTIONS: Readonly<Record<string, OptionSpec>> = {
  ...CENTRE_OPTIONS,
  wait: {
    type: 'flag',
    summary:
      'wait until the nodes have applied the change; the exit code is 3 if a node rejects the change or ' +
      'times out',
  },
  timeout: {
    type: 'duration',
    value: 'TIME',
    min: 0,
    summary: 'maximum time to wait for the nodes',
    fallback: '2m',
  },
}

const CHANGE_OPTIONS: Readonly<Record<string, OptionSpec>> = {
  ...WAIT_OPTIONS,
  'dry-run': { type: 'flag', summary: 'only validate the change, and show which nodes it would affect' },
  message: {
    type: 'string',
    short: 'm',
    value: 'TEXT',
    summary: 'reason for the change, which is recorded in the history',
  },
}

const changeNumber = (summary: string, min = 1): OptionSpec => ({ type: 'integer', value: 'N', min, summary })

const loadShow = () => import('./config-show.ts')
const loadChange = () => import('./config-change.ts')

export const CONFIG_COMMANDS: readonly CommandSpec[] = [
  {
    name: 'config get',
    groupSummary: "Configure many nodes from a centre (a fleet's controller).",
    summary: "show a node's full configuration, or a group's settings",
    arguments: [TARGET, KEY],
    options: CENTRE_OPTIONS,
    examples: [
      {
        command: 'config get web1',
        text: "Show the configuration file of web1, merged with the centre's settings",
      },
      { command: 'config get role=web tcp.ecn', text: 'Show one setting of the nodes labelled role=web' },
    ],
    load: async () => (await loadShow()).configGet,
  },
  {
    name: 'config set',
    summary: 'change settings of a node or a group',
    description:
      'A value is treated as a string, unless it is a number, true, false, or YAML such as [a, b] or ' +
      "{a: 1}. The value null removes the key from the node's configuration.\n\n" +
      'All settings in one command are applied as one change. A second user must approve the change ' +
      'with "config approve" if it affects at least 80% of the fleet and more than one node.',
    arguments: [
      TARGET,
      {
        name: 'SETTING',
        summary: 'a setting as KEY=VALUE; if you give only one setting, you can also write KEY VALUE',
        repeat: true,
      },
    ],
    options: CHANGE_OPTIONS,
    examples: [
      {
        command: 'config set role=web tcp.ecn=1 --wait',
        text: 'Enable ECN on the nodes labelled role=web, and wait until they have applied it',
      },
      {
        command: 'config set all services.echo=true --dry-run',
        text: 'Show which nodes a change would affect',
      },
    ],
    load: async () => (await loadChange()).configSet,
  },
  {
    name: 'config unset',
    summary: 'remove a setting, so that a lower-priority value applies again',
    arguments: [TARGET, { ...KEY, optional: false, repeat: true }],
    options: CHANGE_OPTIONS,
    examples: [
      { command: 'config unset web1 tcp.ecn', text: 'Let web1 inherit tcp.ecn from its groups again' },
    ],
    load: async () => (await loadChange()).configUnset,
  },
  {
    name: 'config why',
    summary: "show where a node's setting comes from, and what it overrides",
    arguments: [{ name: 'NODE', summary: 'name of the node' }, KEY],
    options: CENTRE_OPTIONS,
    examples: [
      { command: 'config why web1 tcp.ecn', text: 'Explain one setting of web1' },
      { command: 'config why web1', text: 'Explain all settings of web1' },
    ],
    load: async () => (await loadShow()).configWhy,
  },
  {
    name: 'config diff',
    summary: 'compare configurations of nodes, or show changes over time',
    arguments: [
      { ...TARGET, optional: true },
      { name: 'OTHER', summary: 'second node or group to compare with', optional: true },
    ],
    options: {
      ...CENTRE_OPTIONS,
      since: changeNumber('show everything that has changed since the change with this number', 0),
    },
    examples: [
      {
        command: 'config diff web1',
        text: "Show how the centre's settings differ from the local file of web1",
      },
      { command: 'config diff web1 web2', text: 'Compare two nodes' },
      { command: 'config diff --since 12', text: 'Show the combined effect of all changes after change 12' },
    ],
    load: async () => (await loadShow()).configDiff,
  },
  {
    name: 'config history',
    summary: 'list configuration changes, newest first',
    arguments: [{ ...TARGET, optional: true }, KEY],
    options: {
      ...CENTRE_OPTIONS,
      limit: {
        type: 'integer',
        short: 'n',
        value: 'N',
        min: 1,
        max: 500,
        summary: 'maximum number of changes to list',
        fallback: '20',
      },
      change: changeNumber('show the change with this number in full; --json includes its signatures'),
    },
    examples: [
      {
        command: 'config history web1 tcp',
        text: 'List the changes to TCP settings in the groups that web1 belongs to',
      },
    ],
    load: async () => (await loadShow()).configHistory,
  },
  {
    name: 'config undo',
    summary: 'roll back a configuration change',
    description:
      'Rolls back the most recent change. If you give TARGET or KEY, the command picks the most recent change that affects them. The whole change is rolled back, ' +
      'including any other keys that it set. Run the command again to roll back the change before ' +
      'that.\n\n' +
      'The command fails if a later change has set the same key.',
    arguments: [{ ...TARGET, optional: true }, KEY],
    options: { ...CHANGE_OPTIONS, change: changeNumber('roll back the change with this number') },
    examples: [
      { command: 'config undo', text: 'Roll back the most recent change' },
      { command: 'config undo --change 12', text: 'Roll back change 12' },
    ],
    load: async () => (await loadChange()).configUndo,
  },
  {
    name: 'config label',
    summary: 'set or remove labels of nodes',
    arguments: [
      {
        name: 'WORD',
        summary:
          'the name of a node to label, or a label to set, written as LABEL=VALUE. To remove a label, ' +
          'write LABEL= without a value',
        repeat: true,
      },
    ],
    options: CHANGE_OPTIONS,
    examples: [
      {
        command: 'config label web1 web2 role=web site=berlin',
        text: 'Label two nodes (this works even before they first contact the centre)',
      },
    ],
    load: async () => (await loadChange()).configLabel,
  },
  {
    name: 'config own-labels',
    summary: 'choose which labels nodes may set for themselves under mTLS',
    arguments: [
      {
        name: 'LABEL',
        summary:
          'labels that a node may set in its own configuration file. This list replaces the previous list. ' +
          'Give no label to clear the list',
        optional: true,
        repeat: true,
      },
    ],
    options: CHANGE_OPTIONS,
    examples: [
      { command: 'config own-labels site', text: 'Let nodes choose their site label, but no other label' },
    ],
    load: async () => (await loadChange()).configOwnLabels,
  },
  {
    name: 'config local',
    summary: "let a node's own configuration file override the centre for some keys",
    arguments: [
      TARGET,
      {
        ...KEY,
        summary:
          "keys whose values come from the node's own configuration file. This list replaces the previous " +
          'list for TARGET. Give no key to clear the list',
        repeat: true,
      },
    ],
    options: CHANGE_OPTIONS,
    examples: [
      {
        command: 'config local site=berlin tcp dns.servers',
        text: 'Let the nodes in Berlin keep their local TCP and DNS server settings',
      },
    ],
    load: async () => (await loadChange()).configLocal,
  },
  {
    name: 'config group',
    summary: 'create, change or remove a group of nodes',
    arguments: [{ name: 'NAME', summary: 'name of the group' }],
    options: {
      select: {
        type: 'string',
        value: 'LABEL=VALUE',
        repeat: true,
        summary:
          'put the nodes with this label in the group. If you give different labels, a node must have all ' +
          'of them. If you give one label with several values, a node needs only one of the values. An ' +
          'empty string ("") selects no nodes',
      },
      include: {
        type: 'string',
        value: 'GROUP',
        repeat: true,
        summary:
          'make this group\'s nodes members of GROUP as well. An empty string ("") removes all included ' +
          'groups',
      },
      priority: {
        type: 'integer',
        value: 'N',
        min: -1_000_000,
        max: 1_000_000,
        summary: 'priority of the group; if groups set the same key, the higher priority wins',
        fallback: '0',
      },
      remove: { type: 'flag', summary: 'remove the group and its settings' },
      ...CHANGE_OPTIONS,
    },
    examples: [
      {
        command: 'config group web --select role=web --include base',
        text:
          'Create the group web from the nodes labelled role=web, and give them the settings of the group ' +
          'base',
      },
    ],
    load: async () => (await loadChange()).configGroup,
  },
  {
    name: 'config groups',
    summary: 'list all groups, or the groups of one node',
    arguments: [
      {
        name: 'NODE',
        summary: "list only this node's groups, from lowest to highest precedence",
        optional: true,
      },
    ],
    options: CENTRE_OPTIONS,
    examples: [{ command: 'config groups', text: 'List each group and its number of nodes' }],
    load: async () => (await loadShow()).configGroups,
  },
  {
    name: 'config export',
    summary: 'print all groups, labels and settings as YAML',
    options: CENTRE_OPTIONS,
    examples: [
      {
        command: 'config export > campus.yaml',
        text: 'Save the configuration, for example to keep it in Git',
      },
    ],
    load: async () => (await loadShow()).configExport,
  },
  {
    name: 'config apply',
    summary: 'replace all groups, labels and settings with those in a file',
    arguments: [{ name: 'FILE', summary: 'YAML file in the format of "config export"' }],
    options: CHANGE_OPTIONS,
    examples: [
      {
        command: 'config apply campus.yaml --dry-run',
        text: "Show how the file differs from the centre's configuration",
      },
    ],
    load: async () => (await loadChange()).configApply,
  },
  {
    name: 'config restart',
    summary: 'restart the nodes whose pending changes need a restart',
    arguments: [{ ...TARGET, summary: `${TARGET.summary} (default: all)`, optional: true }],
    options: {
      batch: {
        type: 'integer',
        value: 'N',
        min: 1,
        summary:
          'number of nodes to restart at a time; the command stops if a restarted node does not reconnect',
      },
      ...CHANGE_OPTIONS,
    },
    examples: [
      {
        command: 'config restart role=web --batch 5',
        text: 'Restart the nodes labelled role=web, five at a time',
      },
    ],
    load: async () => (await loadChange()).configRestart,
  },
  {
    name: 'config proposals',
    summary: "list the changes and upgrades that await a second user's approval",
    options: CENTRE_OPTIONS,
    examples: [{ command: 'config proposals', text: 'List the proposals and their IDs' }],
    load: async () => (await loadShow()).configProposals,
  },
  {
    name: 'config approve',
    summary: 'approve and apply a change that another user proposed',
    description:
      'If the centre does not use mTLS, your user name is taken from the first of these environment ' +
      'variables that is set: PUTNEXT_USER, SUDO_USER, USER.',
    arguments: [ID],
    options: WAIT_OPTIONS,
    examples: [
      {
        command: 'config approve 3f9a01c2 --wait',
        text: 'Approve a proposal, and wait until the nodes have applied it',
      },
    ],
    load: async () => (await loadChange()).configApprove,
  },
  {
    name: 'config reject',
    summary: 'reject a proposed change',
    arguments: [ID],
    options: CENTRE_OPTIONS,
    examples: [
      { command: 'config reject 3f9a01c2', text: 'Reject a proposal, whether you or another user made it' },
    ],
    load: async () => (await loadChange()).configReject,
  },
]
