/** The schema of a lab file. The committed JSON Schema for editors is made from this. */

import { isIP } from 'node:net'
import * as v from 'valibot'
import { filterSchema } from '../../node/config/filter.ts'
import { autopushEntrySchema } from '../../node/config/module-entry.ts'
import { MODULES_FORMS, signedEntries } from '../../node/config/modules.ts'
import { driverEntrySchema, lowerSchema } from '../../node/config/own-link.ts'
import { protocolsSchema, replaceSchema } from '../../node/config/replace.ts'
import {
  dnsSchema,
  type KeySet,
  macSchema,
  processorsSchema,
  tcpSchema,
  withKeys,
} from '../../node/config/schema.ts'
import { byName } from '../../node/services/options.ts'
import { isPort, splitPortMapping } from '../../stack/base/address/hosts.ts'
import { DEVIATION_KINDS } from '../../stack/base/verdict-rules.ts'
import { isCidr } from './addressing.ts'
import { impairSchema } from './impair-schema.ts'
import { hostEntries, namedTexts } from './kernel-host.ts'
import { linkDefaultEntries, linkEntries, moduleSchema, mtuSchema } from './link-keys.ts'
import { multipathSchema, routesSchema, routingSchema } from './routing-schema.ts'

/** Valid names. They appear in namespace names (LAB-NODE) and as interface names, so they have at most 15 bytes. */
const NAME = /^[a-z0-9](?:[a-z0-9-]{0,13}[a-z0-9])?$/
export const NODES_MAX = 1_024
export const LINKS_MAX = 4_096
/** Most hosts of a segment, or behind connected switches: they share a /24. */
export const MEMBERS_MAX = 254
const EVENTS_MAX = 4_096
const EVENT_FORM = 'write an event without quotes around it, as [at 5s: cut n1--n2]'

const name = v.pipe(
  v.string(),
  v.regex(NAME, 'a name has 1 to 15 lower-case letters, digits and inner dashes'),
  v.description('1 to 15 lower-case letters, digits and inner dashes'),
)
export const isName = (text: string): boolean => NAME.test(text)

const nameOrRange = v.pipe(
  v.string(),
  v.regex(
    new RegExp(`${NAME.source}|^[a-z0-9-]{0,13}[a-z-]\\d{1,9}\\.\\.\\d{1,9}$`),
    'a name has 1 to 15 lower-case letters, digits and inner dashes',
  ),
  v.description('1 to 15 lower-case letters, digits and inner dashes; or a range, as n1..25'),
)
const cidr = v.pipe(
  v.string(),
  v.check(isCidr, 'an address with its prefix length, as 10.77.1.2/24 or fd77:1::2/64'),
  v.description('An address with its prefix length, as 10.77.1.2/24 or fd77:1::2/64'),
)

/** Drivers that have streams of their own in a node. */
const DRIVERS = ['tcp', 'udp', 'icmp', 'tun', 'tap', 'ethernet', 'wire'] as const

const autopushEntry = v.pipe(
  autopushEntrySchema,
  v.description(
    'A module to push, given by its name, file or package. To pass options, write {name: {options}}. ' +
      'With {name: {options}, port: 80}, it is only for connections to that port',
  ),
)

const autopush = v.optional(
  byName(v.picklist(DRIVERS, `must be one of ${DRIVERS.join(', ')}`), v.array(autopushEntry)),
)

/**
 * The array type comes before the record type, which would also match a list (such as a balancer's farms) and convert
 * it.
 */
const serviceMap = byName(
  v.string(),
  v.union([v.boolean(), v.string(), v.array(v.unknown()), byName(v.string(), v.unknown())]),
)

/**
 * A list of service names, or a map as in a node file: `{echo: true, discard: {port: 9009}}`. Normalized to the map.
 */
const services = v.pipe(
  v.union([v.array(v.string()), serviceMap], 'must be a list of services, or {NAME: true}'),
  v.transform(value =>
    Array.isArray(value)
      ? Object.fromEntries(value.map(one => [one, true as const]))
      : // For a lab, a list is an object that has none of the keys that it looks for.
        (value as Record<string, boolean | string | Record<string, unknown>>),
  ),
  v.description(
    'Services of the node: [echo, discard, chargen, iperf], or as in a node file {echo: true, files: ' +
      '{directory: PATH}}',
  ),
)

