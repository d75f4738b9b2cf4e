/** What a user's driver needs of IP and UDP. The code is in `inet/tunnel`, which only a node with such a driver loads. */
import type { IpAddress } from '../base/address/address.ts'
import { sharedTable } from '../base/shared-table.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import type { Runtime } from '../streams/runtime.ts'
import type { Stream } from '../streams/stream.ts'

/** A checked description of a tunnel's outer packets. */
export interface OuterSettings {
  readonly protocol: number
  /** The UDP port at both ends; 0 directly over IP. */
  readonly port: number
  readonly remote: IpAddress
  readonly local: IpAddress | null
  /** With 0 bytes, the tunnel takes all packets from `remote`. */
  readonly key: { readonly at: number; readonly bytes: number; readonly value: number }
  readonly sourcePorts: readonly [first: number, last: number]
}

/** The driver's end of an outer path. No function is called from within a call of {@link OuterPath}. */
export interface OuterUser {
  /** The stream of the tunnel's link. */
  readonly stream: Stream
  /** @param mp - consumed: the payload @param ecn - the two bits of the outer header */
  input(mp: Mblk, ecn: number): void
  /** @param payloadMax - bytes behind the outer headers; 0 while that is unknown */
  changed(up: boolean, payloadMax: number): void
  /** Called when a path that was full has room again. */
  writable(): void
}

export interface OuterPath {
  /** Bytes that wait for the outer link: `full` asks the sender to wait, and with `overrun` nothing more fits. */
  readonly room: 'free' | 'full' | 'overrun'
  /**
   * @param mp - consumed
   * @param flow - a hash, which chooses the source port
   * @returns null, or the reason why the packet was dropped
   */
  send(mp: Mblk, flow: number, ecn: number): string | null
  describe(): object
  close(): void
}

export interface TunnelPaths {
  /** A driver sets `sender` to its link while it transmits. IP then drops what would lead back into that link. */
  readonly guard: { sender: Stream | null }
  /** @throws StackError `ERR_ADDR_IN_USE`, `ERR_NOT_SUPPORTED` */
  open(settings: OuterSettings, user: OuterUser): OuterPath
  /** Brings all carriers and MTUs up to date, which otherwise happens in the next turn. */
  settle(): void
}

export const tunnelPaths = sharedTable<Runtime, TunnelPaths>('tunnelPaths')
