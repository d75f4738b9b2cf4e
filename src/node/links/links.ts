/** Opening the links of a node: the device, the kernel's side of it, the modules on it. */

import { resolve } from 'node:path'
import { formatPrefix, isLinkLocal, network, parsePrefix } from '../../stack/base/address/address.ts'
import { formatMac, macOfName } from '../../stack/base/address/mac.ts'
import { type ErrorCode, StackError } from '../../stack/base/errors.ts'
import { MTU_MAX } from '../../stack/base/wire.ts'
import { netnsPath } from '../../stack/host/namespace.ts'
import { LinkControl } from '../../stack/host/netlink/links.ts'
import { shimHint } from '../../stack/host/shim.ts'
import { stableMac } from '../../stack/host/stable-mac.ts'
import type { EtherOptions } from '../../stack/inet/ether/options.ts'
import { pushable } from '../../stack/module/outbound.ts'
import type { DriverInfo } from '../../stack/streams/module.ts'
import { Stream } from '../../stack/streams/stream.ts'
import type {
  DeviceLinkConfig,
  EthernetLinkConfig,
  LinkConfig,
  NodeConfig,
  WireLinkConfig,
} from '../config/config.ts'
import { hasFrames } from '../config/network.ts'
import type { WireguardLinkConfig } from '../config/schema.ts'
import type { NodeLoop } from '../loop/loop.ts'
import type { Network } from '../network/network.ts'
import {
  followDevice,
  refuseOtherDevice,
  refuseSharedDevice,
  setUpKernelSide,
  takenAddresses,
} from './kernel-side.ts'
import { keepLease } from './lease-file.ts'
import type { ImportedSettings } from './wireguard-link.ts'
import type { Wires } from './wires.ts'

export const ETHER = 'ether'

/** An open link. */
export interface NodeLink {
  readonly config: LinkConfig
  readonly stream: Stream
  /** Settings from a file of the link's own, which add to those of `config`. */
  readonly imported?: ImportedSettings
  /** False for a wire whose other end is not attached: it carries no packets. */
  readonly isJoined: () => boolean
  /** Closes the stream, which removes the device. */
  readonly close: () => void
}

const always = (): boolean => true

/** Dependencies for opening links. */
interface LinkSurroundings {
  readonly loop: NodeLoop
  /** The folder to which paths in the configuration are relative. */
  readonly directory: string
  readonly wires: Wires
  readonly node: Pick<NodeConfig, 'kind' | 'name'>
  /** True if the node has several processors, each with a queue of the device. */
  readonly multiQueue?: boolean
  /** The link's device, if a dead node's guard or the first processor has handed it over. The link then owns it. */
  readonly descriptor?: number | undefined
  /** True if the descriptor's device is set up, in a namespace that this process cannot enter. */
  readonly isSetUp?: boolean
}

let wireguard: typeof import('./wireguard-link.ts') | null = null

export const isWireguard = (link: LinkConfig): link is WireguardLinkConfig => link.driver === 'wireguard'

/** Loads the driver "wireguard", which most nodes never need. */
export async function loadWireguard(): Promise<void> {
  wireguard = await import('./wireguard-link.ts')
}

/** Puts an open link below the network, with its addresses and routes, on all processors. Cleans up on failure. */
export function attachLink(
  network: Network,
  link: NodeLink,
  others: { addLink(link: NodeLink): void } | null = null,
): void {
  const { config, stream, imported } = link
  const { name, silent } = config
  const addresses = [...new Set([...config.addresses, ...(imported?.addresses ?? [])])]
  network.attach(stream, { name, addresses, silent, isTunnel: isWireguard(config) })
  try {
    for (const to of imported?.routes ?? []) unless('ERR_ALREADY', () => network.addRoute({ to, link: name }))
    others?.addLink(link)
  } catch (error) {
    network.detach(name)
    throw error
  }
}

/** Runs an action, and ignores one kind of error. */
export function unless(code: ErrorCode, act: () => void): void {
  try {
    act()
  } catch (error) {
    if (!(error instanceof StackError && error.code === code)) throw error
  }
}

/**
 * Opens a link and pushes its modules. Cleans up on failure.
 * @throws StackError from the device, the kernel or a module, with the link's name added
 */
