/**
 * The handlers of the control port's POST requests and upgrades. Those for modules and faults load at the start: Node
 * remembers a failed import, so one shortage of descriptors would disable them for good.
 */

import type { Duplex } from 'node:stream'
import type { ConnectionFilter } from '../../stack/base/address/connection-filter.ts'
import { refuseOrphanKeysIn } from '../config/impair-entries.ts'
import type { NodeConfig } from '../config/schema.ts'
import { validNodeConfig } from '../config/semantic-checks.ts'
import { loadDrivers, needsLoading } from '../links/links.ts'
import { nameModules } from '../modules/module-names.ts'
import type { Node } from '../node.ts'
import {
  captureRequest,
  captureStopRequest,
  type FaultRequest,
  faultRequest,
  filterRequest,
  filterTraceRequest,
  type InjectRequest,
  injectRequest,
  type PlumbingRequest,
  plumbingRequest,
} from '../plumbing/requests.ts'
import { securityOf } from '../security.ts'
import type { ControlContext } from './context.ts'
import type { RouteHandler } from './control-hooks.ts'
import { changePlumbing, impairLink } from './plumbing.ts'
import {
  type ConfigRequest,
  configRequest,
  iperfRequest,
  type ProgramsRequest,
  pingRequest,
  programsRequest,
  reachRequest,
  serveRequest,
  tcpListenRequest,
  tcpResetRequest,
} from './requests.ts'

export const POSTS = {
  '/plumbing': {
    schema: plumbingRequest,
    run: ({ node, body }) => changePlumbing(node, body as PlumbingRequest),
  },
  '/inject': {
    schema: injectRequest,
    run: async ({ node, body }) =>
      node.whole?.inject(body as InjectRequest) ??
      (await import('../plumbing/inject.ts')).injectPackets(node.runtime, body as InjectRequest),
  },
  '/ping': { schema: pingRequest, run: async context => (await import('./ping.ts')).postPing(context) },
  '/reach': { schema: reachRequest, run: async context => (await import('./ping.ts')).postReach(context) },
  '/capture': {
    schema: captureRequest,
    run: async context => (await import('./capture.ts')).postCapture(context),
  },
  '/capture/start': {
    schema: captureRequest,
    run: async context => (await import('./capture.ts')).startCapture(context),
  },
  '/capture/stop': {
    schema: captureStopRequest,
    run: async context => (await import('./capture.ts')).stopCapture(context),
  },
  '/tcp/listen': {
    schema: tcpListenRequest,
    run: async context => (await import('./tcp.ts')).postListen(context),
  },
  '/tcp/reset': { schema: tcpResetRequest, run: postReset },
  '/serve': { schema: serveRequest, run: async context => (await import('./serve.ts')).postServe(context) },
  '/iperf': { schema: iperfRequest, run: async context => (await import('./iperf.ts')).postIperf(context) },
  '/programs': { schema: programsRequest, run: postPrograms },
  '/faults': { schema: faultRequest, run: ({ node, body }) => impairLink(node, body as FaultRequest) },
  '/filter': {
    schema: filterRequest,
    run: async context => (await import('./filter.ts')).postFilter(context),
  },
  '/filter/trace': {
    schema: filterTraceRequest,
    run: async context => (await import('./filter.ts')).postFilterTrace(context),
  },
  '/config': { schema: configRequest, run: postConfig },
} satisfies Record<string, RouteHandler<ControlContext>>

export type PostedPath = keyof typeof POSTS

/** Handlers for `GET` with an `Upgrade`, by path. */
export const UPGRADES = new Map<string, (node: Node, url: URL, socket: Duplex) => Promise<void>>([
  ['/udp', async (node, url, carrier) => (await import('./udp.ts')).upgradeToDatagrams(node, url, carrier)],
  ['/tcp', async (node, url, carrier) => (await import('./tcp.ts')).upgradeToStream(node, url, carrier)],
  ['/flows', async (node, _url, carrier) => (await import('./flows.ts')).upgradeToFlows(node, carrier)],
])

async function postReset({ node, body }: ControlContext): Promise<unknown> {
  const own = (await import('../network/reset-tcp.ts')).resetTcp(node, body as ConnectionFilter)
  const otherResults = (await node.whole?.resetTcp(body as ConnectionFilter)) ?? []
  return { connections: otherResults.reduce((sum, count) => sum + count, own) }
}

async function postPrograms({ node, body }: ControlContext): Promise<unknown> {
  const { path } = await node.openPrograms((body as ProgramsRequest).path)
  const several = node.processors && { processors: node.processors.count }
  return { path, ...several, ...securityOf(node.features)?.programFields(node.config) }
}

async function postConfig({ node, body, gate }: ControlContext): Promise<unknown> {
  const { config, reopen, isOfLab } = body as ConfigRequest
  // Only the wording of mistakes needs the YAML parser, which a lab's node does not load otherwise.
  const checked =
    (await gate?.checkConfig(config)) ??
    validNodeConfig(node.features, config) ??
    (await import('../config/config.ts')).checkNodeConfig(node.features, config)
  if (!isOfLab) refuseOrphanKeysIn(checked)
  if (checked.links.some(needsLoading)) await loadDrivers(checked.links)
  const { takeOver } = await import('../links/take-over.ts')
  const taken = node.agent?.applyFile(node, config as Record<string, unknown>, reopen)
  if (taken === undefined) takeOver(node, await withModuleNames(node, checked, reopen), reopen)
  else await taken
  await node.whole?.applySettings(node.config, [])
  await node.whole?.confirmLinks()
  return { links: [...node.links.keys()] }
}

/** Loads the module files of the links that are about to open. */
async function withModuleNames(
  node: Node,
  config: NodeConfig,
  reopen: readonly string[],
): Promise<NodeConfig> {
  const opening = config.links.filter(({ name }) => reopen.includes(name) || !node.links.has(name))
  const source = {
    registry: node.runtime.registry,
    directory: '.',
    load: (file: string) => node.loadModules(file),
  }
  const { links } = await nameModules({ links: opening, autopush: {} }, source)
  return { ...config, links: config.links.map(link => links[opening.indexOf(link)] ?? link) }
}
