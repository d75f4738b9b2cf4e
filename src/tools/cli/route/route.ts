/** `putnext route`: shows and changes the routes of a stack or a kernel host. */

import { isIP } from 'node:net'
import { interfaceOf, resolveRoute } from '../../../lab/file/expand/routes.ts'
import { openLab } from '../../../lab/kinds/open-lab.ts'
import { linkOfRoute } from '../../../lab/kinds/route-link.ts'
import { kernelMetric } from '../../../lab/netns/route-plan.ts'
import { LabDirectory } from '../../../lab/state/lab-directory.ts'
import { resolveLabNode } from '../../../lab/state/targets.ts'
import { asHostRoute, cidrAddress, familyOf, isCidr, subnetOf } from '../../../lab/topology/addressing.ts'
import { type LabNode, linksOf, nodeOf, type Topology } from '../../../lab/topology/topology.ts'
import { knownNodes } from '../../../node/base/find-node.ts'
import { stateDirectory } from '../../../node/base/state-dir.ts'
import type { RouteConfig } from '../../../node/config/schema.ts'
import type { Features } from '../../../node/features.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { didYouMean } from '../../../stack/base/text/did-you-mean.ts'
import { tableText } from '../../../stack/base/text/table.ts'
import type { CommandRun, Invocation } from '../command.ts'
import { UsageError } from '../exit-codes.ts'
import { nodeClient } from '../remote/node-target.ts'
import { kernelTable, type RouteSource, type RouteView, stackTable } from './tables.ts'

export const ACTIONS = ['list', 'get', 'add', 'remove']

interface NodeInLab {
  readonly lab: Topology
  readonly node: LabNode
}

function findInLab({ args, host }: Invocation): NodeInLab | null {
  const word = args.required('NODE')
  if (!word.includes('/') && knownNodes(host.env).includes(word)) return null
  const state = stateDirectory(host.env)
  try {
    const target = resolveLabNode(word, state)
    const lab = new LabDirectory(target.lab, state).readTopology()!
    return { lab, node: nodeOf(lab, target.name) }
  } catch (error) {
    if (error instanceof StackError && error.code === 'ERR_NOT_FOUND') return null
    throw error
  }
}

export const route: CommandRun = async invocation => {
  const { args, out, host } = invocation
  const action = args.optional('ACTION') ?? 'list'
  const to = args.optional('TO')
  const options = {
    via: args.string('via'),
    link: args.string('link'),
    metric: args.number('metric'),
    type: args.string('type') as RouteConfig['type'],
  }
  const isChange = action === 'add' || action === 'remove'
  if (!ACTIONS.includes(action))
    throw new UsageError(`there is no action "${action}"`, didYouMean(action, ACTIONS))
  if ((action === 'list') !== (to === undefined))
    throw new UsageError(`${action} takes ${to ? 'no' : 'a'} destination`)
  if (!isChange && Object.values(options).some(value => value !== undefined))
    throw new UsageError('--via, --link, --metric and --type are for add and remove')
  if (options.type && (options.via || options.link))
    throw new UsageError('a blackhole has no --via or --link')
  const labNode = findInLab(invocation)
  if (action === 'add' && !options.via && !options.type) options.link ||= onlyLink(labNode)
  const isOfLab = labNode !== null && labNode.node.kind === 'linux'
  const features = await invocation.host.features()
  const lab = isOfLab ? await openLab(features, labNode.lab.name, stateDirectory(host.env)) : null
  const reexecCode = lab && (await lab.enter(invocation, { node: labNode!.node.name }))
  if (reexecCode !== null) return reexecCode
  const namespaces = lab?.namespaces()
  const table = namespaces ? kernelTable(namespaces, labNode!.node.name) : stackTable(nodeClient(invocation))
  if (!isChange) return await show(invocation, table, to && resolveAddress(to, labNode))
  const wanted = resolveNames(features, { ...options, to: parseDestination(to!, options.via) }, labNode)
  await (action === 'add' ? add : remove)(table, wanted)
  out.note(`${action === 'add' ? 'added' : 'removed'} the ${table.name}'s route to ${wanted.to}`)
  out.report({ action, table: table.name, route: wanted })
  return
}

