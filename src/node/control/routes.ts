/** The routing table of the control port. */

import { anyAborted } from '../../stack/base/delay.ts'
import { VERSION } from '../base/version.ts'
import { type Features, hooksOf, perFeatures } from '../features.ts'
import { nameServersOf } from '../links/name-servers.ts'
import type { Node } from '../node.ts'
import type { ReadingTopic } from '../processors/readings.ts'
import { METRICS_CONTENT_TYPE } from '../services/metrics/declaration.ts'
import { withoutSecrets } from '../services/option-effects.ts'
import { POSTS, type PostedPath } from './changes.ts'
import type { ControlContext } from './context.ts'
import type { ControlHooks, ControlRoute } from './control-hooks.ts'

const postRoute = (path: PostedPath, summary: string): ControlRoute<ControlContext> => ({
  method: 'POST',
  path,
  summary,
  ...POSTS[path],
})

const CORE_ROUTES: readonly ControlRoute<ControlContext>[] = [
  {
    method: 'GET',
    path: '/',
    summary: 'the list of all requests',
    run: ({ node }) => ({ routes: listRoutes(node.features) }),
  },
  {
    method: 'GET',
    path: '/status',
    summary:
      'the node, its links and its network; ?only=links, ?only=services, ?only=failedModules, ?only=version',
    run: getStatus,
  },
  {
    method: 'GET',
    path: '/verdict',
    summary: 'the verdict since the start, as {deviations, lateness}',
    run: ({ node }) => readAllProcessors(node, ['verdict'], () => node.verdict()),
  },
  {
    method: 'GET',
    path: '/stalls',
    summary: 'watches for stalls, for the verdict: ?since=MS&for=MS',
    run: async context => (await import('./stalls.ts')).getStalls(context),
  },
  {
    method: 'GET',
    path: '/names',
    summary: 'static names and DNS servers, as {hosts, dns}',
    run: ({ node }) => ({ hosts: node.hosts, dns: nameServersOf(node.config, node.links.values()) }),
  },
  {
    method: 'GET',
    path: '/names/find',
    summary: 'asks the DNS servers for ?name=NAME&family=4; {addresses} is null if they do not answer',
    run: async ({ node, url: { searchParams } }) => {
      const family = Number(searchParams.get('family'))
      const wantedFamily = family === 4 || family === 6 ? family : 0
      const name = searchParams.get('name') ?? ''
      const addresses = await node.findName(name, wantedFamily)
      return addresses === null ? { addresses, why: node.whyNoName(name) } : { addresses }
    },
  },
  {
    method: 'GET',
    path: '/plumbing',
    summary: 'every stream with its modules, their counters and settings',
    run: ({ node }) =>
      readAllProcessors(node, ['streams'], () => ({ streams: node.plumbing(), modules: node.modules() })),
  },
  postRoute('/plumbing', 'changes the modules of a stream, such as tun0; a busy connection may take 25 s'),
  postRoute('/inject', 'injects up to 1,000 packets, in Base64, below a module or at the top of a stream'),
  {
    method: 'GET',
    path: '/counters',
    summary: 'counters of IP, ICMP, UDP and TCP, services and this port, by part',
    run: ({ node, counters }) =>
      readAllProcessors(node, ['counters'], () => ({ ...node.counters(), control: counters })),
  },
  {
    method: 'GET',
    path: '/copies',
    summary: 'copies by place, as {copies, sentBytes, receivedBytes, movedBytes, forwardedPackets}',
    async run({ node }) {
      const { copyTotals } = await import('../plumbing/copy-totals.ts')
      return readAllProcessors(node, ['counters', 'copies', 'payload'], () => copyTotals(node))
    },
  },
  { method: 'GET', path: '/metrics', summary: 'all metrics, as Prometheus text', run: getMetrics },
  {
    method: 'GET',
    path: '/events',
    summary: 'the last 512 log events; ?after=N skips older ones, and ?follow=1 streams new ones',
    run: getEvents,
  },
  {
    method: 'GET',
    path: '/watch',
    summary: 'streams the entries of a recording, in batches; ?packets=0 omits the packets',
    run: async context => (await import('./watch.ts')).getWatch(context),
  },
  {
    method: 'GET',
    path: '/watch/plumbing',
    summary: 'adds the plumbing, with its messages and copies, to the watch ?id=ID',
    run: async context => (await import('./watch.ts')).getWatchPlumbing(context),
  },
  {
    method: 'GET',
    path: '/link-use',
    summary: "use, drops, marks and queueing delay of a lab's links; ?id=ID, &from=US begins, &end ends",
    run: async context => (await import('./link-use.ts')).getLinkUse(context),
  },
  postRoute('/ping', "pings through the node's stack, and streams each result and a summary"),
  postRoute('/reach', 'pings up to 1,024 addresses once, and returns each round-trip time in ms, or null'),
  postRoute('/capture', 'captures packets, and returns them as pcapng'),
  postRoute('/capture/start', 'starts a capture that the node writes to a file'),
  postRoute('/capture/stop', 'stops a capture that the node writes to a file'),
  postRoute('/tcp/listen', 'streams a line for each client; accept it within 10 s, with GET /tcp?accept=ID'),
  postRoute('/tcp/reset', 'resets TCP connections, as a fault'),
  postRoute('/serve', 'serves a directory over HTTP until the caller disconnects'),
  postRoute('/iperf', 'runs a client or server of iperf, and streams its progress'),
  postRoute('/programs', 'opens the IPC port, and returns its path'),
  postRoute('/faults', 'impairs a link; {impair: null} repairs it'),
  {
    method: 'GET',
    path: '/filter',
    summary: 'the rules of the packet filter, with their counters; ?handles=1, ?link=LINK',
    run: async context => (await import('./filter.ts')).getFilter(context),
  },
  postRoute('/filter', 'runs nft commands on the packet filter, atomically'),
  postRoute('/filter/trace', 'streams {packet, verdict, rules} for each matching packet'),
  {
    method: 'GET',
    path: '/routes',
    summary: 'the routes of IP, or the one that ?to=ADDRESS takes',
    run: ({ node, url }) => ({
      routes: node.network.describeRoutes?.(url.searchParams.get('to') ?? undefined) ?? [],
    }),
  },
  {
    method: 'POST',
    path: '/routes',
    summary: 'adds or removes a route; replaces or compares the configured routes',
    load: async () => (await import('./ip-routes.ts')).postRoutes,
  },
  postRoute('/config', 'applies the links, routes and hosts of a changed node file'),
  {
    method: 'POST',
    path: '/inspector',
    summary: 'admits the debuggers of "putnext node inspect", until that command ends',
    load: async () => (await import('./inspector.ts')).postInspector,
  },
  {
    method: 'POST',
    path: '/shutdown',
    summary: 'shuts the node down gracefully',
    run: ({ shutdown }) => {
      shutdown()
      return { ending: true }
    },
  },
]

