/** The types with which a user writes a driver. See docs/reference/drivers.md. */
import type { PacketAddress } from '../../base/address/packet-address.ts'
import type { PacketModuleOptions } from '../../base/module-options.ts'
import type { BorrowedMblk, Mblk } from '../../streams/mblk/mblk.ts'
import type { Runtime } from '../../streams/runtime.ts'

/** One of the links below a multiplexor. */
export interface LowerLink {
  readonly name: string
  /** Its position in {@link DriverLink.lower}. */
  readonly index: number
  /** True if it carries Ethernet frames, and false for IP packets. */
  readonly hasFrames: boolean
  /** True while it is open and has a carrier. */
  readonly up: boolean
  /** Size of its largest IP packet, in bytes. */
  readonly mtu: number
  /** Sends a packet. A message is consumed, and bytes are copied. */
  send(packet: Mblk | Uint8Array): void
}

/** The outer packets of a tunnel. The tunnels of a node may share a port or a protocol number. */
export interface DriverTunnel {
  /** The UDP port at both ends, or the IP protocol number. */
  readonly over: { readonly udp: number } | { readonly ip: number }
  /** The IP address of the other end. The tunnel receives only packets from there. */
  readonly remote: string | PacketAddress
  /** The source address. Default: the one that the route to `remote` gives. */
  readonly local?: string | PacketAddress | undefined
  /** The tunnel receives only packets with this number: 1 to 4 bytes in network order, at an offset in the payload. */
  readonly key?: { readonly at: number; readonly bytes: number; readonly value: number } | undefined
  /** The UDP ports from which a hash of the inner flow chooses the source port. Default: 49152 to 65535. */
  readonly sourcePorts?: readonly [first: number, last: number] | undefined
}

/** The link of one instance of a driver. */
export interface DriverLink {
  readonly name: string
  readonly runtime: Runtime
  /** True if it carries Ethernet frames (`ethernet: true`), and false for IP packets. */
  readonly hasFrames: boolean
  /** Size of its largest IP packet, in bytes. A frame has 14 more. */
  readonly mtu: number
  /** The lower links, in the order of the key `lower`. They are down until `open` has returned. */
  readonly lower: readonly LowerLink[]
  /** Passes a received packet up. A message is consumed, and bytes are copied. */
  deliver(packet: Mblk | Uint8Array): void
  /** Copies a message's bytes, and frees the message. */
  takeBytes(mp: Mblk): Uint8Array
  /** Frees a message, and adds 1 to the counter `dropped-REASON`. */
  drop(mp: Mblk, reason: string): void
  /** Adds 1 to a counter. */
  count(name: string): void
  /** Reports whether the medium works. It does at first. */
  setCarrier(hasCarrier: boolean): void
  /** Stops the calls of `send` until {@link resume}. Packets wait in a bounded queue. */
  pause(): void
  resume(): void
  /** Calls `work` at this interval of the node's clock, until the driver closes. */
  every(intervalMs: number, work: () => void): void
  /** Wraps a listener for Node's events. An exception then fails only this driver, and no call follows `close`. */
  callback<Argument>(work: (argument: Argument) => void): (argument: Argument) => void
}

/** The declaration for `defineDriver`. No function may be `async`. */
export interface DriverDefinition<State, Settings = undefined> {
  readonly name: string
  /** MTU in bytes of a link whose entry has none. Default: 1500, or for a multiplexor the most that fits. */
  readonly mtu?: number
  /** Bytes that a multiplexor adds to each packet. */
  readonly overhead?: number
  /** Reads the options, also in a dry run. Options that it does not read are refused. */
  settings?(options: PacketModuleOptions): Settings
  /** Makes the driver a tunnel: its one lower link is this path through the node's own IP. It must open nothing. */
  tunnel?(settings: Settings): DriverTunnel
  open(link: DriverLink, settings: Settings): State
  /** Transmits a packet. @param mp - consumed */
  send(mp: Mblk, state: State, link: DriverLink): void
  /**
   * Handles a packet from a lower link, with complete checksums. A driver with this function is a multiplexor.
   * @param mp - consumed
   */
  receive?(mp: Mblk, from: LowerLink, state: State, link: DriverLink): void
  /** With `keyOf`, lets several links share their lower links. Returns this link's key, such as its VLAN's ID. */
  key?(settings: Settings): number
  /**
   * Returns the key of the link to which a packet from a lower link belongs, or null for none.
   * @param mp - borrowed; it may have any length and content
   */
  keyOf?(mp: BorrowedMblk): number | null
  /** Called when a lower link has gone up or down, or has another MTU. */
  changed?(state: State, link: DriverLink): void
  close?(state: State): void
  /** Returns a JSON object for `putnext plumb`. */
  describe?(state: State): object
}
