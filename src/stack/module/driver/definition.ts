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

/**
 * The outer packets of a tunnel. The tunnels of a node may share a port or a protocol number. Those with the same
 * `remote` need different keys, of the same place and size.
 *
 * The outer header has the node's hop limit, no DSCP, and always DF. UDP has a checksum. ECN follows RFC 6040, so a
 * congestion mark on a packet that cannot carry it drops the packet as `dropped-congestion`. ECN and the hash of the
 * source port apply only to packets that are sent within `send`, or delivered within `receive`.
 *
 * `putnext plumb` shows the streams `tunnels-udp-PORT` or `tunnels-ip-NUMBER`, which receive, and `LINK-outer`, which
 * sends. Outgoing packets pass the modules between UDP and IP, and the node's filter.
 *
 * IP counts the packets that no tunnel takes as `tunnel-unclaimed`, and those that a route leads back into the tunnel
 * as `tunnel-loop`. It also finds loops through several links or nodes. It can miss one if the driver encrypts its
 * packets, and they pass another node or a queue outside the driver.
 */
export interface DriverTunnel {
  /** The UDP port at both ends, or the IP protocol number. */
  readonly over: { readonly udp: number } | { readonly ip: number }
  /** The IP address of the other end. The tunnel receives only packets from there. */
  readonly remote: string | PacketAddress
  /**
   * The source address, which the other end has as its `remote`. Default: the link's `tunnelSource`, or else the address
   * to which the other end sends. Until a packet has arrived, it is the source of the best route that `remote` has had.
   */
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
  /**
   * The lower links, in the order of the key `lower`. They are down until `open` has returned. One that is removed from
   * a running node is down until it is back. One that carries frames passes those of all MAC addresses.
   */
  readonly lower: readonly LowerLink[]
  /** Passes a received packet up. A message is consumed, and bytes are copied. */
  deliver(packet: Mblk | Uint8Array): void
  /** Copies a message's bytes, and frees the message. */
  takeBytes(mp: Mblk): Uint8Array
  /** Frees a message, and adds 1 to the counter `dropped-REASON`. */
  drop(mp: Mblk, reason: string): void
  /** Adds 1 to a counter. After 64 names, new ones are counted as `other`. */
  count(name: string): void
  /**
   * Reports whether the medium works. It does at first. A multiplexor's link is also down while all its lower links
   * are.
   */
  setCarrier(hasCarrier: boolean): void
  /**
   * Stops the calls of `send` until {@link resume}. Packets wait in a bounded queue. A multiplexor need not pause:
   * `send` is not called while the lower link that it last used is full. After each `changed` or `every` it is offered
   * one more packet, so that it can choose another link.
   */
  pause(): void
  /** Undoes {@link pause}. */
  resume(): void
  /**
   * Calls `work` at this interval of the node's clock, until the driver closes. An instance can have 64 such timers.
   */
  every(intervalMs: number, work: () => void): void
  /** Wraps a listener for Node's events. An exception then fails only this driver, and no call follows `close`. */
  callback<Argument>(work: (argument: Argument) => void): (argument: Argument) => void
}

/** The declaration for `defineDriver`. No function may be `async`. */
export interface DriverDefinition<State, Settings = undefined> {
  /** The driver's name, in lower-case letters, digits and dashes. It is also its key under `autopush`. */
  readonly name: string
  /** MTU in bytes of a link whose entry has none. Default: 1500, or for a multiplexor the most that fits. */
  readonly mtu?: number
  /**
   * Bytes that a multiplexor or a tunnel adds to each packet. They are subtracted from the MTU of its lower links.
   * `lower.send` drops a longer packet as `dropped-lower-size`, and logs `link.oversized` once.
   */
  readonly overhead?: number
  /** Reads the options, also in a dry run. Options that it does not read are refused. It must open nothing. */
  settings?(options: PacketModuleOptions): Settings
  /**
   * Makes the driver a tunnel: its one lower link is this path through the node's own IP. It must open nothing. A
   * tunnel needs `receive`, and cannot have `key` and `keyOf`.
   */
  tunnel?(settings: Settings): DriverTunnel
  /** Opens the device, and returns the instance's state. If it throws, the link does not open. */
  open(link: DriverLink, settings: Settings): State
  /**
   * Transmits a packet. It is called only while the link is up. The packet has complete checksums, and fits in the MTU.
   * @param mp - consumed
   */
  send(mp: Mblk, state: State, link: DriverLink): void
  /**
   * Handles a packet from a lower link, with complete checksums. A driver with this function is a multiplexor. GSO
   * packets have been split. A packet whose offloads cannot be completed counts as `dropped-offload`.
   * @param mp - consumed
   */
  receive?(mp: Mblk, from: LowerLink, state: State, link: DriverLink): void
  /**
   * With `keyOf`, lets several links share their lower links. Returns this link's key, such as its VLAN's ID. Two links
   * with the same driver and key are refused. While the lower link is full, each link queues up to 64 KiB, and the
   * links send in turn.
   */
  key?(settings: Settings): number
  /**
   * Returns the key of the link to which a packet from a lower link belongs, or null for none. Different drivers can
   * share a lower link, and are asked in the order in which their links opened. So return null for the packets of
   * others.
   * @param mp - borrowed; it may have any length and content
   */
  keyOf?(mp: BorrowedMblk): number | null
  /**
   * Called when a lower link has gone up or down, or has another MTU. The node logs `link.lower-down` and
   * `link.lower-up`.
   */
  changed?(state: State, link: DriverLink): void
  /** Closes the device, and frees the messages that the state holds. */
  close?(state: State): void
  /** Returns a JSON object for `putnext plumb --verbose`. */
  describe?(state: State): object
}