export function openLink(config: LinkConfig, surroundings: LinkSurroundings): NodeLink {
  try {
    const link = openDriver(config, surroundings)
    try {
      pushModules(link.stream, config.modules)
      if ('dhcp' in config && config.leaseFile !== undefined && !surroundings.loop.machine.isDryRun)
        keepLease(link.stream, resolve(surroundings.directory, config.leaseFile), surroundings.loop.runtime)
    } catch (error) {
      link.close()
      throw error
    }
    return link
  } catch (error) {
    throw withContext(`link ${config.name}`, error)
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

function openDriver(config: LinkConfig, surroundings: LinkSurroundings): NodeLink {
  if (surroundings.loop.machine.isDryRun && config.driver !== 'wire') return openStandIn(config, surroundings)
  switch (config.driver) {
    case 'wire':
      return openWireLink(config, surroundings)
    case 'ethernet':
      return openEthernetLink(config, surroundings)
    case 'wireguard':
      return openWireguardLink(config, surroundings)
    default:
      return openDeviceLink(config, surroundings)
  }
}

/** Adds the location to an error. Invalid options from the configuration are reported as a configuration error. */
export function withContext(where: string, error: unknown): StackError {
  if (!(error instanceof StackError)) {
    const text = error instanceof Error ? error.message : String(error)
    return new StackError('ERR_MODULE_FAULT', `${where}: ${text}`, { cause: error })
  }
  const ours = error.code === 'ERR_BAD_ARGUMENT' || error.code === 'ERR_BAD_ADDRESS'
  const hint = error.hint === undefined ? {} : { hint: error.hint }
  return new StackError(ours ? 'ERR_BAD_CONFIG' : error.code, `${where}: ${error.message}`, {
    cause: error,
    ...hint,
  })
}

/** Whether a node forwards traffic from outside this process. */
export const servesOthers = ({ forwarding, kind, links }: NodeConfig): boolean =>
  (forwarding || kind === 'switch') && links.some(({ driver }) => driver !== 'wire')

/** The path of a namespace named in a configuration, or '' for the current one. */
function namespacePath(netns: string | undefined): string {
  if (netns === undefined) return ''
  return netns.includes('/') ? netns : netnsPath(netns)
}

const noShim = (what: string): StackError =>
  new StackError('ERR_SHIM_MISSING', `${what} needs the native addon, which is not there`, {
    hint: `${shimHint()}; "putnext doctor" shows what is missing`,
  })

/** Options for opening the driver of a device. */
function deviceOptions(config: DeviceLinkConfig | EthernetLinkConfig) {
  const namespace = namespacePath(config.netns)
  const device = config.device ?? config.name
  const options = {
    name: device,
    offload: config.offload === 'auto',
    mtu: config.mtu,
    ...(namespace === '' ? {} : { namespace }),
  }
  return { device, namespace, options }
}

/**
 * The names that this link claims from a dead node's guard when it opens: its place on a device, and the first
 * kernel-side subnet of each family, or else the link's first address.
 */
export function claimedNames(config: LinkConfig, node: string): { namespace: string; names: string[] } {
  if (config.driver === 'wire' || isWireguard(config)) return { namespace: '', names: [] }
  const { device, namespace } = deviceOptions(config)
  const isShared = config.driver === 'ethernet'
  const place = isShared ? `${device}/${config.mac ?? node}` : device
  // Claim the subnets too: a dead node's device with the same kernel-side subnet would get this link's packets.
  const subnets = (isShared ? [] : config.kernel.addresses)
    .flatMap(text => parsePrefix(text) ?? [])
    .filter(({ address }) => !isLinkLocal(address))
  const names = [4, 6]
    .flatMap(family => subnets.find(({ address }) => address.family === family) ?? [])
    .map(prefix => `subnet/${formatPrefix(network(prefix))}`)
  const [address] = config.addresses
  if (names.length === 0 && address !== undefined) names.push(`address/${address.split('/')[0]}`)
  return { namespace, names: [`device/${place}`, ...names] }
}

/** A key that is equal for links with the same device setup. Null for links without their own device. */
export function deviceSetup(config: LinkConfig, multiQueue: boolean): string | null {
  if (config.driver !== 'tun' && config.driver !== 'tap') return null
  const setup = [config.driver, deviceOptions(config).options, config.kernel, config.txqueuelen]
  return JSON.stringify(multiQueue ? [...setup, 'multi-queue'] : setup)
}

function openDeviceLink(
  config: DeviceLinkConfig,
  { loop, node, descriptor, multiQueue, isSetUp }: LinkSurroundings,
): NodeLink {
  const { runtime, shim } = loop
  if (shim === null) throw noShim(`a ${config.driver.toUpperCase()} device`)
  const { device, namespace, options: ofDevice } = deviceOptions(config)
  const options = config.driver === 'tun' ? { ...ofDevice, joinDatagrams: config.joinDatagrams } : ofDevice
  if (isSetUp) {
    const stream = Stream.open(runtime, 'tun', { name: config.name, options: { ...options, descriptor } })
    return { config, stream, isJoined: always, close: () => stream.close() }
  }
  using control = new LinkControl(shim, namespace)
  refuseOtherDevice(control, device, config.driver)
  const stream = Stream.open(runtime, config.driver, {
    name: config.name,
    options: { ...options, descriptor, multiQueue },
  })
  try {
    if (multiQueue === true && descriptor === undefined) refuseSharedDevice(control, device)
    if (config.driver === 'tap' && node.kind === 'host')
      pushEther(stream, config, config.mac ?? stableMac(namespace, device, node.name), node.name)
    setUpKernelSide(control, device, config)
    for (const text of takenAddresses(control, device, config))
      runtime.event('warn', 'tun.subnet-shared', `${config.name}: ${text}`)
    const watched = { namespace, index: control.get(device).index, arenaId: loop.arenaId }
    const endWatch = followDevice(shim, watched, stream, config)
    const close = (): void => {
      endWatch()
      stream.close()
    }
    return { config, stream, isJoined: always, close }
  } catch (error) {
    stream.close()
    throw error
  }
}

/** Shares an interface with the kernel, which keeps its own addresses there. */
function openEthernetLink(
  config: EthernetLinkConfig,
  { loop: { runtime, shim }, node, descriptor, multiQueue }: LinkSurroundings,
): NodeLink {
  if (shim === null) throw noShim('an Ethernet interface')
  const { device, namespace, options } = deviceOptions(config)
  const mac = config.mac ?? stableMac(namespace, device, node.name)
  // A switch sets no MAC address, since it receives the frames for all hosts behind it.
  const receives = node.kind === 'switch' ? options : { ...options, mac, descriptor }
  const stream = Stream.open(runtime, 'ethernet', { name: config.name, options: receives })
  try {
    if (node.kind === 'host') pushEther(stream, config, mac, node.name)
    // Insert "bypass" below all other modules, so that they see whole frames.
    if (config.memory !== undefined && multiQueue !== true)
      stream.insert('bypass', config.memory, stream.bottom.next!)
  } catch (error) {
    stream.close()
    throw error
  }
  return { config, stream, isJoined: always, close: () => stream.close() }
}

/** Pushes "ether" right above the driver, so that all other modules see IP packets. */
function pushEther(
  stream: Stream,
  { dhcp, slaac, eager }: Pick<WireLinkConfig, 'dhcp' | 'slaac' | 'eager'>,
  mac: string,
  hostName: string,
): void {
  const options: EtherOptions = { mac, dhcp, slaac, eager, hostName }
  stream.insert(ETHER, options, stream.bottom.next!)
}

/** Derives a MAC address that is stable across restarts, so that the neighbour need not relearn it. */
function wireMac({ name, wire }: WireLinkConfig, node: string): string {
  const { high, low } = macOfName(JSON.stringify([wire, node, name]))
  return formatMac(high, low)
}

function openWireLink(
  config: WireLinkConfig,
  { loop: { runtime }, wires, node }: LinkSurroundings,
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
function openStandIn(config: LinkConfig, surroundings: LinkSurroundings): NodeLink {
  const tunnel = isWireguard(config)
    ? wireguard!.readTunnel(config, surroundings.loop, surroundings.directory)
    : null
  const wire = { ...config, wire: `/${config.name}`, ethernet: hasFrames(config), mtu: config.mtu ?? MTU_MAX }
  return {
    ...openWireLink(wire as WireLinkConfig, surroundings, config.driver),
    config,
    ...(tunnel && { imported: tunnel.imported }),
  }
}

function openWireguardLink(config: WireguardLinkConfig, { loop, directory }: LinkSurroundings): NodeLink {
  if (wireguard === null)
    throw new StackError('ERR_NOT_SUPPORTED', 'the driver wireguard is not loaded', {
      hint: 'list a link of this driver in the configuration that the node starts with',
    })
  const { stream, imported } = wireguard.openTunnel(config, loop, directory)
  return { config, stream, imported, isJoined: always, close: () => stream.close() }
}
