/** The streams of a node's links that have a user's driver, or lie below one. The node fills these tables. */
import { StackError } from '../base/errors.ts'
import type { AnyDriver, AnyQueue } from '../streams/module.ts'

type Stream = AnyQueue['stream']

/** A user's driver at the bottom of a link. */
export interface HostedDriver {
  /** The version that runs, or that has failed. */
  readonly info: AnyDriver
  readonly hasFailed: boolean
  /** The open lower links by name, also those that it shares. */
  readonly lower: ReadonlyMap<string, Stream>
  /** The link's key of this name. */
  readonly tunnelSource?: string | undefined
  hasCarrier(): boolean
  /** The MTU in bytes, if the driver's description has one. */
  mtu(): number | undefined
  /** Throws if another version does not suit the link. Opens nothing. */
  check(info: AnyDriver): void
  /** Closes the driver, and opens this version. If that throws, the link is as it was before. */
  restart(info: AnyDriver): void
}

export const hostedDrivers = new WeakMap<Stream, HostedDriver>()

/** Lower links that carry Ethernet frames up to their multiplexor. */
export const framedStreams = new WeakSet<Stream>()

/** The counters of the trunk above each shared lower link. They are shown at that link's head. */
export const trunkCounters = new WeakMap<Stream, Readonly<Record<string, number>>>()

/** False for a stream above IP or a transport, whose data are no packets. */
export const isLinkStream = (stream: Stream): boolean =>
  (stream.driver.lower === undefined && stream.driver.streamKind === undefined) ||
  stream.driver.packets === 'ip' ||
  hostedDrivers.has(stream)

/** True for a socket, and for a stream above IP. A user's multiplexor may carry packets without saying so. */
export const hasNoPackets = (stream: Stream): boolean =>
  stream.driver.streamKind !== undefined && !isLinkStream(stream)

/** @param reason - says that a module works on IP packets */
export const needsLinkError = (reason: string, driver: string): StackError =>
  new StackError('ERR_BAD_CONFIG', `${reason}, and the streams of ${driver} carry no IP packets`, {
    hint: 'push it on a link, such as tun0',
  })
