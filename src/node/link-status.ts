/** The state of a link, as `putnext node status` shows it. */
import type { NodeLink } from './links.ts'
import { type InterfacesView, liveAddresses } from './live-addresses.ts'

export interface LinkStatus {
  readonly name: string
  readonly driver: string
  /** Current addresses, including those from DHCP and routers. Link-local addresses come last. */
  readonly addresses: readonly string[]
  readonly modules: readonly string[]
  /** `up`, or the reason the link went down. */
  readonly state: string
  /** False for a wire whose other end is not attached. */
  readonly joined: boolean
}

export function linkStatus({ config, stream, isJoined }: NodeLink, network: InterfacesView): LinkStatus {
  const { error, hangup } = stream.poll()
  const described = stream.bottom.info.describe?.(stream.bottom.state) as { gone?: unknown } | undefined
  const gone = described?.gone === true
  return {
    name: config.name,
    driver: config.driver,
    addresses: liveAddresses(network, config.name),
    modules: stream.modules,
    state: gone ? 'device gone' : error !== null ? error.message : hangup ? 'hung up' : 'up',
    joined: isJoined(),
  }
}