/** A forwarded host port: `8080:80` or `ADDRESS:8080:80`. */
const portOnHost = v.pipe(
  v.string('must be text, as "8080:80"'),
  v.rawTransform(({ dataset, addIssue, NEVER }) => {
    const found = splitPortMapping(dataset.value.replace(/\/(tcp|udp)$/, ''))
    if (isIP(found.address) !== 0 && (found.port === 0 || isPort(found.port)) && isPort(found.to))
      return { ...found, ...(dataset.value.endsWith('/udp') && { protocol: 'udp' as const }) }
    addIssue({ message: 'must be HOST_PORT:NODE_PORT, as "8080:80"' })
    return NEVER
  }),
)

const condition = v.picklist(['healthy', 'started'])

export const nodeEntries = {
  kind: v.pipe(
    v.optional(v.picklist(['stack', 'linux', 'switch']), 'stack'),
    v.description(
      "A stack node sends, receives and routes with Putnext's stack, also for its Linux programs. A linux " +
        "node has only the kernel's stack. A switch joins nodes " +
        'into one subnet, and needs a lab with {ethernet: true}',
    ),
  ),
  addresses: v.pipe(
    v.optional(v.array(cidr)),
    v.description(
      'Addresses of the node, with prefix lengths. Give at most one IPv4 and one IPv6 address, except in ' +
        "an Ethernet lab. By default, they come from the lab's pool",
    ),
  ),
  silent: v.pipe(
    v.optional(v.array(cidr)),
    v.description(
      'Addresses for which the stack accepts packets but does not answer ARP or neighbour discovery, such ' +
        "as a load balancer's virtual address. Only in Ethernet labs",
    ),
  ),
  forward: v.pipe(
    v.optional(v.boolean()),
    v.description('Whether a stack forwards packets for other nodes (true)'),
  ),
  kernel: v.pipe(
    v.optional(v.array(cidr)),
    v.description(
      "Accepted in files of older releases, and left out. A node's Linux programs have the node's addresses",
    ),
  ),
  mtu: v.pipe(
    v.optional(mtuSchema),
    v.description(
      "MTU of the device self, through which a stack's Linux programs send. The default is that of the " +
        "node's largest link, or 1500. To make packets smaller, set mtu on the link instead",
    ),
  ),
  offload: v.pipe(
    v.optional(v.boolean()),
    v.description("Checksum and segmentation offload on a stack's links and on its device self (true)"),
  ),
  joinDatagrams: v.pipe(
    v.optional(v.boolean()),
    v.description(
      "Under load, pass UDP datagrams of one flow to the node's Linux programs as one packet (false). Needs offload",
    ),
  ),
  processors: v.pipe(
    processorsSchema,
    v.description(
      'Number of threads that run the stack (1). auto starts one thread per CPU. Only in the mode netns',
    ),
  ),
  ownProcess: v.pipe(
    v.optional(v.boolean()),
    v.description('In a lab with shareProcesses, keep this node in a process of its own (false)'),
  ),
  routes: routesSchema,
  tcp: v.optional(tcpSchema),
  protocols: v.optional(protocolsSchema),
  replace: v.optional(replaceSchema),
  services: v.optional(services),
  modules: v.pipe(
    v.optional(v.array(moduleSchema)),
    v.description(
      "Modules on each of the node's links, nearest to IP first. A node without links has them on self",
    ),
  ),
  autopush: v.pipe(autopush, v.description("Overrides the lab's autopush for this node")),
  filter: v.optional(filterSchema),
  wireguard: v.pipe(
    v.optional(v.pipe(v.string(), v.nonEmpty())),
    v.description('A .conf file of wg-quick, relative to the lab file: the stack gets the link wg0'),
  ),
  dns: v.pipe(
    v.optional(dnsSchema),
    v.description(
      "Name servers for the node's sockets and for programs in its namespace, as {servers: [10.77.1.2], " +
        'search: [lan]}',
    ),
  ),
  ipc: v.pipe(
    v.optional(v.boolean()),
    v.description(
      "Let other processes use the stack's sockets (false). They get the path to attach to from " +
        "programPortPath('LAB/NODE') in putnext/node",
    ),
  ),
  ports: v.pipe(
    v.optional(v.array(portOnHost)),
    v.description(
      'Host ports to forward to the node, such as 8080:80 or 5353:53/udp. The host port 0 takes a free one. Write 0.0.0.0:8080:80 to let other machines connect too',
    ),
  ),
  exec: v.pipe(
    v.optional(v.array(v.string())),
    v.description(
      'Commands that sh runs on the node at each of its starts. End the command of a server with &',
    ),
  ),
  ...hostEntries,
  congestion: v.pipe(
    v.optional(v.string()),
    v.description(
      'TCP congestion control of the node, such as reno. On a stack, it is for Linux programs and the default of tcp.congestion',
    ),
  ),
  machine: v.pipe(
    v.optional(
      v.union(
        [
          v.pipe(
            v.number(),
            v.integer('must be a whole number'),
            v.minValue(1, 'machines are counted from 1'),
          ),
          v.pipe(v.string(), v.nonEmpty('must not be empty')),
        ],
        "must be a machine's number or name",
      ),
    ),
    v.description(
      'The machine that runs this node under "lab up --on": a number from 1, or a host exactly as in --on ' +
        'ssh:a,b. Nodes without this key are spread in equal blocks, in the order of the file',
    ),
  ),
  depends_on: v.pipe(
    v.optional(byName(v.string(), condition)),
    v.description('Nodes to wait for before this node starts: {n1: healthy} or {n1: started}'),
  ),
}

