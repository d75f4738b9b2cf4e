/** Opens a link of a node with the driver that it names, and pushes its modules. */

import { resolve } from 'node:path'
import { formatMac, macOfName } from '../../stack/base/address/mac.ts'
import { StackError } from '../../stack/base/errors.ts'
import { MTU_MAX } from '../../stack/base/wire.ts'
import { pushable } from '../../stack/module/outbound.ts'
import type { DriverInfo } from '../../stack/streams/module.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { Stream } from '../../stack/streams/stream.ts'
import { unless } from '../base/attempt.ts'
import type { DeviceLinkConfig, LinkConfig, NodeConfig, WireLinkConfig } from '../config/config.ts'
import { hasFrames } from '../config/network.ts'
import { upperOf } from '../config/own-link.ts'
import type { WireguardLinkConfig } from '../config/schema.ts'
import type { NodeLoop } from '../loop/loop.ts'
import type { Network } from '../network/network.ts'
import { openDeviceLink, openEthernetLink, openPreparedLink } from './device-links.ts'
import { keepLease } from './dynamic-addresses.ts'
import { always, ETHER, isWireguard, type LinkContext, type NodeLink, pushEther } from './link.ts'

let wireguard: typeof import('./wireguard-link.ts') | null = null

let ownLinks: typeof import('./own-link.ts') | null = null

let aboveLinks: typeof import('./above/above-link.ts') | null = null

const isAbove = (link: LinkConfig): link is DeviceLinkConfig & { above: true } =>
  link.driver === 'tun' && link.above === true

export const needsLoading = (link: LinkConfig): boolean =>
  isAbove(link) || isWireguard(link) || link.driver === 'own'

/** Loads the code for WireGuard, users' drivers and a kernel above, which most nodes never need. */
export async function loadDrivers(links: readonly LinkConfig[]): Promise<void> {
  if (links.some(isAbove)) aboveLinks = await import('./above/above-link.ts')
  if (links.some(isWireguard)) wireguard = await import('./wireguard-link.ts')
  if (links.some(({ driver }) => driver === 'own')) ownLinks = await import('./own-link.ts')
}

/** Brings up the tunnels that have a route, so that a service can use them as it starts. */
export const settleTunnels = (runtime: Runtime): void => ownLinks?.settleTunnels(runtime)

function loadedOwnLinks(): NonNullable<typeof ownLinks> {
  if (ownLinks !== null) return ownLinks
  throw new StackError('ERR_NOT_SUPPORTED', "the code for users' drivers is not loaded", {
    hint: 'list a link with such a driver in the configuration that the node starts with',
  })
}

/** Puts an open link below the network, with its addresses and routes, on all processors. Cleans up on failure. */
export function attachLink(
  network: Network,
  link: NodeLink,
  others: { addLink(link: NodeLink): void } | null = null,
): void {
  const { config, stream, imported } = link
  const { name, silent, source } = config
  if (upperOf(config) !== undefined) return
  const addresses = [...new Set([...config.addresses, ...(imported?.addresses ?? [])])]
  network.attach(stream, { name, addresses, silent, source, isTunnel: isWireguard(config) })
  try {
    for (const to of imported?.routes ?? []) unless('ERR_ALREADY', () => network.addRoute({ to, link: name }))
    others?.addLink(link)
  } catch (error) {
    network.detach(name)
    throw error
  }
}

/** Puts the kernel above the node, if the attached link says so. @returns the link, whose close also ends that */
export function withKernelAbove(network: Network, link: NodeLink, { shim, machine }: NodeLoop): NodeLink {
  const { config } = link
  if (!isAbove(config) || machine.isDryRun) return link
  try {
    if (aboveLinks === null)
      throw new StackError('ERR_NOT_SUPPORTED', 'the code for "above" is not loaded', {
        hint: 'list the link in the configuration that the node starts with',
      })
    const end = aboveLinks.putKernelAbove(network, shim!, config)
    const close = (): void => {
      end()
      link.close()
    }
    return { ...link, close }
  } catch (error) {
    network.detach(config.name)
    throw error
  }
}

/**
 * Opens a link and pushes its modules. Cleans up on failure.
 * @throws StackError from the device, the kernel or a module, with the link's name added
 */
export function openLink(config: LinkConfig, context: LinkContext): NodeLink {
  try {
    const upper = upperOf(config)
    // Like the port of a switch, a lower link has no "ether", and receives the frames for all addresses.
    const node = upper === undefined ? context.node : { ...context.node, kind: 'switch' as const }
    const link = openDriver(config, { ...context, node })
    try {
      pushModules(link.stream, config.modules)
      if ('dhcp' in config && config.leaseFile !== undefined && !context.loop.machine.isDryRun)
        keepLease(link.stream, resolve(context.directory, config.leaseFile), context.loop.runtime)
      return upper === undefined ? link : loadedOwnLinks().asLowerLink(link, upper, context)
    } catch (error) {
      link.close()
      throw error
    }
  } catch (error) {
    throw new LinkError(config.name, error)
  }
}