export const controlRoutes = perFeatures(features => [
  ...CORE_ROUTES,
  ...hooksOf<ControlHooks>(features).flatMap(({ routes = [] }) => routes),
])

function listRoutes(features: Features): { method: string; path: string; summary: string }[] {
  return controlRoutes(features).map(({ method, path, summary }) => ({ method, path, summary }))
}

/** Reads a node without making its first processor sleep until the others have reported. */
const readAllProcessors = <Result>(
  { whole }: Node,
  topics: readonly ReadingTopic[],
  read: () => Result,
): Result | Promise<Result> => (whole === null ? read() : whole.during(topics, read))

function getStatus({ node, url }: ControlContext): unknown {
  const only = url.searchParams.get('only')
  if (only === 'version') return { version: VERSION }
  if (only === 'services')
    return { services: withoutSecrets(node.features, node.config.services, ['services']) }
  if (only === 'links') return readAllProcessors(node, ['status'], () => ({ links: node.status().links }))
  if (only === 'failedModules')
    return readAllProcessors(node, ['failures'], () => ({ failedModules: node.failedModules() }))
  return readAllProcessors(node, ['status'], () => node.status())
}

async function getMetrics({ node, response }: ControlContext): Promise<void> {
  const text = await readAllProcessors(node, ['metrics'], () => node.metrics())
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
  await anyAborted(signal)
  stop()
  return undefined
}