const endModules = v.optional(v.array(moduleSchema))

const directionKeys = {
  from: v.pipe(
    v.optional(
      byName(
        v.string(),
        v.strictObject({
          impair: v.pipe(
            v.optional(impairSchema),
            v.description(
              "Impairments of the packets that this node sends. They override the link's values key by key",
            ),
          ),
          modules: v.pipe(
            endModules,
            v.description(
              'Modules that see only the packets that this node sends, as outgoing (write-side) packets',
            ),
          ),
        }),
      ),
    ),
    v.description('Settings for one direction, by the name of the sending node'),
  ),
  at: v.pipe(
    v.optional(
      byName(
        v.string(),
        v.strictObject({
          modules: v.pipe(
            endModules,
            v.description("Modules on this node's interface, which see both directions"),
          ),
          mac: v.pipe(
            v.optional(macSchema),
            v.description('MAC address of the interface, such as "02:00:00:00:00:01"'),
          ),
          driver: v.pipe(
            v.optional(driverEntrySchema),
            v.description("The driver at this node's end, in place of the link's"),
          ),
        }),
      ),
    ),
    v.description('Settings for one end, by the name of its node'),
  ),
}

const longLink = v.strictObject({
  endpoints: v.pipe(
    v.tupleWithRest([v.string(), v.string()], v.string()),
    v.check(
      ends => ends.length === 2,
      'a link has two ends; for more, write {segment: NAME, members: [a, b, c]}',
    ),
    v.description('The two ends, each a node such as n1, or a node and its interface such as n1:eth1'),
  ),
  name: v.pipe(
    v.optional(name),
    v.description('Name of the link. The default is made from its nodes, as in n1--n2'),
  ),
  driver: v.pipe(
    v.optional(driverEntrySchema),
    v.description(
      'A driver of your own for both ends, such as a bond: its name, its file, or {name: {options}}',
    ),
  ),
  lower: v.optional(lowerSchema),
  ...linkEntries,
  ...directionKeys,
})

const segment = v.strictObject({
  segment: v.pipe(name, v.description('Name of a shared medium')),
  members: v.pipe(
    v.array(v.string()),
    v.description('Two or more nodes. You can use a range such as n1..25'),
  ),
  ...linkEntries,
  ...directionKeys,
})

const pool = v.strictObject({
  ipv4: v.pipe(v.optional(cidr), v.description('IPv4 prefix of the pool, as 10.99.0.0/16')),
  ipv6: v.pipe(v.optional(cidr), v.description('IPv6 prefix of the pool, as fd99::/16')),
})

const linkDefaults = v.strictObject(linkDefaultEntries)

const SHARING_FORMS = `must be true, false, or a number of processes from 1 to ${NODES_MAX}`

