/** The gateway of a lab's uplink, in the process that `uplink-gateway.ts` starts. */
import { constants } from 'node:os'
import { setTimeout as delay } from 'node:timers/promises'
import { ControlPort } from '../../node/control/control.ts'
import type { Features } from '../../node/features.ts'
import { startGuestNode } from '../../node/gateway/network/guest-node.ts'
import { addressIn } from '../../stack/host/guest/subnets.ts'
import { orThrow } from '../../stack/host/host-error.ts'
import { loadShim } from '../../stack/host/shim.ts'

const POLL_MS = 10

export async function runUplink(
  features: Features,
  path: string,
  control: string,
  subnet: string,
): Promise<void> {
  const shim = loadShim()
  const socket = orThrow(shim.unixConnect(path), 'reach the command that starts the lab')
  let descriptor: number
  do {
    await delay(POLL_MS)
    descriptor = shim.receiveDescriptor(socket)
  } while (descriptor === -constants.errno.EAGAIN)
  orThrow(descriptor, "receive the uplink's device")
  const { node } = await startGuestNode(
    features,
    { descriptor },
    { addresses: [addressIn(subnet, 1)], guestAddresses: [addressIn(subnet, 2)] },
  )
  await ControlPort.open(node, { path: control })
  shim.sendDescriptor(socket, -1)
  shim.fdClose(socket)
}
