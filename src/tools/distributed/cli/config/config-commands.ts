/** Declarations of the `putnext config` commands; see {@link CommandSpec}. */

import type { ArgumentSpec, CommandSpec, OptionSpec } from '../../../cli/command.ts'
import { CENTRE_OPTIONS } from '../centre/centre-options.ts'

const TARGET: ArgumentSpec = {
  name: 'TARGET',
  summary: 'a node, all, group:NAME, or labels as role=web,site=berlin',
}
const KEY: ArgumentSpec = { name: 'KEY', summary: 'a key of node files, as tcp.ecn', optional: true }
const ID: ArgumentSpec = { name: 'ID', summary: 'the id of a proposal' }

const WAIT_OPTIONS: Readonly<Record<string, OptionSpec>> = {
  ...CENTRE_OPTIONS,
  wait: { type: 'flag', summary: 'wait until the nodes have it; exit code 3 if one refuses it or is late' },
  timeout: { type: 'duration', value: 'TIME', min: 0, summary: 'longest wait for the nodes', fallback: '2m' },
}

const CHANGE_OPTIONS: Readonly<Record<string, OptionSpec>> = {
  ...WAIT_OPTIONS,
  'dry-run': { type: 'flag', summary: 'only check it, and show the nodes that it reaches' },
  message: { type: 'string', short: 'm', value: 'TEXT', summary: 'the reason, for the history' },
}

const changeNumber = (summary: string, min = 1): OptionSpec => ({ type: 'integer', value: 'N', min, summary })

const reading = () => import('./config-show.ts')
const changing = () => import('./config-change.ts')

