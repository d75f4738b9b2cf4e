/** `putnext cluster status` and `watch`: members that share work. */

import { Cluster } from '../../../distributed/cluster/cluster.ts'
import {
  type ClusterReport,
  describeCluster,
  type MemberReport,
} from '../../../distributed/cluster/describe.ts'
import { CLUSTERS, clusterKeys } from '../../../distributed/cluster/names.ts'
import type { RpcCaller } from '../../../distributed/rpc/stub-types.ts'
import { XdrBytes } from '../../../distributed/rpc/xdr/bytes.ts'
import { StoreClient } from '../../../distributed/store/client/client.ts'
import { endOfPrefix } from '../../../distributed/store/client/text-keys.ts'
import { StoreV1Client } from '../../../distributed/store/protocol/store-types.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { tableText } from '../../../stack/base/text/table.ts'
import type { CommandRun, Invocation } from '../../../tools/cli/command.ts'
import { UsageError } from '../../../tools/cli/exit-codes.ts'
import { nodeClient } from '../../../tools/cli/remote/node-target.ts'
import { followedStore, storeCallerOf } from '../../shared/cli/remote/node-store.ts'
import { NodeStoreCaller } from '../../shared/cli/remote/node-store-caller.ts'
import { retryDuringStartup } from '../../shared/cli/remote/starting-node.ts'
import type { ProductStatus } from '../../shared/product-types.ts'

/** Maximum pieces of work listed per member. */
const WORK_SHOWN = 8
const STORE_HINT = "the node's cluster.store or services.member.store has the address of the cluster's store"
/** Time in ms to wait for a member to join. The member keeps retrying, because its store may start later. */
const JOIN_MS = 10_000
const HOW_TO_JOIN =
  'a node joins one if its file has cluster: {name: NAME, store: ADDRESS} and services: [member]'

export interface FoundCluster {
  readonly name: string
  readonly store: StoreClient
  readonly cluster: Cluster
}

export const clusterStatus: CommandRun = async invocation => {
  const { name, cluster } = await findCluster(invocation)
  const reported = describeCluster(cluster)
  invocation.out.report({ cluster: name, ...reported }, () =>
    formatClusterReport(name, reported, invocation.out.columns),
  )
}

export const clusterWatch: CommandRun = async invocation => {
  const { out, signal } = invocation
  const { name, store, cluster } = await findCluster(invocation, caller => followedStore(caller, invocation))
  let last = ''
  const report = (): void => {
    const reported = describeCluster(cluster)
    const text = formatClusterReport(name, reported, invocation.out.columns)
    if (text !== last) out.record({ cluster: name, ...reported }, last === '' ? text : `\n${text}`)
    last = text
  }
  report()
  for await (const change of store.watch(cluster.keys.prefix, cluster.revision + 1n)) {
    cluster.apply(change)
    report()
    if (signal.aborted) return
  }
}

const plainStore = (caller: RpcCaller): StoreClient => new StoreClient(new StoreV1Client(caller))

/** Reads the cluster's current state from its store. In a replicated store, any member can name the leader. */
export async function findCluster(invocation: Invocation, clientOf = plainStore): Promise<FoundCluster> {
  const node = nodeClient(invocation)
  const { services, uptimeSeconds }: ProductStatus = await node.status()
  const { cluster = null, store = [], port = 0 } = services.member ?? {}
  const given = invocation.args.string('cluster') ?? cluster
  const { signal } = invocation
  // An explicit port refers to the node's own store.
  if (store.length === 0 || invocation.args.number('port') !== undefined)
    return retryDuringStartup({ uptimeSeconds, signal }, () =>
      read(clientOf(storeCallerOf(invocation)), given),
    )
  const waitOptions = { uptimeSeconds, signal, minMs: given === cluster ? JOIN_MS : 0 }
  const caller = new NodeStoreCaller(node, { addresses: store, port, hint: STORE_HINT }, signal)
  const found = clientOf(caller)
  return retryDuringStartup(waitOptions, () => read(found, given))
}

/** Finds a cluster's store, even if the cluster does not exist yet. A member node reports its own cluster and store. */
export async function findClusterStore(invocation: Invocation): Promise<Omit<FoundCluster, 'cluster'>> {
  const { args, signal } = invocation
  const node = nodeClient(invocation)
  const { services }: ProductStatus = await node.status()
  const { cluster: name, store = [], port } = services.member ?? {}
  const isExplicit = args.string('cluster') !== undefined || args.number('port') !== undefined
  if (name === undefined || port === undefined || store.length === 0 || isExplicit)
    return findCluster(invocation)
  const caller = new NodeStoreCaller(node, { addresses: store, port, hint: STORE_HINT }, signal)
  return { name, store: plainStore(caller) }
}

async function read(store: StoreClient, given: string | null): Promise<FoundCluster> {
  const name = given ?? (await soleClusterName(store))
  const cluster = new Cluster(clusterKeys(name), new XdrBytes())
  const { prefix } = cluster.keys
  const { revision, range } = await store.look({ key: prefix, end: endOfPrefix(prefix) })
  if (range.values.length === 0)
    throw new StackError('ERR_NOT_FOUND', `the store knows no cluster ${name}`, { hint: HOW_TO_JOIN })
  cluster.load(range.values, revision)
  return { name, store, cluster }
}

/**
 * Returns the name of the store's only cluster.
 * @throws StackError `ERR_NOT_FOUND` if there is none, UsageError if there are several
 */
async function soleClusterName(store: StoreClient): Promise<string> {
  const { values } = await store.list(CLUSTERS, { keysOnly: true })
  const names = new Set(values.map(({ key }) => key.split('/')[1]!))
  const [name] = names
  if (name === undefined)
    throw new StackError('ERR_NOT_FOUND', 'the store has no cluster', { hint: HOW_TO_JOIN })
  if (names.size > 1)
    throw new UsageError(
      `the store has several clusters: ${[...names].join(', ')}`,
      'choose one: --cluster NAME',
    )
  return name
}

function formatClusterReport(
  name: string,
  { view, master, members, delegates, waiting }: ClusterReport,
  width: number,
): string {
  const lines = [`${name}: view ${view}, ${master === null ? 'no master' : `master ${master}`}`]
  if (members.length > 0) lines.push(tableText(members.map(memberRow), width, { hasHead: false }))
  for (const { name: member, troubles = [] } of members)
    for (const problem of troubles) lines.push(`${member} is unhealthy: ${problem}`)
  for (const [group, member] of Object.entries(delegates))
    lines.push(`${member} assigns the work of ${group}`)
  if (waiting.length > 0) lines.push(`no member does ${formatWorkList(waiting)}`)
  return lines.join('\n')
}

function memberRow({ name, address, is, latencyMs, drops, work }: MemberReport): string[] {
  const marks = drops === 0 ? is : [...is, `dropped out ${drops === 1 ? 'once' : `${drops} times`}`]
  const latency = latencyMs === null ? '' : `${latencyMs.toFixed(1)} ms`
  return [
    name,
    address,
    latency,
    marks.join(', ') || 'healthy',
    work.length === 0 ? 'no work' : formatWorkList(work),
  ]
}

function formatWorkList(names: readonly string[]): string {
  const more = names.length - WORK_SHOWN
  return [...names.slice(0, WORK_SHOWN), ...(more > 0 ? [`and ${more} more`] : [])].join(' ')
}
