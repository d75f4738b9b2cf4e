/**
 * Keeps a link in step with its kernel interface: down and up, carrier, MTU, name and removal.
 *
 * An `ethernet` interface that moves to another namespace counts as removed. A TUN or TAP device keeps working there,
 * but its state is no longer followed. Labs set `ignoreDown`, so that a cut has the same effect in every mode. Such a
 * link treats a returning carrier as a new network only if it has `dhcp` or `slaac`.
 */

import { IPV6_MTU_MIN } from '../../stack/base/wire.ts'
import type { InterfaceState, Tun } from '../../stack/driver/tun.ts'
import { watchLink } from '../../stack/host/netlink/link-watch.ts'
import { LinkControl } from '../../stack/host/netlink/links.ts'
import type { KernelLink } from '../../stack/host/netlink/rtnetlink.ts'
import type { Ether } from '../../stack/inet/ether/ether.ts'
import { type Queue, WR } from '../../stack/streams/queue.ts'
import type { Runtime, StackEvent } from '../../stack/streams/runtime.ts'
import type { Stream } from '../../stack/streams/stream.ts'
import type { DeviceLinkConfig, EthernetLinkConfig } from '../config/config.ts'
import { mtuLimit } from '../config/link-mtu.ts'
import { addAddressesAndRoutes } from './kernel-setup.ts'

/** Each processor follows the interface, but only the first one changes it and logs. */
export const isFirstProcessor = ({ siblings }: Runtime): boolean => (siblings?.index ?? 0) === 0

/** Call it before the stream is linked below IP. @returns a function that ends the watch */
export function followDevice(
  stream: Stream,
  control: LinkControl,
  config: DeviceLinkConfig | EthernetLinkConfig,
): () => void {
  const { host, device } = stream.bottom.state as Tun
  const { namespace } = control
  const { index } = control.get(device.name)
  let follower: DeviceFollower
  const endWatch = watchLink(host.shim, { namespace, index, arenaId: host.arenaId }, link =>
    follower.onReport(link),
  )
  try {
    // Read the state after the watch has begun, so that no change is missed.
    follower = new DeviceFollower(stream, namespace, config, control.get(device.name))
  } catch (error) {
    endWatch()
    throw error
  }
  return endWatch
}

class DeviceFollower {
  private readonly stream: Stream
  private readonly tun: Tun
  private readonly namespace: string
  private readonly config: DeviceLinkConfig | EthernetLinkConfig
  private last: KernelLink
  private hasLeft = false

  constructor(stream: Stream, namespace: string, config: DeviceFollower['config'], link: KernelLink) {
    this.stream = stream
    this.tun = stream.bottom.state as Tun
    this.namespace = namespace
    this.config = config
    this.last = link
    this.tun.initState(this.stateOf(link))
  }

  /** @param reported - null if the interface has left the namespace, or if reports were lost */
  onReport(reported: KernelLink | null): void {
    // Events of wireless extensions are reports without an MTU.
    if (this.tun.gone || reported?.mtu === 0) return
    const link = reported ?? this.lookUp()
    if (link === null) return
    if (link === undefined) return this.onLeft()
    const { last, config } = this
    this.last = link
    this.hasLeft = false
    if (link.name !== last.name)
      this.log('info', 'tun.renamed', `${config.name}: the interface ${last.name} is now ${link.name}`)
    const isBack = !last.up || (last.mtu < IPV6_MTU_MIN && link.mtu >= IPV6_MTU_MIN)
    if (link.up && (isBack || reported === null)) this.restore(link, isBack)
    this.tun.onStateChange(this.stateOf(link))
    if (link.up && !link.noCarrier && (!last.up || last.noCarrier)) this.relearn()
  }

  /** `ignoreDown` hides the outage from all modules, but what a link has learned may belong to another network now. */
  private relearn(): void {
    const { config, stream, tun } = this
    if (config.driver !== 'ethernet' || !config.ignoreDown || !(config.dhcp || config.slaac)) return
    const ether = stream.instances().find(({ queue }) => queue.info.name === 'ether')
    for (const isUp of [false, true]) (ether?.queue.state as Ether | undefined)?.setCarrier(isUp)
    tun.host.onReady(WR(stream.bottom as Queue<Tun>))
  }

  /** @returns undefined if the interface is not in the namespace, and null if the kernel cannot be asked now */
  private lookUp(): KernelLink | undefined | null {
    try {
      using control = new LinkControl(this.tun.host.shim, this.namespace)
      return control.list().find(({ index }) => index === this.last.index)
    } catch (error) {
      if ((error as { code?: string }).code === 'ERR_NOT_FOUND') return undefined
      this.log('warn', 'tun.not-followed', `${this.config.name}: ${(error as Error).message}`)
      return null
    }
  }

  private stateOf({ name, up, noCarrier, mtu }: KernelLink): InterfaceState {
    const { config } = this
    const down = !up ? 'down' : noCarrier ? 'no carrier' : null
    const isUsable = down === null || (config.driver === 'ethernet' && config.ignoreDown === true)
    return { name, down, isUsable, mtu: Math.min(mtu, mtuLimit(config)), deviceMtu: mtu }
  }

  private onLeft(): void {
    const { tun, config } = this
    if (config.driver === 'ethernet' || typeof tun.host.shim.tunName(tun.device.fd) === 'number')
      return tun.onRemoved()
    if (this.hasLeft) return
    this.hasLeft = true
    // The descriptor works in any namespace, so the link must not stay down for lack of reports.
    const text = 'the device has moved to another namespace, where the node does not see its state'
    this.log('warn', 'tun.not-followed', `${config.name}: ${text}`)
    tun.onStateChange({ ...this.stateOf(this.last), down: null, isUsable: true })
  }

  /** The kernel drops routes and IPv6 addresses when a device goes down, or when its MTU is too small for IPv6. */
  private restore({ name, mtu }: KernelLink, wasDown: boolean): void {
    const { config } = this
    if (config.driver === 'ethernet' || !isFirstProcessor(this.stream.runtime)) return
    const prefix = `${config.name}: the device was down;`
    // IPv6 waits for an MTU that allows it, and must not hold up IPv4.
    const fits = (text: string): boolean => mtu >= IPV6_MTU_MIN || !text.includes(':')
    const addresses = config.kernel.addresses.filter(fits)
    const routes = config.kernel.routes.filter(({ to, via = '' }) => fits(to + via))
    try {
      using control = new LinkControl(this.tun.host.shim, this.namespace)
      if (addAddressesAndRoutes(control, name, { addresses, routes }) || wasDown)
        this.log('info', 'tun.restored', `${prefix} the kernel has its addresses and routes again`)
    } catch (error) {
      const { message, hint } = error as Error & { hint?: string }
      this.log('warn', 'tun.not-restored', `${prefix} ${message}${hint === undefined ? '' : `; ${hint}`}`)
    }
  }

  private log(level: StackEvent['level'], name: string, text: string): void {
    if (isFirstProcessor(this.stream.runtime)) this.stream.runtime.event(level, name, text)
  }
}
