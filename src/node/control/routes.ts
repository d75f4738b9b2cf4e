/** The routing table of the control port. */

import type { Duplex } from 'node:stream'
import type { GenericSchema } from 'valibot'
import { balancerOf, changeFarm } from '../../distributed/parts/balancer/control-farm.ts'
import {
  codeRequest,
  getAuthority,
  joinRequest,
  postCode,
  postJoin,
  postRevoke,
  revokeRequest,
} from '../../distributed/parts/trust/control-authority.ts'
import { StackError } from '../../stack/base/errors.ts'
import { checkNodeConfig } from '../config/config.ts'
import { nameServersOf } from '../dns/name-servers.ts'
import { isWireguard, loadWireguard } from '../links/links.ts'
import type { Node } from '../node.ts'
import { copyTotals } from '../plumbing/copy-totals.ts'
import { injectPackets } from '../plumbing/inject.ts'
import type { ReadingTopic } from '../processors/readings.ts'
import { METRICS_CONTENT_TYPE } from '../services/metrics/declaration.ts'
import { withoutSecrets } from '../services/option-effects.ts'
import { takeOver } from '../take-over.ts'
import { postCapture, startCapture, stopCapture } from './capture.ts'
import type { ControlContext } from './context.ts'
import { postPing, postReach } from './ping.ts'
import { changePlumbing, impairLink } from './plumbing.ts'
import {
  type ConfigRequest,
  captureRequest,
  captureStopRequest,
  configRequest,
  type FarmRequest,
  type FaultRequest,
  farmRequest,
  faultRequest,
  filterRequest,
  filterTraceRequest,
  type InjectRequest,
  injectRequest,
  iperfRequest,
  type PlumbingRequest,
  type ProgramsRequest,
  pingRequest,
  plumbingRequest,
  programsRequest,
  reachRequest,
  rpcRequest,
  serveRequest,
  tcpListenRequest,
} from './requests.ts'
import { postListen, upgradeToStream } from './tcp.ts'
import { upgradeToDatagrams } from './udp.ts'

export interface ControlRoute {
  readonly method: 'GET' | 'POST'
  readonly path: string
  /** Description shown in the list at `/` and in the manual. */
  readonly summary: string
  readonly schema?: GenericSchema
  /** @returns the JSON response, unless the handler wrote the response itself */
  readonly run: (context: ControlContext) => unknown
}

