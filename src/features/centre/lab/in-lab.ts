/** The key `centre` of lab files, which makes the other stacks managed nodes. */

import { resolve } from 'node:path'
import * as v from 'valibot'
import { labelsSchema } from '../../../distributed/serving/label-options.ts'
import { CENTRE_KEYS_RULE, RAFT_RULE } from '../../../distributed/store/protocol/port.ts'
import { readKeyWord } from '../../../distributed/trust/signatures/encoded-key.ts'
import type { LabHooks, LabParseContext } from '../../../lab/lab-feature.ts'
import { cidrAddress } from '../../../lab/topology/addressing.ts'
import type { ReportDiagnostic } from '../../../lab/topology/diagnostics.ts'
import { capabilitiesOf } from '../../../lab/topology/mode.ts'
import type { LabInput } from '../../../lab/topology/schema.ts'
import { joinHostPort } from '../../../stack/base/address/hosts.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { suggestion } from '../../../stack/base/text/did-you-mean.ts'
import type { ProductLabNode } from '../../shared/product-types.ts'
import { localMachines, type StateMachineEntries } from '../../state-machine/service/options.ts'
import { centreAddresses, centreList, centreSchema, followerEntries } from '../options.ts'

const centreSettings = v.strictObject({
  nodes: v.pipe(centreAddresses, v.description('The node that has services.centre, or several')),
  directory: v.pipe(
    v.optional(v.pipe(v.string(), v.nonEmpty('must be a directory'))),
    v.description(
      'Keeps the images of each node in DIRECTORY/NODE. By default, the images are discarded when the lab ends',
    ),
  ),
  ...followerEntries,
})

const labCentreSchema = v.pipe(
  v.union([v.string(), centreList, centreSettings], 'must be a node, a list of them, or {nodes, trusted}'),
  v.description('The node that has services.centre, or several. All other stacks follow it'),
)

type CentreSettings = v.InferOutput<typeof centreSettings>

interface KeysOnNodes {
  readonly labels?: v.InferOutput<typeof labelsSchema> | undefined
  readonly centre?: boolean | undefined
}

interface LabWithCentre extends LabInput<KeysOnNodes> {
  readonly centre?: v.InferOutput<typeof labCentreSchema> | undefined
}

const follows = v.pipe(
  v.boolean(),
  v.description("false: the stack does not follow the lab's centre. true: a centre follows it, too"),
)

export const centreInLab: LabHooks<LabWithCentre> = {
  labKeys: { keys: { centre: labCentreSchema }, keysBefore: 'audit' },
  labNodeKeys: {
    keys: { labels: labelsSchema, centre: follows },
    keysBefore: 'ports',
    actOn: 'stacks',
    merged: ['labels'],
  },
  // Only a node in its own process has a supervisor that watches its heartbeat.
  ignoredInLab: ({ centre }, mode) =>
    !capabilitiesOf({ mode }).hasNodeProcesses && typeof centre === 'object' && 'hangMs' in centre
      ? [{ path: ['centre', 'hangMs'], message: `has no effect in mode ${mode}; it needs --mode netns` }]
      : [],
  placeInLab: withCentreKeys,
  inNodeFile: ({ centre }: ProductLabNode) => (centre === undefined ? undefined : { centre }),
  untilServing: ({ centre }: ProductLabNode, control) =>
    centre === undefined ? undefined : control.announced(),
  supervision: {
    key: 'centre',
    keysOf(node: ProductLabNode, { folder }) {
      if (node.centre === undefined) return undefined
      const centre = v.parse(centreSchema, node.centre)
      return { centre: { ...centre, directory: centre.directory ?? folder(`${node.name}.images`) } }
    },
    load: async () => (await import('../managed/supervised-node.ts')).SupervisedNode,
  },
}