const labEntries = {
  version: v.pipe(v.literal(1), v.description('Version of this format')),
  name: v.pipe(
    name,
    v.description(
      'Name of the lab: 1 to 15 lower-case letters, digits and inner dashes. Its namespaces are named LAB-NODE',
    ),
  ),
  seed: v.pipe(
    v.optional(v.pipe(v.number(), v.safeInteger(), v.minValue(0)), 1),
    v.description('Random seed for loss and jitter on the links'),
  ),
  mode: v.pipe(
    v.optional(v.picklist(['netns', 'inproc', 'sim']), 'netns'),
    v.description(
      'netns runs the nodes as processes in network namespaces. inproc runs all nodes in one process. ' +
        'sim runs them in one process in virtual time',
    ),
  ),
  ethernet: v.pipe(
    v.optional(v.boolean()),
    v.description(
      'Nodes find their neighbours by ARP and neighbour discovery, and may share subnets and switches (false)',
    ),
  ),
  shareProcesses: v.pipe(
    v.optional(
      v.union(
        [
          v.boolean(),
          v.pipe(
            v.number(),
            v.integer(SHARING_FORMS),
            v.minValue(1, SHARING_FORMS),
            v.maxValue(NODES_MAX, SHARING_FORMS),
          ),
        ],
        SHARING_FORMS,
      ),
    ),
    v.description(
      'Number of processes that the stacks share, or true for one per core (false). Only in the mode netns',
    ),
  ),
  view: v.pipe(
    v.optional(
      v.strictObject({
        plumbing: v.pipe(
          v.optional(v.string()),
          v.description('Node whose plumbing the web UI shows first, in place of the map'),
        ),
        watch: v.pipe(
          v.optional(v.boolean()),
          v.description(
            'Restart the lab whenever you save this file, one of its modules or services, or a file that they import (false)',
          ),
        ),
      }),
    ),
    v.description('Settings for "putnext view". "watch" applies only if that command starts the lab'),
  ),
  shareModules: v.pipe(
    v.optional(v.boolean()),
    v.description(
      'With shareProcesses, nodes with your modules share too, and so share the top-level variables of these files (false)',
    ),
  ),
  uplink: v.pipe(
    v.optional(
      v.union(
        [
          name,
          v.strictObject({
            node: v.pipe(name, v.description('The node with the uplink')),
            via: v.pipe(
              v.picklist(['gateway', 'nat']),
              v.description(
                "gateway relays traffic through the host's sockets. nat masquerades it, and needs root",
              ),
            ),
            subnet: v.optional(
              v.pipe(
                v.string(),
                v.regex(/^(\d+\.){3}0\/24$/, 'must be a /24, as 192.168.99.0/24'),
                v.description(
                  'A /24 for the addresses between the node and the host. By default, Putnext picks a free one',
                ),
              ),
            ),
          }),
        ],
        'must be a node, or {node: NODE, via: gateway} or {node: NODE, via: nat}',
      ),
    ),
    v.description(
      "The node that connects the lab to the host's network. Through that node, all nodes can reach " +
        'whatever the host can reach',
    ),
  ),
  routing: routingSchema,
  multipath: multipathSchema,
  addressing: v.pipe(
    v.optional(
      v.strictObject({
        nodes: v.pipe(v.optional(pool), v.description('The pool for the subnets of nodes')),
        links: v.pipe(v.optional(pool), v.description('The pool for the subnets of links')),
        segments: v.pipe(v.optional(pool), v.description('The pool for the subnets of segments')),
      }),
    ),
    v.description('Address pools from which the subnets are taken'),
  ),
  variables: v.pipe(
    v.optional(namedTexts),
    v.description(
      'Variables and their default values. $NAME in this file is replaced by the value, which --set can override',
    ),
  ),
  modules: v.pipe(
    v.optional(
      v.union([v.array(v.pipe(v.string(), v.nonEmpty())), v.strictObject(signedEntries)], MODULES_FORMS),
    ),
    v.description(
      'Module files (relative to this file) or packages that all stacks load. You can then push the ' +
        'modules by name. With {trusted, files} the stacks run only signed code',
    ),
  ),
  autopush: v.pipe(
    autopush,
    v.description(
      'Modules to push, in order, onto every new stream of a driver. The keys are tcp, udp, icmp and the ' +
        'link driver, which is tap in namespaces, and wire in one process. On links, they see IP packets, or frames in an Ethernet lab',
    ),
  ),
  verify: v.pipe(
    v.optional(v.boolean()),
    v.description('Report each module on a link that passes on a wrong length or checksum (false)'),
  ),
  expect: v.pipe(
    v.optional(v.array(v.picklist([...DEVIATION_KINDS, 'ignored']))),
    v.description(
      'Kinds of deviation that the lab asks for, such as [memory] in a test of exhausted memory. They ' +
        'neither fail a run nor cause a warning. "ignored" lets the lab run with settings that cannot act in this mode',
    ),
  ),
}

