/** The relay's devices in the fabric: a TAP device for each tunnel, and the far devices of pairs. */
import { unless } from '../../node/base/attempt.ts'
import { StackError } from '../../stack/base/errors.ts'
import { orThrow } from '../../stack/host/host-error.ts'
import { findPeer, isolatePort } from '../../stack/host/netlink/link-details.ts'
import { droppedOnSend } from '../../stack/host/netlink/link-drops.ts'
import { watchLinks } from '../../stack/host/netlink/link-watch.ts'
import { LinkControl } from '../../stack/host/netlink/links.ts'
import { OFFLOAD_TSO, openTun, TAP_MTU_MAX, type TunDevice } from '../../stack/host/tun.ts'
import { bridgeName } from '../netns/bridge-name.ts'
import { setIfSupported } from '../netns/namespaces.ts'
import type { RunningLab } from '../netns/running-lab.ts'
import { remoteDevice } from '../topology/placement.ts'
import { FABRIC, type LabLink } from '../topology/topology.ts'
import type { PlannedTunnel } from './plan.ts'

/** Frames that the kernel holds for a tunnel while the relay is busy. */
const TAP_FRAMES = 10_000
const VETH_MTU_MAX = 65_535

export class RelayFabric {
  private readonly lab: RunningLab
  private readonly namespace: string
  private readonly control: LinkControl

  constructor(lab: RunningLab) {
    this.lab = lab
    this.namespace = lab.namespacePath(FABRIC)
    this.control = new LinkControl(lab.site.shim, this.namespace)
  }

  /** Makes a tunnel's TAP device, and joins it to its link. */
  openTap({ link, group }: PlannedTunnel): TunDevice {
    const { control, namespace } = this
    const { site, topology } = this.lab
    const tap = openTun(site.shim, { kind: 'tap', name: 'tunnel_%d', namespace, vnetHeader: true })
    const { name, fd } = tap
    try {
      // The other machine's kernel may lack the newer offloads.
      orThrow(site.shim.tunOffload(fd, OFFLOAD_TSO), `set the offloads of ${name}`)
      setIfSupported(site, namespace, `net/ipv6/conf/${name}/disable_ipv6`, 1)
      // As on one machine, only the two ends limit the frames of a pair, and programs may raise their MTU.
      const mtu = link.kind === 'pair' ? VETH_MTU_MAX : link.mtu
      control.set(name, { mtu: Math.min(mtu, TAP_MTU_MAX), transmitQueueLength: TAP_FRAMES })
      if (link.kind === 'pair') control.set(remoteDevice(topology, link), { mtu })
      if (link.kind === 'segment') {
        control.setMaster(name, bridgeName(link, group))
        // Each machine of a segment has a tunnel to each other one, so forwarding between tunnels would loop.
        isolatePort(control, name)
      }
      control.setUp(name)
      if (link.kind === 'pair') this.join(name, remoteDevice(topology, link))
      // Linux takes some 50 ms to remove each device whose descriptor closes, but removes those of a namespace together.
      orThrow(site.shim.tunPersist(fd, 1), `make ${name} persistent`)
      return tap
    } catch (error) {
      site.shim.fdClose(fd)
      throw error
    }
  }

  /** Unlike a bridge, two redirects pass every frame, also those of LLDP, LACP and STP. */
  private join(tap: string, remoteEnd: string): void {
    try {
      this.control.redirect(tap, 'ingress', remoteEnd)
      this.control.redirect(remoteEnd, 'ingress', tap)
    } catch (cause) {
      throw new StackError('ERR_NOT_SUPPORTED', (cause as Error).message, {
        hint: 'for a link between machines, the kernel needs sch_ingress, cls_u32 and act_mirred',
      })
    }
  }

  /** Frames that found the queue of a TAP device full. */
  readOverflows({ name }: TunDevice): number {
    return droppedOnSend(this.control, name)
  }

  /**
   * True if a user has taken a pair's end down in its node, or has deleted it. An end that is down by `lab fault` does
   * not count, because each machine applies faults itself. A fault keeps the far device down while the end is down.
   * @param isHeld - {@link setCarrier} has taken the far device down, so its state says nothing about faults
   */
  isUnplugged(link: LabLink, isHeld: boolean): boolean {
    const remoteEnd = remoteDevice(this.lab.topology, link)
    const isCut = (): boolean => !isHeld && this.control.find(remoteEnd)?.up === false
    // A fault may begin or end between two of these requests.
    return !isCut() && findPeer(this.control, remoteEnd)?.up !== true && !isCut()
  }

  /** Gives or takes the carrier of a pair's end. A user may have deleted that end. */
  setCarrier(link: LabLink, isOn: boolean): void {
    unless('ERR_NOT_FOUND', () => this.control.setUp(remoteDevice(this.lab.topology, link), isOn))
  }

  /** Calls `check` for each of these pairs whose end may have changed its state. */
  watchEnds(arenaId: number, pairs: readonly LabLink[], check: (link: LabLink) => void): void {
    const { site, topology } = this.lab
    const byIndex = new Map(pairs.map(link => [this.control.get(remoteDevice(topology, link)).index, link]))
    watchLinks(site.shim, { namespace: this.namespace, arenaId, withPeers: true }, changed => {
      // The report is about a far device or its peer, or about a device that has such an index by chance.
      const suspects = changed === null ? pairs : [byIndex.get(changed.index), byIndex.get(changed.peer)]
      for (const link of suspects) if (link !== undefined) check(link)
    })
  }
}
