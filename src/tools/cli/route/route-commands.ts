/** Declaration of `putnext route`; see {@link CommandSpec}. */
import { type CommandSpec, NODE } from '../command.ts'

export const ROUTE_COMMAND: CommandSpec = {
  name: 'route',
  knownAs: 'ip routes traceroute',
  summary: 'show, add and remove routes of a node, or of a Linux host in a lab',
  description:
    'The actions are:\n\n' +
    '- list: show all routes.\n' +
    '- get ADDRESS: show the route that packets to ADDRESS would use. The exit code is 1 if there is ' +
    'no route.\n' +
    '- add PREFIX: add a route.\n' +
    '- remove PREFIX: remove a route.\n\n' +
    "Changes to a node's routes last until the node stops. In a lab, you can write a node's name " +
    "instead of an address, and a link's name instead of an interface.",
  arguments: [
    NODE,
    {
      name: 'ACTION',
      summary: 'one of list, get, add and remove',
      optional: true,
      values: async () => (await import('./route.ts')).ACTIONS,
    },
    { name: 'TO', summary: 'destination: an address, a prefix, or the word "default"', optional: true },
  ],
  options: {
    via: {
      type: 'string',
      value: 'ADDRESS',
      summary: 'address of the next hop, which may be an IPv6 address for an IPv4 prefix',
      related: async line => (await import('../names.ts')).peerNames(line),
    },
    link: {
      type: 'string',
      value: 'LINK',
      related: async line => (await import('../node/link-names.ts')).linkNames(line),
      summary: 'outgoing link of the route',
      fallback: "that of the next hop, or a lab node's only link",
    },
    metric: {
      type: 'integer',
      value: 'N',
      min: 0,
      max: 1_000_000,
      summary: 'metric of the route; the route with the lowest metric is preferred',
    },
    type: {
      type: 'string',
      value: 'TYPE',
      choices: ['blackhole'],
      summary: 'a blackhole drops packets without an ICMP error, and has no next hop or link',
    },
  },
  examples: [
    { command: 'route lab/n1', text: 'List all routes' },
    { command: 'route lab/n1 get 10.77.2.2', text: 'Show which route is used to reach 10.77.2.2' },
    { command: 'route lab/n1 add 10.9.0.0/16 --via n2', text: 'Add a route whose next hop is the node n2' },
    { command: 'route lab/n1 add 10.8.0.0/16 --type blackhole', text: 'Drop all packets to 10.8.0.0/16' },
    { command: 'route lab/n1 remove 10.9.0.0/16', text: 'Remove the route to 10.9.0.0/16' },
  ],
  load: async () => (await import('./route.ts')).route,
}
