/** The interface that a service needs from the packet side of a stack; `stack/inet/balancer/balancer.ts` implements it. */

import type { SharedFlow } from '../../stack/inet/balancer/sharing.ts'
import type { Stream } from '../../stack/streams/stream.ts'
import type { AddressLink } from './address-link.ts'

/** A backend, as the packet side sees it. */
export interface PacketMember {
  readonly address: string
  /** Backend port; 0 for the port that the client asked for. */
  readonly port: number
  /** Relative weight. With 0 the backend gets no new connections, whatever its share. */
  readonly weight: number
  /** Fraction of its weight that the backend currently gets, from 0 to 1. */
  readonly share: number
  /** Whether its connections are lost. */
  readonly isDead: boolean
  /**
   * Whether this backend has stopped answering while others still answer. It gets no new connections, and its waiting
   * clients may be moved.
   */
  readonly isDoubted: boolean
}

export interface PacketMemberView {
  readonly address: string
  readonly port: number
  /** Share of all new connections. */
  readonly share: number
  readonly connections: number
  readonly unanswered: number
  /** Whether the backend was sent connections and has answered none. */
  readonly isMute?: boolean
  /** Number of requests it has answered, where requests are balanced. */
  readonly requests?: number
}

export interface PacketService {
  /** @throws StackError; nothing has changed then */
  set(members: readonly PacketMember[]): void
  describe(): readonly PacketMemberView[]
  /** Called with a backend that does not answer, or whose certificate is refused, so that it gets a health check. */
  onSilent: (address: string, port: number, isRefused?: boolean) => void
}

/** Default of a farm's `idleMs`. */
export const IDLE_MS = 3_600_000

export interface PacketServiceOptions {
  readonly address: string
  readonly ports: readonly number[]
  readonly protocol: 'tcp' | 'udp'
  readonly translates: boolean
  /** Minimum time that an open connection is kept without traffic, in ms. */
  readonly idleMs?: number
}

export interface PacketLink {
  readonly name: string
  /** Whether IP uses the link's routes. */
  readonly isUp: boolean
  readonly stream: Stream
}

/** @sealed */
export interface PacketBalancer {
  readonly counters: Readonly<Record<string, number>>
  add(options: PacketServiceOptions): PacketService
  /** Takes over a virtual address. */
  hold(address: string): void
  release(address: string): void
  /** Returns the link that leads to an address, even if that link is down; null for an address of this node's own. */
  linkTo?(address: string): PacketLink | null
  /** @internal */
  linkOf?(address: string): AddressLink | null
  /** Resets the connections of removed backends in quick succession. Resolves when the last reset has been sent. */
  finishResets?(): Promise<void>
  /** Does periodic housekeeping; call it regularly. */
  tick(): void
  /** Returns the pages of connections that changed since the last call. */
  takeChangedPages(): number[]
  /** Returns a page's flows whose backend another balancer with the same farm could not work out by itself. */
  sharedFlows(page: number): readonly SharedFlow[]
  /** Returns a page's open flows that another balancer could route by itself, but does not know about. */
  placedFlows(page: number): readonly SharedFlow[]
  /** Drops all flows, after another balancer has taken them over. */
  forgetFlows(): void
  adoptFlows(flows: readonly SharedFlow[]): number
}