/** Modules listed after `ether` in the configuration go below it, and see frames. */
export function splitAtEther(
  stream: Stream,
  modules: LinkConfig['modules'],
): Record<'above' | 'below', LinkConfig['modules']> {
  const ether = stream.modules.includes(ETHER) ? modules.findIndex(({ module }) => module === ETHER) : -1
  return ether < 0
    ? { above: modules, below: [] }
    : { above: modules.slice(0, ether), below: modules.slice(ether + 1) }
}

function pushModules(stream: Stream, modules: LinkConfig['modules']): void {
  const { above, below } = splitAtEther(stream, modules)
  // Each push goes on top, so push the lowest module first.
  for (const { module, options, onFault } of [...above].reverse())
    stream.push(pushable(module), options, onFault)
  for (const { module, options, onFault } of [...below].reverse())
    stream.insert(pushable(module), options, stream.find(ETHER), onFault)
}

function openDriver(config: LinkConfig, context: LinkContext): NodeLink {
  if (config.driver === 'own') return loadedOwnLinks().openOwnLink(config, context)
  if (context.loop.machine.isDryRun && config.driver !== 'wire') return openDummyLink(config, context)
  switch (config.driver) {
    case 'wire':
      return openWireLink(config, context)
    case 'ethernet':
      return openEthernetLink(config, context)
    case 'wireguard':
      return openWireguardLink(config, context)
    default:
      if (config.driver === 'tap' && config.prepared === true) return openPreparedLink(config, context)
      return openDeviceLink(config, context)
  }
}

/** Adds the location to an error. Invalid options from the configuration are reported as a configuration error. */
export function withContext(where: string, error: unknown): StackError {
  if (!(error instanceof StackError)) {
    const text = error instanceof Error ? error.message : String(error)
    return new StackError('ERR_MODULE_FAULT', `${where}: ${text}`, { cause: error })
  }
  const isConfigError = error.code === 'ERR_BAD_ARGUMENT' || error.code === 'ERR_BAD_ADDRESS'
  const hint = error.hint === undefined ? {} : { hint: error.hint }
  return new StackError(isConfigError ? 'ERR_BAD_CONFIG' : error.code, `${where}: ${error.message}`, {
    cause: error,
    ...hint,
  })
}

/** A link has failed to open. */
export class LinkError extends StackError {
  readonly link: string

  constructor(link: string, cause: unknown) {
    const { code, message, hint } = withContext(`link ${link}`, cause)
    super(code, message, { cause, ...(hint !== undefined && { hint }) })
    this.link = link
  }
}

/** Whether a node forwards traffic from outside this process. */
export const forwardsExternalTraffic = ({ forwarding, kind, links }: NodeConfig): boolean =>
  (forwarding || kind === 'switch') &&
  links.some(link => (link.driver === 'own' ? link.lower.length === 0 : link.driver !== 'wire'))

/** Derives a MAC address that is stable across restarts, so that the neighbour need not relearn it. */
function wireMac({ name, wire }: WireLinkConfig, node: string): string {
  const { high, low } = macOfName(JSON.stringify([wire, node, name]))
  return formatMac(high, low)
}

function openWireLink(
  config: WireLinkConfig,
  { loop: { runtime }, wires, node }: LinkContext,
  driver = 'wire',
): NodeLink {
  const end: DriverInfo = wires.take(config.wire, { mtu: config.mtu, frames: config.ethernet })
  let stream: Stream | null = null
  const close = (): void => {
    if (stream !== null) wires.closing?.(stream)
    stream?.close()
    wires.giveBack(config.wire, end)
  }
  try {
    stream = Stream.open(runtime, driver === 'wire' ? end : { ...end, name: driver }, { name: config.name })
    if (config.ethernet && node.kind === 'host')
      pushEther(stream, config, config.mac ?? wireMac(config, node.name), node.name)
    return { config, stream, isJoined: () => wires.isJoined(config.wire), close }
  } catch (error) {
    close()
    throw error
  }
}

/** A wire that leads nowhere, with the settings and the autopush modules of a device or tunnel. */
function openDummyLink(config: LinkConfig, context: LinkContext): NodeLink {
  const tunnel = isWireguard(config) ? wireguard!.readTunnel(config, context.loop, context.directory) : null
  const wire = { ...config, wire: `/${config.name}`, ethernet: hasFrames(config), mtu: config.mtu ?? MTU_MAX }
  return {
    ...openWireLink(wire as WireLinkConfig, context, config.driver),
    config,
    ...(tunnel && { imported: tunnel.imported }),
  }
}

function openWireguardLink(config: WireguardLinkConfig, { loop, directory }: LinkContext): NodeLink {
  if (wireguard === null)
    throw new StackError('ERR_NOT_SUPPORTED', 'the driver wireguard is not loaded', {
      hint: 'list a link of this driver in the configuration that the node starts with',
    })
  const { stream, imported } = wireguard.openTunnel(config, loop, directory)
  return { config, stream, imported, isJoined: always, close: () => stream.close() }
}
