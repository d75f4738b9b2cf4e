/** Finds the kernel's count of the packets that it dropped in front of a link's device. */
import type { Tun } from '../../stack/driver/tun.ts'
import { droppedOnSend } from '../../stack/host/netlink/link-drops.ts'
import { LinkControl } from '../../stack/host/netlink/links.ts'
import type { Stream } from '../../stack/streams/stream.ts'
import type { NodeLoop } from '../loop/loop.ts'

/** A TUN or TAP device counts them as packets that the kernel could not send. */
export function watchTunDrops(loop: NodeLoop, stream: Stream): void {
  const tun = stream.driverState as Tun
  loop.paceWatch?.watchDrops(stream, `link ${stream.name}`, () => {
    using control = new LinkControl(tun.host.shim, tun.options.namespace)
    return droppedOnSend(control, tun.seen?.name ?? tun.device.name)
  })
}

export function watchSocketDrops(loop: NodeLoop, stream: Stream): void {
  const { host, device } = stream.driverState as Tun
  let dropped = 0
  // The socket's own count begins anew with each call.
  loop.paceWatch?.watchDrops(stream, `link ${stream.name}`, () => {
    dropped += Math.max(0, host.shim.packetDropped(device.fd))
    return dropped
  })
}
