/** The state of a link, as `putnext node status` shows it. */

import { Tun } from '../../stack/driver/tun.ts'
import { isStopper } from '../../stack/streams/fallen.ts'
import { type InterfacesView, liveAddresses } from '../network/live-addresses.ts'
import type { NodeLink } from './link.ts'

export interface LinkStatus {
  readonly name: string
  readonly driver: string
  /** Current addresses, including those from DHCP and routers. Link-local addresses come last. */
  readonly addresses: readonly string[]
  readonly modules: readonly string[]
  /** `up`, or the reason the link went down. */
  readonly state: string
  /** MTU in bytes, for a link that follows an interface of the kernel. */
  readonly mtu?: number
  /** False for a wire whose other end is not attached. */
  readonly joined: boolean
}

/** `up`, or the reason why the link has failed. An interface that is down for now is no failure of the node. */
export function linkState({ stream }: NodeLink): string {
  const stopper = stream.instances().find(({ queue }) => isStopper(queue))
  if (stopper !== undefined) return `stopped by the failed module ${stopper.queue.info.name}`
  const { error, hangup } = stream.poll()
  const described = stream.bottom.info.describe?.(stream.bottom.state) as { gone?: unknown } | undefined
  return described?.gone === true ? 'device gone' : error !== null ? error.message : hangup ? 'hung up' : 'up'
}

export function linkStatus(link: NodeLink, network: InterfacesView): LinkStatus {
  const { config, stream, isJoined } = link
  const seen = stream.bottom.state instanceof Tun ? stream.bottom.state.seen : null
  const state = linkState(link)
  return {
    name: config.name,
    driver: config.driver,
    addresses: liveAddresses(network, config.name),
    modules: stream.modules,
    state: state === 'up' ? (seen?.down ?? state) : state,
    ...(seen && { mtu: seen.mtu }),
    joined: isJoined(),
  }
}
