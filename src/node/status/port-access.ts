/** The ports on which a stack listens now, and the callers that each admits. */

import type { Runtime } from '../../stack/streams/runtime.ts'
import type { Stream } from '../../stack/streams/stream.ts'
import { kindOfStream } from '../../stack/streams/stream-kinds.ts'
import { protocolHosts } from '../../stack/transport/custom.ts'
import { datagramEndOf } from '../../stack/transport/datagram-end.ts'
import type { ListeningEnd } from '../../stack/transport/ends.ts'
import { sealedListeners } from '../../stack/transport/gate.ts'

export interface PortAccess {
  /** Name of the port's rule; `program` for a port that no service declares and that has no TLS. */
  readonly service: string
  readonly protocol: 'tcp' | 'udp'
  readonly port: number
  /** The user's transport that takes the place of TCP or UDP; left out for none. */
  readonly transport?: string
  /** The kernel's address, for a service with `kernel: true`; otherwise null. */
  readonly kernel: string | null
  /** `sealed`: TLS. `open`: plain text. `forwarded`: a balancer passes the packets on, and its backends decide. */
  readonly state: 'sealed' | 'open' | 'closed' | 'forwarded'
  /** In the form of `trust.allow`. */
  readonly callers: readonly string[]
}

export const ANYONE = ['anyone']

/** The callers of a sealed port are left empty: the rules of the node's configuration name them. */
export const listeningPorts = (runtime: Runtime): PortAccess[] => [...runtime.streams].flatMap(openPorts)

const ownProtocol = ({ runtime, driver: { name } }: Stream): { transport?: string } =>
  protocolHosts.get(runtime)?.installed.has(name) ? { transport: name } : {}

/** The port of a listener or of a bound UDP endpoint; none for any other stream. */
function openPorts(stream: Stream): PortAccess[] {
  const end = datagramEndOf(stream)
  const open = { service: 'program', kernel: null, state: 'open', callers: ANYONE } as const
  if (end !== null) {
    const isKernels = stream.driver.name === 'kernel-udp'
    const { local, remote } = end.names
    const own = ownProtocol(stream)
    return local === null || remote !== null
      ? []
      : [{ ...open, protocol: 'udp', port: local.port, ...own, kernel: isKernels ? local.address : null }]
  }
  if (kindOfStream(stream) !== 'listener') return []
  const own = ownProtocol(stream)
  const place = { protocol: 'tcp', port: (stream.driverState as ListeningEnd).local.port, ...own } as const
  const sealed = sealedListeners
    .get(stream)
    ?.map((service): PortAccess => ({ ...open, ...place, service, state: 'sealed', callers: [] }))
  return sealed ?? [{ ...open, ...place }]
}
