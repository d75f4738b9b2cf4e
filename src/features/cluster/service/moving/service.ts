/** The interface for service authors. A service is written once and runs on any stack and node. */

import type { SocketHost } from '../../../../distributed/rpc/index.ts'
import type { Awaitable, RpcService } from '../../../../distributed/rpc/stub-types.ts'
import type { StoreClient } from '../../../../distributed/store/client/client.ts'
import type { Names } from '../../../naming/service/names.ts'

/** The context that a service gets when it starts. */
export interface ServiceContext {
  /** Provides the service's sockets and clock: a node, the kernel's sockets, or a node in virtual time. */
  readonly host: SocketHost
  /** Finds other services. */
  readonly names: Names
  /** Store for state that must survive a crash. It refuses changes once this instance has ended. */
  readonly store: StoreClient
  /** The state that the previous instance saved; null for the first one. */
  readonly state: Uint8Array | null
  /** {@link ServiceModule.stateVersion} of the instance that saved the state. */
  readonly stateVersion: number
  /** Fencing token, larger for each instance. Pass it to resources outside the store; see `Fence`. */
  readonly number: bigint
  /** Aborted when this instance must stop, and before another one may run: on a move, a stop, or the loss of the store. */
  readonly signal: AbortSignal
}

/** The result of {@link ServiceModule.start}. */
export interface StartedService {
  /** The services that `rpcgen` generated from the interface, with their implementations. */
  readonly services: readonly RpcService[]
  /**
   * Returns the next instance's `state`, at most 1,000,000 bytes. Called once no call is running. It must finish within
   * 8 seconds, during which the service cannot be called.
   */
  readonly save?: () => Awaitable<Uint8Array>
  /**
   * Returns a sentence while the service does not do its job, or else null. The node calls it every second, so it must
   * be quick. If the problem lasts, the service moves to a healthy node.
   *
   * A service leaves a node at most once in 10 seconds. If it is unhealthy wherever it runs, that time doubles with
   * each move, up to 10 minutes. A healthy minute on the node resets it. An unhealthy node refuses `service move`.
   */
  readonly health?: () => string | null | undefined
  /** Stops anything else that the service started. After a move, the next instance waits up to 5 seconds for it. */
  readonly close?: () => Awaitable<void>
}

/** The exports of a service's module. */
export interface ServiceModule {
  /**
   * Format version of the result of `save()`, 1 by default. Raise it if older modules could not read the state: the
   * service then does not move to a node with an older module.
   */
  readonly stateVersion?: number
  start(context: ServiceContext): Awaitable<StartedService>
}