/** Gives each managed node the key `centre` of its node file. */
function withCentreKeys(
  nodes: readonly ProductLabNode[],
  { input, directory: base, complain, folderOf }: LabParseContext<LabWithCentre>,
): readonly ProductLabNode[] {
  const given = input.centre ?? []
  const written: Partial<CentreSettings> =
    typeof given === 'string' || Array.isArray(given) ? { nodes: given } : given
  const { nodes: named = [], directory, trusted, ...times } = written
  const centres = [named].flat()
  const address = centres.map(name => resolveCentre(name, nodes, complain))
  const keys = trusted && { trusted: trusted.map(key => loadKey(key, base, complain)) }
  const withKeys = (node: ProductLabNode): ProductLabNode => {
    const { centre } = node.services
    if (keys === undefined || !centre) return node
    return {
      ...node,
      services: { ...node.services, centre: { ...keys, ...(typeof centre === 'object' ? centre : {}) } },
    }
  }
  return withStoreRules(nodes, complain)
    .map(withKeys)
    .map(given => {
      const node = withBootDefaults(given, { centre: address, ...keys }, key => loadKey(key, base, complain))
      const { centre: isWanted, labels } = input.nodes[node.name] ?? {}
      const isManaged =
        centres.length > 0 && node.kind === 'stack' && (isWanted ?? !centres.includes(node.name))
      if (isManaged) {
        const folder = directory === undefined ? {} : { directory: resolve(base, directory, folderOf(node)) }
        return { ...node, centre: { address, labels: labels ?? {}, ...folder, ...keys, ...times } }
      }
      if (isWanted === true || labels !== undefined)
        complain(
          ['nodes', node.name, isWanted === true ? 'centre' : 'labels'],
          centres.length === 0
            ? 'the lab has no centre: write "centre: NODE" at the top level of the lab file'
            : `${node.name} does not follow the centre: only a stack can, and a centre only with "centre: true"`,
        )
      return node
    })
}

/** Under `trust`, the stores of a lab with centres admit them to their keys, and only each other as members. */
function withStoreRules(
  nodes: readonly ProductLabNode[],
  report: LabParseContext['complain'],
): readonly ProductLabNode[] {
  if (!nodes.some(({ services }) => services['centre'])) return nodes
  const nodesWith = (...names: string[]): string[] =>
    nodes.flatMap(({ name, services }) => (names.some(one => services[one]) ? `node:${name}` : []))
  // The authority changes passwords.
  const rules = {
    [CENTRE_KEYS_RULE]: ['group:root', ...nodesWith('centre', 'authority')],
    [RAFT_RULE]: nodesWith('store'),
  }
  for (const node of nodes)
    if (node.trust && node.services['store'] && node.trust.allow?.[RAFT_RULE] === undefined)
      checkRaftPeers(node, nodes, report)
  return nodes.map(node =>
    node.trust && node.services['store']
      ? { ...node, trust: { ...node.trust, allow: { ...rules, ...node.trust.allow } } }
      : node,
  )
}

const machinesOf = ({ services }: ProductLabNode): string[] =>
  localMachines((services['stateMachines'] || {}) as StateMachineEntries).map(([name]) => name)

/** A state machine shares the rule `raft` with the store. Widening it would give away the centre's keys unasked. */
function checkRaftPeers(
  node: ProductLabNode,
  nodes: readonly ProductLabNode[],
  report: LabParseContext['complain'],
): void {
  for (const machine of machinesOf(node)) {
    const denied = nodes.filter(other => !other.services['store'] && machinesOf(other).includes(machine))
    if (denied.length === 0) continue
    report(
      ['nodes', node.name],
      `${node.name} has a store, so it admits only nodes with a store as members, and ${machine} also runs on ${denied.map(({ name }) => name).join(', ')}: ` +
        `run ${machine} on nodes without a store, or list all members in trust.allow.${RAFT_RULE} of ${node.name}, which lets them control the store too`,
    )
  }
}

/** Machines that boot from a node follow the lab's centre, unless `services.boot` names another. */
function withBootDefaults(
  node: ProductLabNode,
  defaults: object,
  readKey: (key: string) => string,
): ProductLabNode {
  const { boot } = node.services
  if (typeof boot !== 'object' || boot === null) return node
  const own =
    boot['trusted'] === undefined ? {} : { trusted: [boot['trusted']].flat().map(String).map(readKey) }
  return { ...node, services: { ...node.services, boot: { ...defaults, ...boot, ...own } } }
}

/** Text that cannot be a node's name is the address of a centre outside the lab. */
function resolveCentre(name: string, nodes: readonly ProductLabNode[], report: ReportDiagnostic): string {
  const node = nodes.find(each => each.name === name)
  if (node === undefined) {
    const names = nodes.map(each => each.name)
    if (!/[.:]/.test(name)) report(['centre'], `there is no node ${name}${suggestion(name, names)}`)
    return name
  }
  const { centre } = node.services
  if (!centre) report(['centre'], `${name} has no centre: add centre: true to its services`)
  const address = cidrAddress(node.addresses[0] ?? name)
  const port = typeof centre === 'object' ? centre['port'] : undefined
  return port === undefined ? address : joinHostPort(address, `${port}`)
}

function loadKey(key: string, base: string, report: ReportDiagnostic): string {
  try {
    return readKeyWord(key, base)
  } catch (error) {
    if (!(error instanceof StackError)) throw error
    report(['centre', 'trusted'], error.message)
    return key
  }
}
