/** Declaration of `putnext filter`; see {@link CommandSpec}. */
import { type CommandSpec, NODE } from '../command.ts'

const filter: CommandSpec = {
  name: 'filter',
  knownAs: 'nft nftables iptables firewall',
  summary: 'show, change and trace the packet filter of a running node',
  description:
    'Rules use the syntax of nftables (nft). The actions are:\n\n' +
    '- list: show the rules.\n' +
    '- add [HOOK] RULE: append a rule to the chain of a netfilter hook, such as input or output. ' +
    'The default hook is input.\n' +
    '- insert [HOOK] RULE: like add, but put the rule at the start of the chain.\n' +
    '- delete HANDLE: remove the rule that has this handle.\n' +
    '- load FILE: replace all rules with the rules in FILE.\n' +
    '- flush: remove all rules.\n' +
    '- trace [MATCH]: show which rules match each packet.\n\n' +
    'You can also write a complete nft command that starts with add, insert, replace, delete or ' +
    'flush, as in "add element inet filter blocked { 10.0.0.9 }".\n\n' +
    'Each change is atomic, and lasts until the node stops. You can add rules even to a node whose ' +
    'configuration file has no "filter" key.',
  arguments: [
    NODE,
    {
      name: 'ACTION',
      summary: 'one of list, add, insert, replace, delete, flush, load and trace',
      optional: true,
      values: async () => (await import('./filter.ts')).ACTIONS,
    },
    {
      name: 'WORD',
      summary: 'arguments of the action: a rule, a handle, a file or a match expression',
      optional: true,
      repeat: true,
    },
  ],
  options: {
    handles: { type: 'flag', short: 'a', summary: 'with list: show the handle (the ID) of each rule' },
    file: {
      type: 'string',
      short: 'f',
      value: 'FILE',
      summary: 'with add: run the nft commands in this file, as "nft -f" does',
    },
    count: { type: 'integer', short: 'c', value: 'N', min: 1, summary: 'with trace: stop after N packets' },
    link: {
      type: 'string',
      value: 'LINK',
      related: async line => (await import('../node/link-names.ts')).linkNames(line),
      summary: 'act on the "filter" module of this link',
      fallback: "the node's main filter",
    },
  },
  examples: [
    { command: 'filter lab/n1 add tcp dport 80 reject', text: 'Reject connections to TCP port 80' },
    { command: 'filter lab/n1 list --handles', text: 'List the rules with their handles and counters' },
    { command: 'filter lab/n1 trace tcp dport 80', text: 'Show which rules match packets to TCP port 80' },
    { command: 'filter lab/n1 delete 2', text: 'Remove the rule whose handle is 2' },
    {
      command: 'filter lab/n1 load /etc/nftables.conf',
      text: "Load this host's nftables rules into the node",
    },
  ],
  streams: true,
  runsUntilStopped: args => args.optional('ACTION') === 'trace' && args.number('count') === undefined,
  load: async () => (await import('./filter.ts')).filter,
}

export const FILTER_COMMANDS: readonly CommandSpec[] = [filter]
