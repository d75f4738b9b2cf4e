/**
 * The persistent devices that this process has borrowed. Each is returned when its link closes, or at exit.
 *
 * Returning puts back the offloads, the size of the virtio header, and the flags `pi` and `vnet_hdr`. It also puts back
 * the MTU, `txqueuelen`, the up flag and the bridge, unless the user has changed them meanwhile. A device in another
 * namespace gets back only its offloads. Before Linux 5.6, offloads cannot be read, and are turned off.
 */

import type { Tun } from '../../stack/driver/tun.ts'
import { type DeviceLoan, returnDevice } from '../../stack/host/device-loan.ts'
import { onProcessExit } from '../../stack/host/process/exit-hook.ts'
import type { Shim } from '../../stack/host/shim.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import type { Stream } from '../../stack/streams/stream.ts'

const open = new Map<Stream, DeviceLoan>()
let cancelAtExit = (): void => {}

/** Loans that came from a dead node's guard, by the device's descriptor, until the link opens. */
export const inheritedLoans = new Map<number, DeviceLoan>()

/** A program may exit without closing its node. */
function atExit(): void {
  for (const [stream, loan] of open) {
    const tun = stream.bottom.state as Tun
    tun.gone = true
    tun.host.shim.detach(tun.port)
    returnDevice(tun.host.shim, loan)
  }
}

export function registerLoan(stream: Stream, loan: DeviceLoan): void {
  if (open.size === 0) cancelAtExit = onProcessExit(atExit)
  open.set(stream, loan)
}

export const loanOf = (stream: Stream): DeviceLoan | undefined => open.get(stream)

/** Call it when the guard is going to return the device. */
export function forgetLoan(stream: Stream): void {
  if (open.delete(stream) && open.size === 0) cancelAtExit()
}

/** Call it before the stream closes. Only its descriptor still reaches a device that has left the namespace. */
export function releaseLoan(stream: Stream): void {
  const loan = open.get(stream)
  if (loan === undefined) return
  const { gone, host, device } = stream.bottom.state as Tun
  if (!gone) host.shim.tunOffload(device.fd, loan.offloads)
  forgetLoan(stream)
}

/** Returns a closed device, and warns of all that stays changed. */
export function endLoan(runtime: Runtime, shim: Shim, loan: DeviceLoan): void {
  for (const failure of returnDevice(shim, loan))
    runtime.event('warn', 'tun.left-changed', `a device is not as the node found it: ${failure}`)
}