export const CONFIG_COMMANDS: readonly CommandSpec[] = [
  {
    name: 'config get',
    groupSummary: 'The node files that a centre assigns.',
    summary: "show a node's whole file, or a group's values",
    arguments: [TARGET, KEY],
    options: CENTRE_OPTIONS,
    examples: [
      { command: 'config get web1', text: "its own file together with the centre's values" },
      { command: 'config get role=web tcp.ecn', text: 'one value of a group' },
    ],
    load: async () => (await reading()).configGet,
  },
  {
    name: 'config set',
    summary: 'set values for a node or a group',
    description:
      'A value is text, unless it is a number, true, false, or YAML such as [a, b] or {a: 1}; null removes the key. All values of one command are one change. ' +
      'A change for nearly all nodes waits for "config approve" by a second person.',
    arguments: [
      TARGET,
      { name: 'SETTING', summary: 'KEY=VALUE; or, for a single one, KEY VALUE', repeat: true },
    ],
    options: CHANGE_OPTIONS,
    examples: [
      { command: 'config set role=web tcp.ecn=1 --wait', text: 'for the nodes with that label' },
      { command: 'config set all services.echo=true --dry-run', text: 'the nodes that it would reach' },
    ],
    load: async () => (await changing()).configSet,
  },
  {
    name: 'config unset',
    summary: 'remove values of a node or a group, so that weaker ones apply again',
    arguments: [TARGET, { ...KEY, optional: false, repeat: true }],
    options: CHANGE_OPTIONS,
    examples: [{ command: 'config unset web1 tcp.ecn', text: 'its groups decide again' }],
    load: async () => (await changing()).configUnset,
  },
  {
    name: 'config why',
    summary: "show the group that a node's value comes from, and the values that it overrides",
    arguments: [{ name: 'NODE', summary: 'its name' }, KEY],
    options: CENTRE_OPTIONS,
    examples: [
      { command: 'config why web1 tcp.ecn', text: 'one value' },
      { command: 'config why web1', text: 'all its values' },
    ],
    load: async () => (await reading()).configWhy,
  },
  {
    name: 'config diff',
    summary: 'compare a node with its own file or with another node, or the centre with its past',
    arguments: [
      { ...TARGET, optional: true },
      { name: 'OTHER', summary: 'a second node or group', optional: true },
    ],
    options: { ...CENTRE_OPTIONS, since: changeNumber('show all that has changed after this change', 0) },
    examples: [
      { command: 'config diff web1', text: "the centre's changes to its own file" },
      { command: 'config diff web1 web2', text: 'two nodes' },
      { command: 'config diff --since 12', text: 'the sum of the later changes' },
    ],
    load: async () => (await reading()).configDiff,
  },
  {
    name: 'config history',
    summary: 'list the changes, the latest first',
    arguments: [{ ...TARGET, optional: true }, KEY],
    options: {
      ...CENTRE_OPTIONS,
      limit: {
        type: 'integer',
        short: 'n',
        value: 'N',
        min: 1,
        max: 500,
        summary: 'number of changes',
        fallback: '20',
      },
      change: changeNumber('show one change in full; with --json also its signatures'),
    },
    examples: [{ command: 'config history web1 tcp', text: "changes of that key in the node's groups" }],
    load: async () => (await reading()).configHistory,
  },
  {
    name: 'config undo',
    summary: 'revert a change',
    description:
      'Takes the whole of the latest change back that concerns the target and the key. ' +
      'Repeating it goes further back. It is refused if a later change has set the same key.',
    arguments: [{ ...TARGET, optional: true }, KEY],
    options: { ...CHANGE_OPTIONS, change: changeNumber('take this change back') },
    examples: [
      { command: 'config undo', text: 'the latest change' },
      { command: 'config undo --change 12', text: 'an earlier one' },
    ],
    load: async () => (await changing()).configUndo,
  },
  {
    name: 'config label',
    summary: 'set or remove labels of nodes',
    arguments: [
      { name: 'WORD', summary: 'names of nodes, and LABEL=VALUE; LABEL= removes one', repeat: true },
    ],
    options: CHANGE_OPTIONS,
    examples: [
      { command: 'config label web1 web2 role=web site=berlin', text: 'also before they first report' },
    ],
    load: async () => (await changing()).configLabel,
  },
  {
    name: 'config own-labels',
    summary: "name the labels that a node's own file may set under trust",
    arguments: [
      { name: 'LABEL', summary: 'replaces the list; none by default', optional: true, repeat: true },
    ],
    options: CHANGE_OPTIONS,
    examples: [{ command: 'config own-labels site', text: 'nodes choose their site, but not their role' }],
    load: async () => (await changing()).configOwnLabels,
  },
  {
    name: 'config local',
    summary: "name the keys for which a node's own file wins",
    arguments: [
      TARGET,
      { ...KEY, summary: 'replaces the list of this target; none by default', repeat: true },
    ],
    options: CHANGE_OPTIONS,
    examples: [{ command: 'config local site=berlin tcp dns.servers', text: 'Berlin decides these itself' }],
    load: async () => (await changing()).configLocal,
  },
  {
    name: 'config group',
    summary: 'make, change or remove a group',
    arguments: [{ name: 'NAME', summary: "the group's name" }],
    options: {
      select: {
        type: 'string',
        value: 'LABEL=VALUE',
        repeat: true,
        summary: 'its nodes have these labels, each with one of its given values; "" for no nodes',
      },
      include: {
        type: 'string',
        value: 'GROUP',
        repeat: true,
        summary: 'its nodes are in these groups too; "" for none',
      },
      priority: {
        type: 'integer',
        value: 'N',
        min: -1_000_000,
        max: 1_000_000,
        summary: 'the higher one wins',
        fallback: '0',
      },
      remove: { type: 'flag', summary: 'remove it with its values' },
      ...CHANGE_OPTIONS,
    },
    examples: [
      { command: 'config group web --select role=web --include base', text: 'then: config set group:web …' },
    ],
    load: async () => (await changing()).configGroup,
  },
  {
    name: 'config groups',
    summary: 'list the groups, or those of a node',
    arguments: [{ name: 'NODE', summary: 'only its groups, the weakest first', optional: true }],
    options: CENTRE_OPTIONS,
    examples: [{ command: 'config groups', text: 'a line for each, with its number of nodes' }],
    load: async () => (await reading()).configGroups,
  },
  {
    name: 'config export',
    summary: 'print all groups, labels and values as YAML',
    options: CENTRE_OPTIONS,
    examples: [{ command: 'config export > campus.yaml', text: 'to keep it in git' }],
    load: async () => (await reading()).configExport,
  },
  {
    name: 'config apply',
    summary: 'replace all groups, labels and values with those of a file',
    arguments: [{ name: 'FILE', summary: 'YAML, as "config export" prints it' }],
    options: CHANGE_OPTIONS,
    examples: [{ command: 'config apply campus.yaml --dry-run', text: 'compare the file with the centre' }],
    load: async () => (await changing()).configApply,
  },
  {
    name: 'config restart',
    summary: 'restart the nodes that have changes which wait for a restart',
    arguments: [{ ...TARGET, summary: `${TARGET.summary}; all by default`, optional: true }],
    options: {
      batch: {
        type: 'integer',
        value: 'N',
        min: 1,
        summary: 'so many at a time; stops at a node that does not come back',
      },
      ...CHANGE_OPTIONS,
    },
    examples: [{ command: 'config restart role=web --batch 5', text: 'five at a time' }],
    load: async () => (await changing()).configRestart,
  },
  {
    name: 'config proposals',
    summary: 'show the changes and upgrades that wait for a second person',
    options: CENTRE_OPTIONS,
    examples: [{ command: 'config proposals', text: 'each with its id' }],
    load: async () => (await reading()).configProposals,
  },
  {
    name: 'config approve',
    summary: "sign another person's proposal, and so make its change",
    description: 'Without trust, the name is PUTNEXT_USER, or else SUDO_USER or USER.',
    arguments: [ID],
    options: WAIT_OPTIONS,
    examples: [{ command: 'config approve 3f9a01c2 --wait', text: 'after reading it in "config proposals"' }],
    load: async () => (await changing()).configApprove,
  },
  {
    name: 'config reject',
    summary: 'end a proposal without its change',
    arguments: [ID],
    options: CENTRE_OPTIONS,
    examples: [{ command: 'config reject 3f9a01c2', text: "your own, or another person's" }],
    load: async () => (await changing()).configReject,
  },
]