export const ROUTES: readonly ControlRoute[] = [
  { method: 'GET', path: '/', summary: 'this list', run: () => ({ routes: listRoutes() }) },
  {
    method: 'GET',
    path: '/status',
    summary: 'the node, its links and its network; ?only=services',
    run: ({ node, url }) =>
      url.searchParams.get('only') === 'services'
        ? { services: withoutSecrets(node.config.services, ['services']) }
        : readWhole(node, ['status'], () => node.status()),
  },
  {
    method: 'GET',
    path: '/access',
    summary: 'the ports of the node, the callers that each admits, and the ends of its certificates',
    run: async ({ node }) => (await import('../../distributed/parts/trust/access.ts')).describeAccess(node),
  },
  {
    method: 'GET',
    path: '/names',
    summary: 'names that the node knows, and its name servers',
    run: ({ node }) => ({ hosts: node.hosts, dns: nameServersOf(node.config, node.links.values()) }),
  },
  {
    method: 'GET',
    path: '/names/find',
    summary: 'addresses of ?name=NAME&family=4, as its name servers say; null if they do not answer',
    run: async ({ node, url: { searchParams } }) => {
      const family = Number(searchParams.get('family'))
      const asked = family === 4 || family === 6 ? family : 0
      return { addresses: await node.findName(searchParams.get('name') ?? '', asked) }
    },
  },
  {
    method: 'GET',
    path: '/plumbing',
    summary: 'every stream with its modules, their counters and settings',
    run: ({ node }) =>
      readWhole(node, ['streams'], () => ({ streams: node.plumbing(), modules: node.modules() })),
  },
  {
    method: 'POST',
    path: '/plumbing',
    summary: 'push, insert, remove, pop, configure, ioctl, load, reload',
    schema: plumbingRequest,
    run: ({ node, body }) => changePlumbing(node, body as PlumbingRequest),
  },
  {
    method: 'POST',
    path: '/inject',
    summary: 'packets for a joint of the plumbing',
    schema: injectRequest,
    run: ({ node, body }) =>
      node.whole?.inject(body as InjectRequest) ?? injectPackets(node.runtime, body as InjectRequest),
  },
  {
    method: 'GET',
    path: '/counters',
    summary: 'counters of IP, ICMP, UDP and TCP, services and this port, by part',
    run: ({ node, counters }) =>
      readWhole(node, ['counters'], () => ({ ...node.counters(), control: counters })),
  },
  {
    method: 'GET',
    path: '/copies',
    summary: 'bytes copied, by place, and bytes moved for programs',
    run: ({ node }) => readWhole(node, ['counters', 'copies'], () => copyTotals(node)),
  },
  {
    method: 'GET',
    path: '/audit',
    summary: 'the last entry of the audit log, and the names that a signed request needs',
    run: ({ node }) => {
      if (node.audit !== null) return node.audit.status
      throw new StackError('ERR_NOT_FOUND', `${node.name} keeps no audit log`, {
        hint: 'add audit: {directory: PATH} to its file',
      })
    },
  },
  { method: 'GET', path: '/metrics', summary: 'everything counted, as Prometheus text', run: getMetrics },
  { method: 'GET', path: '/events', summary: 'what happened; ?after=N, ?follow=1', run: getEvents },
  {
    method: 'GET',
    path: '/watch',
    summary: 'packets, steps of protocols and counts of links for "putnext view", as lines of JSON',
    run: async context => (await import('./watch.ts')).getWatch(context),
  },
  {
    method: 'GET',
    path: '/watch/plumbing',
    summary: 'adds the plumbing, with its messages and copies, to the watch ?id=ID',
    run: async context => (await import('./watch.ts')).getWatchPlumbing(context),
  },
  {
    method: 'POST',
    path: '/ping',
    summary: "echo requests through the node's stack; answers as lines of JSON",
    schema: pingRequest,
    run: postPing,
  },
  {
    method: 'POST',
    path: '/reach',
    summary: 'one echo request to each of many addresses, and how long the answers took',
    schema: reachRequest,
    run: postReach,
  },
  {
    method: 'POST',
    path: '/capture',
    summary: 'packets at a joint of the plumbing; the answer is a pcapng file',
    schema: captureRequest,
    run: postCapture,
  },
  {
    method: 'POST',
    path: '/capture/start',
    summary: 'the same into a file of the node',
    schema: captureRequest,
    run: startCapture,
  },
  {
    method: 'POST',
    path: '/capture/stop',
    summary: 'end a capture by its id',
    schema: captureStopRequest,
    run: stopCapture,
  },
  {
    method: 'POST',
    path: '/tcp/listen',
    summary: 'connections as they come, a line of JSON each; to be taken by GET /tcp?accept=ID',
    schema: tcpListenRequest,
    run: postListen,
  },
  {
    method: 'POST',
    path: '/serve',
    summary: 'an HTTP server for the files of a directory, as long as the client stays connected',
    schema: serveRequest,
    run: async context => (await import('./serve.ts')).postServe(context),
  },
  {
    method: 'POST',
    path: '/rpc',
    summary: 'remote procedure calls, results as lines of JSON',
    schema: rpcRequest,
    run: async context => (await import('../../distributed/parts/rpc/rpc-calls.ts')).postRpc(context),
  },
  {
    method: 'POST',
    path: '/iperf',
    summary: 'a throughput test, or a server for them; progress as lines of JSON',
    schema: iperfRequest,
    run: async context => (await import('./iperf.ts')).postIperf(context),
  },
  {
    method: 'POST',
    path: '/programs',
    summary: 'open the port for programs of other processes, if it is not; the answer has its path',
    schema: programsRequest,
    run: async ({ node, body }) => {
      const { path } = await node.openPrograms((body as ProgramsRequest).path)
      const { trust } = node.config
      const several = node.processors && { processors: node.processors.count }
      return { path, ...several, ...(trust && { trust: { plain: trust.plain ?? [] } }) }
    },
  },
  {
    method: 'POST',
    path: '/faults',
    summary: 'impair a link, or mend it',
    schema: faultRequest,
    run: ({ node, body }) => impairLink(node, body as FaultRequest),
  },
  {
    method: 'GET',
    path: '/filter',
    summary: 'the rules of the packet filter, with their counters; ?handles=1, ?link=LINK',
    run: async context => (await import('./filter.ts')).getFilter(context),
  },
  {
    method: 'POST',
    path: '/filter',
    summary: 'commands of nft for the packet filter: all take effect, or none',
    schema: filterRequest,
    run: async context => (await import('./filter.ts')).postFilter(context),
  },
  {
    method: 'POST',
    path: '/filter/trace',
    summary: 'the rules that take each packet, as lines of JSON',
    schema: filterTraceRequest,
    run: async context => (await import('./filter.ts')).postFilterTrace(context),
  },
  {
    method: 'GET',
    path: '/farm',
    summary: 'the backends behind the virtual addresses of a balancer, and the load of each',
    run: ({ node }) => balancerOf(node).status(),
  },
  {
    method: 'POST',
    path: '/farm',
    summary: 'drain, undrain, add or remove a backend',
    schema: farmRequest,
    run: ({ node, body }) => changeFarm(balancerOf(node), body as FarmRequest),
  },
  {
    method: 'GET',
    path: '/boot/leases',
    summary: 'the leases of a boot service, and the last step of each machine',
    run: ({ node }) => {
      if (node.boot !== null) return node.boot.list()
      throw new StackError('ERR_NOT_FOUND', `${node.name} runs no boot service`, {
        hint: 'a node does if its file has services: {boot: {directory: PATH}}',
      })
    },
  },
  {
    method: 'GET',
    path: '/authority',
    summary: 'the certificates and open codes of an authority',
    run: getAuthority,
  },
  {
    method: 'POST',
    path: '/authority/code',
    summary: 'make a one-time code for a node',
    schema: codeRequest,
    run: postCode,
  },
  {
    method: 'POST',
    path: '/authority/revoke',
    summary: 'revoke certificates',
    schema: revokeRequest,
    run: postRevoke,
  },
  {
    method: 'POST',
    path: '/join',
    summary: "join an authority through the node's stack; the answer has key and certificate",
    schema: joinRequest,
    run: postJoin,
  },
  {
    method: 'POST',
    path: '/config',
    summary: 'take over the links, routes and hosts of a changed node file',
    schema: configRequest,
    run: async ({ node, body }) => {
      const { config, reopen } = body as ConfigRequest
      const checked = checkNodeConfig(config)
      if (checked.links.some(isWireguard)) await loadWireguard()
      if (node.follower === null) takeOver(node, checked, reopen)
      else await node.follower.changeOwn(config as Record<string, unknown>, reopen)
      await node.whole?.applySettings(node.config, [])
      await node.whole?.confirmLinks()
      return { links: [...node.links.keys()] }
    },
  },
  {
    method: 'GET',
    path: '/names/announced',
    summary: 'answers when others find the services that this node announces',
    run: async ({ node }) => {
      await node.announced()
      return { announced: true }
    },
  },
  {
    method: 'POST',
    path: '/shutdown',
    summary: 'end in order',
    run: ({ shutdown }) => {
      shutdown()
      return { ending: true }
    },
  },
]

