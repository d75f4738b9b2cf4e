/** The request and the replies of the control port's route `/farm`, which the feature `balancer` serves. */

/** `http` and `rpc` are balanced per request, the others per connection. */
export type BalancedProtocol = 'tcp' | 'udp' | 'http' | 'rpc'
export type BalancedMode = 'direct' | 'nat' | 'requests'

/** One backend's status, for display. */
export interface BackendView {
  readonly address: string
  readonly port: number
  /** `well` and `ill` mean healthy and unhealthy. `silent`: was healthy, but has stopped responding. */
  readonly state: 'checking' | 'well' | 'silent' | 'ill' | 'leaving'
  readonly weight: number
  /** Share of new connections, from 0 to 1. */
  readonly share: number
  /** Open connections, or pending requests when requests are balanced. */
  readonly connections: number
  /** Requests that the backend has answered; null when connections are balanced. */
  readonly requests: number | null
  /** Connections that the backend did not answer and that went to another one. */
  readonly unanswered: number
  /** Whether the backend has answered no connection. If it is healthy, its answers are not reaching clients. */
  readonly isMute: boolean
}

/** The current state of a backend pool, as the balancer's status reports it. */
export interface FarmView {
  readonly address: string
  readonly ports: readonly number[]
  readonly protocol: BalancedProtocol
  readonly mode: BalancedMode
  readonly service: string | null
  readonly backends: readonly BackendView[]
}

/** The state of a load balancer, as {@link BalancerService.status} returns it. */
export interface BalancerStatus {
  /** Whether this node currently holds the virtual addresses. */
  readonly serves: boolean
  readonly farms: readonly FarmView[]
  readonly counters: Readonly<Record<string, number>>
  /** Faults of the links, the routes or the store that keep this balancer from serving; absent if there are none. */
  readonly warnings?: readonly string[]
}

/** A change of the backends behind a virtual address. */
export interface FarmRequest {
  op: 'drain' | 'undrain' | 'add' | 'remove'
  /** Address of the backend, optionally with a port. */
  backend: string
  /** The virtual address, with an optional port. Needed if the node has several. */
  of?: string | undefined
  /** Weight of a backend that is added; 0 for a spare. */
  weight: number
}