const linksAndEvents = {
  links: v.pipe(
    v.optional(v.array(v.union([v.pipe(v.string(), v.description('n1 -- n2')), longLink, segment])), []),
    v.maxLength(LINKS_MAX),
    v.description(
      'Links and segments. Each is "n1 -- n2", a map with endpoints, or a map with segment and members',
    ),
  ),
  events: v.pipe(
    v.optional(v.pipe(v.array(byName(v.string(), v.string(), EVENT_FORM)), v.maxLength(EVENTS_MAX))),
    v.description(
      'Scheduled faults and workloads, as [at 5s: cut n1--n2]. A simulation runs them, and so does "lab ' +
        'up --play"',
    ),
  ),
}

type OutputOf<Entries extends v.ObjectEntries> = v.InferOutput<v.StrictObjectSchema<Entries, undefined>>

export interface NodeInput extends OutputOf<typeof nodeEntries> {}
/** A checked lab file. A feature extends it with its own keys. @typeParam OnNodes - its keys on nodes */
export interface LabInput<OnNodes = unknown> extends OutputOf<typeof labEntries & typeof linksAndEvents> {
  readonly nodes: Readonly<Record<string, (NodeInput & OnNodes) | null>>
  readonly defaults?:
    | {
        readonly node?: NodeInput | undefined
        readonly link?: v.InferOutput<typeof linkDefaults> | undefined
      }
    | undefined
}

/** Makes the schema of a lab file with further keys, at its top level and on its nodes. */
type InputOf<Entries extends v.ObjectEntries> = v.InferInput<v.StrictObjectSchema<Entries, undefined>>
/** The keys that features add. Their values are checked when the lab is read. */
type AddedKeys<Keys extends PropertyKey> = { [Key in Keys]?: unknown }

type WrittenNode = InputOf<typeof nodeEntries> &
  AddedKeys<'labels' | 'audit' | 'centre' | 'cluster' | 'power' | 'transport' | 'trust'>
type WrittenLink = v.InferInput<typeof linkDefaults>
type TopEntries = typeof labEntries & typeof linksAndEvents

/** The content of a lab file, as a program writes it. `version` and `name` may be left out. See docs/guides/labs.md. */
export type LabFileInput = Partial<InputOf<TopEntries>> &
  AddedKeys<'audit' | 'centre' | 'cluster' | 'stateMachines' | 'transport' | 'trust'> & {
    /** The settings of each node, by its name. */
    nodes: Record<string, WrittenNode | null>
    /** Settings for all nodes and all links. */
    defaults?: { node?: WrittenNode; link?: WrittenLink }
  }

export function labSchemaWith(atTop: readonly KeySet[], onNodes: readonly KeySet[]) {
  const node = v.strictObject(withKeys(nodeEntries, onNodes))
  const nodes = v.pipe(
    byName(nameOrRange, v.nullable(node)),
    v.minEntries(1),
    v.maxEntries(NODES_MAX),
    v.description('The settings of each node, by its name or by a range such as n1..25'),
  )
  const defaults = v.pipe(
    v.optional(
      v.strictObject({
        node: v.pipe(v.optional(node), v.description('Defaults for the keys of nodes')),
        link: v.pipe(v.optional(linkDefaults), v.description('Defaults for the keys of links')),
      }),
    ),
    v.description('Settings for all nodes and all links'),
  )
  return v.strictObject(withKeys({ ...labEntries, defaults, nodes, ...linksAndEvents }, atTop))
}

export type LinkInput = LabInput['links'][number]
export type ImpairInput = v.InferOutput<typeof impairSchema> & { traceData?: string | undefined }