/** Handlers for `GET` with an `Upgrade`, by path. */
export const UPGRADES: ReadonlyMap<string, (node: Node, url: URL, socket: Duplex) => Promise<void>> = new Map(
  [
    ['/udp', upgradeToDatagrams],
    ['/tcp', upgradeToStream],
  ],
)

function listRoutes(): { method: string; path: string; summary: string }[] {
  return ROUTES.map(({ method, path, summary }) => ({ method, path, summary }))
}

/** Reads a node without making its first processor sleep until the others have reported. */
const readWhole = <Result>(
  { whole }: Node,
  topics: readonly ReadingTopic[],
  read: () => Result,
): Result | Promise<Result> => (whole === null ? read() : whole.during(topics, read))

async function getMetrics({ node, response }: ControlContext): Promise<void> {
  const text = await readWhole(node, ['metrics'], () => node.metrics())
  response.writeHead(200, { 'content-type': METRICS_CONTENT_TYPE })
  response.end(text)
}

/** Returns the retained events. With `follow`, also streams future ones, one JSON line each. */
async function getEvents({ node, url, response, signal }: ControlContext): Promise<unknown> {
  const after = Number(url.searchParams.get('after') ?? 0) || 0
  const events = node.events.since(after)
  if (url.searchParams.get('follow') === null) return { events }
  response.writeHead(200, { 'content-type': 'application/x-ndjson' })
  for (const event of events) response.write(`${JSON.stringify(event)}\n`)
  const stop = node.events.listen(event => void response.write(`${JSON.stringify(event)}\n`))
  await new Promise<void>(resolve => {
    if (signal.aborted) resolve()
    signal.addEventListener('abort', () => resolve(), { once: true })
  })
  stop()
  return undefined
}
