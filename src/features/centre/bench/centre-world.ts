/** A centre and thousands of whole nodes in virtual time. Each node has its own link to a tree of routers. */

import { setImmediate } from 'node:timers/promises'
import type { World } from '../../../lab/sim/world.ts'
import { checkNodeConfig } from '../../../node/config/config.ts'
import type { ProductNode } from '../../shared/product-types.ts'

/** Links below one router. A node has at most 64. */
const FAN_OUT = 60
export const CENTRE_ADDRESS = '10.0.0.2'
export const NODE_LINK = { delay: '5ms', rate: '100mbit' }
export const CENTRE_LINK = { delay: '100us', rate: '1gbit' }

const link = (name: string, wire: string, address: string, impair?: object) => ({
  name,
  driver: 'wire',
  wire,
  addresses: [`${address}/30`],
  modules: impair === undefined ? [] : [{ impair: { ...impair, direction: 'both' } }],
})

/** The numbers below number `parent`, of `count` in all. */
const childrenOf = (parent: number, count: number): number[] =>
  Array.from({ length: Math.min(FAN_OUT, count - parent * FAN_OUT) }, (_, i) => parent * FAN_OUT + i)

const parentOf = (number: number): number => Math.floor(number / FAN_OUT)
const subnetOf = (edge: number): string => `10.${1 + parentOf(edge)}.${edge % FAN_OUT}`
/** @param end - 1 for the upper end of the link */
const nodeAddress = (node: number, end: number): string =>
  `${subnetOf(parentOf(node))}.${4 * (node % FAN_OUT) + end}`
const edgeAddress = (edge: number, end: number): string => `${subnetOf(edge)}.${252 + end}`
const regionAddress = (region: number, end: number): string => `10.0.${1 + region}.${end}`

export const nodeName = (node: number): string => `n${node + 1}`

function start(world: World, name: string, size: string, more: object): Promise<ProductNode> {
  return world.start(
    checkNodeConfig(world.features, {
      version: 1,
      from: 'anyone',
      name,
      control: false,
      arena: { size },
      ...more,
    }),
  )
}

/** Starting a simulated node takes no turn of the event loop, without which a signal would not be noticed. */
export async function checkAborted(signal: AbortSignal): Promise<void> {
  await setImmediate()
  signal.throwIfAborted()
}

/** Starts the centre with its store, and the routers for this many nodes. @returns the router next to the centre */
export async function startBackbone(world: World, nodes: number, signal: AbortSignal): Promise<ProductNode> {
  const edges = Math.ceil(nodes / FAN_OUT)
  const regions = childrenOf(0, Math.ceil(edges / FAN_OUT))
  const router = (name: string, size: string, links: object[], routes: object[]) =>
    start(world, name, size, { forwarding: true, links, routes })
  const core = await router(
    ...(['core', '64MiB'] as const),
    [link('centre', 'centre', '10.0.0.1'), ...regions.map(r => link(`r${r}`, `r${r}`, regionAddress(r, 1)))],
    regions.map(r => ({ to: `10.${1 + r}.0.0/16`, via: regionAddress(r, 2) })),
  )
  for (const r of regions) {
    const own = childrenOf(r, edges)
    await router(
      ...([`r${r}`, '16MiB'] as const),
      [link('up', `r${r}`, regionAddress(r, 2)), ...own.map(e => link(`e${e}`, `e${e}`, edgeAddress(e, 1)))],
      [
        { to: 'default', via: regionAddress(r, 1) },
        ...own.map(e => ({ to: `${subnetOf(e)}.0/24`, via: edgeAddress(e, 2) })),
      ],
    )
    for (const e of own) {
      await checkAborted(signal)
      const down = childrenOf(e, nodes).map(n => link(nodeName(n), nodeName(n), nodeAddress(n, 1)))
      const routes = [{ to: 'default', via: edgeAddress(e, 1) }]
      await router(`e${e}`, '2MiB', [link('up', `e${e}`, edgeAddress(e, 2)), ...down], routes)
    }
  }
  await start(world, 'centre', '64MiB', {
    links: [link('eth0', 'centre', CENTRE_ADDRESS, CENTRE_LINK)],
    routes: [{ to: 'default', via: '10.0.0.1' }],
    services: { store: { directory: '/store' }, centre: true },
  })
  return core
}

export const startManagedNode = (world: World, node: number): Promise<ProductNode> =>
  start(world, nodeName(node), '1MiB', {
    links: [link('eth0', nodeName(node), nodeAddress(node, 2), NODE_LINK)],
    routes: [{ to: 'default', via: nodeAddress(node, 1) }],
    centre: { address: CENTRE_ADDRESS, labels: { site: `s${parentOf(node)}` } },
  })