/** @throws UsageError unless the node is in a lab, and has one link */
function onlyLink(labNode: NodeInLab | null): string {
  const [link, other] = labNode === null ? [] : linksOf(labNode.lab, labNode.node.name)
  if (link === undefined || other !== undefined) throw new UsageError('add needs --via or --link')
  return link.name
}

function resolveAddress(word: string, labNode: NodeInLab | null): string {
  const address = isIP(word) ? word : labNode?.lab.nodes.find(({ name }) => name === word)?.addresses[0]
  if (address === undefined)
    throw new UsageError(`"${word}" is neither an address nor a node of the same lab`)
  return cidrAddress(address)
}

function parseDestination(word: string, via = ''): string {
  if (word === 'default') return familyOf(via) === 6 ? '::/0' : '0.0.0.0/0'
  const prefix = isIP(word) ? asHostRoute(word) : word
  if (!isCidr(prefix))
    throw new UsageError(`"${word}" is not a prefix`, 'as 10.9.0.0/16, fd09::/64 or default')
  return subnetOf(prefix)
}

/** Replaces the names of a lab's nodes and links. Other addresses and interfaces are left to the table to judge. */
function resolveNames(features: Features, route: RouteConfig, labNode: NodeInLab | null): RouteConfig {
  if (labNode === null || (!route.via && !route.link)) return route
  const { lab, node } = labNode
  try {
    const found = resolveRoute(features, lab, node.name, route)[0]!
    return { ...route, via: found.via, link: linkOfRoute(lab, node.name, found) }
  } catch (error) {
    if (route.via && !isIP(route.via)) throw new StackError('ERR_BAD_ARGUMENT', (error as Error).message)
    return { ...route, link: route.link && (interfaceOf(lab, node.name, route.link) ?? route.link) }
  }
}

const metricIn = ({ name }: RouteSource, to: string, metric = 0): number =>
  name === 'kernel' ? kernelMetric(to, metric) : metric

async function add(table: RouteSource, route: RouteConfig): Promise<void> {
  const metric = metricIn(table, route.to, route.metric)
  // A stack would accept it, and go on using the older one.
  if ((await table.read()).some(one => one.prefix === route.to && one.metric === metric && !one.owner))
    throw new StackError('ERR_ALREADY', `there is a route to ${route.to} with this metric`, {
      hint: 'remove it first, or give the new one another --metric',
    })
  await table.change('add', { ...route, metric })
}

/** Removes the best route that matches, as Linux does. */
async function remove(table: RouteSource, { to, via, link, metric, type }: RouteConfig): Promise<void> {
  const matches = (one: RouteView): boolean =>
    one.prefix === to &&
    (via ?? one.gateway) === one.gateway &&
    (type ?? one.type) === one.type &&
    (link ?? one.interface) === one.interface &&
    [metric ?? one.metric, metricIn(table, to, metric)].includes(one.metric)
  const all = (await table.read()).filter(matches)
  const found = all.find(one => !one.owner) ?? all[0]
  if (found === undefined)
    throw new StackError('ERR_NOT_FOUND', `there is no such route to ${to}`, {
      hint: '"putnext route NODE" lists them',
    })
  if (found.owner)
    throw new StackError(
      'ERR_NOT_SUPPORTED',
      `the route to ${to} belongs to the ${found.origin} ${found.owner}`,
      {
        hint: 'a route that you add with the same prefix and metric wins over it',
      },
    )
  const nextHop =
    found.type === 'blackhole'
      ? { type: 'blackhole' as const }
      : { via: found.gateway, link: found.interface }
  await table.change('remove', { to, ...nextHop, metric: found.metric })
}

async function show({ args, out }: Invocation, table: RouteSource, to?: string): Promise<undefined> {
  const routes = (await table.read(to)).map(one => ({ table: table.name, ...one }))
  if (to && routes.length === 0)
    throw new StackError('ERR_NETWORK_UNREACHABLE', `${args.required('NODE')} has no route to ${to}`)
  const rows = routes.map(one => {
    const state = !one.usable ? ', link down' : one.gatewayDead ? ', next hop dead' : ''
    return [
      one.table,
      one.prefix,
      one.gateway ?? one.type ?? '-',
      one.interface ?? '-',
      String(one.metric),
      (one.owner ?? one.origin) + state,
    ]
  })
  out.report(
    { routes },
    tableText([['TABLE', 'TO', 'VIA', 'LINK', 'METRIC', 'ORIGIN'], ...rows], out.columns),
  )
}
