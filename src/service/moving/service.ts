/** A service as its author writes it: once, for whatever stack and node it runs on. */

import type { SocketHost } from '../../rpc/index.ts'
import type { Awaitable, RpcService } from '../../rpc/stub-types.ts'
import type { StoreClient } from '../../store/client/client.ts'
import type { Names } from '../naming/names.ts'

/** What a service gets when it starts. */
export interface ServiceContext {
  /** Its sockets and its time: a node, the kernel's sockets, or a node in virtual time. */
  readonly host: SocketHost
  /** Finds other services. */
  readonly names: Names
  /** For what has to survive a crash. Refuses changes once another instance may run. */
  readonly store: StoreClient
  /** What the instance before this one saved; null for the first one. */
  readonly state: Uint8Array | null
  /** {@link ServiceModule.stateVersion} of whoever saved it. */
  readonly stateVersion: number
  /** Larger for each instance. Show it to resources that are not in the store, see `Fence`. */
  readonly number: bigint
  /** Aborted as soon as another instance may run. */
  readonly signal: AbortSignal
}

/** What {@link ServiceModule.start} returns. */
export interface StartedService {
  /** What `rpcgen` made of the interface, with what implements it. */
  readonly services: readonly RpcService[]
  /** Called when no call runs any more: what the next instance gets as `state`, at most 1,000,000 bytes. It has 8 seconds, in which nobody can call. */
  readonly save?: () => Awaitable<Uint8Array>
  /** Ends what else it has begun. */
  readonly close?: () => Awaitable<void>
}

/** What the module of a service exports. */
export interface ServiceModule {
  /** Of what `save()` gives, 1 by default. Raise it when an older version could not read that: the service does not move to one then. */
  readonly stateVersion?: number
  start(context: ServiceContext): Awaitable<StartedService>
}
