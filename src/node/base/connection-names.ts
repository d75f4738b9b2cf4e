/** The names of the flows that connections carry, for time series and plots. */
import { RecentMap } from '../../stack/base/bounded-map.ts'
import type { TcpSample } from '../../stack/base/tcp-sample.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'

/** A name is kept until at least this many further flows of its kind have started on the node. */
export const NAMES_RETAINED = 8_192

/** One end of a connection. A port of 0, and an empty address, stand for any. */
export type NamedEnd = readonly [localPort: number, remoteAddress: string, remotePort: number]

const portOf = (endpoint: string): number => Number(endpoint.slice(endpoint.lastIndexOf(':') + 1))

/** The names on one node. They outlast their connections, whose last sample is taken after the close. */
export class ConnectionLabels {
  /** Flows with a size come and go quickly, and must not displace the long ones. */
  private readonly sized = new RecentMap<string, string>(NAMES_RETAINED)
  private readonly longLived = new RecentMap<string, string>(NAMES_RETAINED)

  /** @param name - empty to remove it */
  set([localPort, address, port]: NamedEnd, name: string, hasSize: boolean): void {
    const key = `${localPort} ${address.replace(/^::ffff:(?=\d+\.)/, '')} ${port}`
    const [own, other] = hasSize ? [this.sized, this.longLived] : [this.longLived, this.sized]
    own.set(key, name)
    if (other.get(key)) other.set(key, '')
  }

  get({ local, remote }: Pick<TcpSample, 'local' | 'remote'>): string | undefined {
    const peer = `${remote.slice(0, remote.lastIndexOf(':')).replace(/^\[|\]$/g, '')} ${portOf(remote)}`
    const find = (key: string): string | undefined => this.sized.get(key) || this.longLived.get(key)
    return find(`${portOf(local)} ${peer}`) || find(`0 ${peer}`) || find(`${portOf(local)}  0`) || undefined
  }
}

const labelsByStack = new WeakMap<Runtime, ConnectionLabels>()

export function connectionNamesOf(runtime: Runtime): ConnectionLabels {
  return labelsByStack.getOrInsertComputed(runtime, () => new ConnectionLabels())
}
