/** The interface that this folder needs from the packet side of a stack; `inet/balancer/balancer.ts` implements it. */
import type { SharedFlow } from './farm-types.ts'

/** A backend, as packets have to know it. */
export interface PacketMember {
  readonly address: string
  /** 0 for the port that the client asked for. */
  readonly port: number
  /** 0 for no new connection, whatever its share. */
  readonly weight: number
  /** How much of what its weight gives it, from 0 to 1. */
  readonly share: number
  /** Whether its connections are lost. */
  readonly isDead: boolean
  /**
   * It has not answered lately while others have: it gets no new connections, and clients waiting for it may be moved.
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
  /** Connections went there, and it has answered none. */
  readonly isMute?: boolean
  /** Number of requests it has answered, where requests are balanced. */
  readonly requests?: number
}

export interface PacketService {
  /** @throws StackError; nothing has changed then */
  set(members: readonly PacketMember[]): void
  describe(): readonly PacketMemberView[]
  /** Called with a backend that does not answer, so that it gets a health check. */
  onSilent: (address: string, port: number) => void
}

/** Default of a farm's `idleMs`. */
export const IDLE_MS = 3_600_000

export interface PacketServiceOptions {
  readonly address: string
  readonly ports: readonly number[]
  readonly protocol: 'tcp' | 'udp'
  readonly translates: boolean
  /** Connections that are not closed are kept at least so long without a packet. */
  readonly idleMs?: number
}

export interface PacketBalancer {
  readonly counters: Readonly<Record<string, number>>
  add(options: PacketServiceOptions): PacketService
  /** Answers for a virtual address from now on. */
  hold(address: string): void
  release(address: string): void
  /** To be called now and then. */
  tend(): void
  /** Pages of its connections that changed since it was last asked. */
  takeChangedPages(): number[]
  /** The flows of a page that another balancer with the same farm could not place. */
  sharedFlows(page: number): readonly SharedFlow[]
  /** Open ones of a page that it could place, but does not know of. */
  placedFlows(page: number): readonly SharedFlow[]
  /** Another balancer has the connections now. */
  forgetFlows(): void
  adoptFlows(flows: readonly SharedFlow[]): number
}
