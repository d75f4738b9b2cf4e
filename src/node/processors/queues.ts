/** Opens a queue of a link's device for each further processor. Threads share descriptors, so the first does it all. */
import { StackError } from '../../stack/base/errors.ts'
import { Tun } from '../../stack/driver/tun.ts'
import { fanOut, openPacketSocket } from '../../stack/host/packet.ts'
import type { Shim } from '../../stack/host/shim.ts'
import { openTun } from '../../stack/host/tun.ts'
import type { LinkConfig } from '../config/config.ts'
import { mtuLimit } from '../config/link-mtu.ts'
import type { NodeLink } from '../links/link.ts'

/** @returns descriptors, which the caller owns @throws StackError; none stays open then */
export function openQueues(shim: Shim | null, { config, stream }: NodeLink, count: number): number[] {
  const tun = stream.bottom.state
  if (shim === null || !(tun instanceof Tun))
    throw new StackError('ERR_NOT_SUPPORTED', `the driver ${config.driver} cannot serve several threads`, {
      hint: 'use tun, tap or ethernet, or a node with "processors: 1"',
    })
  const { kind, device } = tun
  const { descriptor: _, ...options } = { ...tun.options, name: device.name }
  const descriptors: number[] = []
  try {
    while (descriptors.length < count)
      descriptors.push(
        (kind === 'ethernet' ? openPacketSocket(shim, options) : openTun(shim, { ...options, kind })).fd,
      )
    if (kind === 'ethernet') fanOut(shim, [device.fd, ...descriptors], device.name)
  } catch (error) {
    for (const fd of descriptors) shim.fdClose(fd)
    throw error
  }
  return descriptors
}

/** A link as the other processors open it: without all that the first one owns. */
export function secondaryLinkConfig({ config }: NodeLink): LinkConfig {
  return {
    ...config,
    addresses: [],
    silent: [],
    // A message to another thread loses the mark of a default MTU.
    ...(config.mtu === undefined ? {} : { mtu: mtuLimit(config as { mtu: number }) }),
    ...('kernel' in config ? { kernel: { addresses: [], routes: [] } } : {}),
    ...('dhcp' in config ? { dhcp: false, slaac: false, leaseFile: undefined } : {}),
  } as LinkConfig
}
