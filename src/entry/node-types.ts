/** The types of nodes as programs see them: those of the core, with the fields of the features. */

import type { ClusterServiceContext } from '../distributed/serving/cluster-service.ts'
import type { ManagedOptions } from '../features/centre/managed/image.ts'
import type {
  FeatureOptions,
  ProductConfig,
  ProductConfigInput,
  ProductStatus,
} from '../features/shared/product-types.ts'
import type { NodeConfig as CoreConfig, NodeConfigInput as CoreInput } from '../node/config/schema.ts'
import type { ServicesConfig as CoreServices } from '../node/config/services.ts'
import type { Network as CoreNetwork } from '../node/network/network.ts'
import type { ServiceContext as CoreContext } from '../node/services/declaration.ts'
import type { AddressesAndRoutes, OwnService as CoreService } from '../node/services/own/start.ts'
import type { NodeStatus as CoreStatus } from '../node/status/node-status.ts'
import type { NodeOptions as CoreOptions } from '../node/steps.ts'
import type { Runtime } from '../stack/streams/runtime.ts'
import type { ViewContext } from '../tools/view/service/service.ts'

/** The validated `services` section: each service's port or options, or null if it is off. @sealed */
export type ServicesConfig = FeatureOptions & CoreServices

/**
 * A checked configuration: defaults filled in, sizes in bytes, durations in milliseconds, and null for each service that is off.
 * @sealed
 */
export type NodeConfig = ProductConfig & CoreConfig & { services: ServicesConfig }

/** The input form of {@link NodeConfig}, as a program writes it. */
export type NodeConfigInput = ProductConfigInput & Omit<CoreInput, 'services'>

/** The state of a node, as `node.status()` returns it and `putnext node status` shows it. */
export interface NodeStatus extends ProductStatus, CoreStatus {
  readonly services: ServicesConfig
}

/** Options of `Node.start`: what a configuration file cannot express. */
export interface NodeOptions extends Omit<ManagedOptions, 'network'>, Omit<CoreOptions, 'network'> {
  readonly network?: NetworkFactory
}

/** The protocol layer of a node, available as `node.network`. It attaches links, holds the routes and opens sockets. */
export interface Network extends CoreNetwork {
  /** Applies the differences in `forwarding`, `limits` and `tcp`. @throws StackError */
  configure?(before: NodeConfig, after: NodeConfig): void
  /**
   * Starts echo, discard, chargen, files, iperf and rpcbind. Without this method the node starts them itself.
   * @param directory - base directory for relative paths in `services`
   */
  startServices?(services: ServicesConfig, directory: string): Promise<void> | void
}

/** Creates the protocol layer for a node. */
export type NetworkFactory = (runtime: Runtime, config: NodeConfig) => Network

/** The context that a node passes to a service at its start. @sealed */
export interface ServiceContext extends ClusterServiceContext, ViewContext, CoreContext {
  /** Returns the context for a hosted service, whose sockets follow the rule of that name. */
  forService(name: string): ServiceContext
}

/** The context of a service under `services.own`. @sealed */
export interface OwnServiceContext extends ServiceContext, AddressesAndRoutes {}

/** A custom service of a node, as the default export of its file. */
export interface OwnService<Options = Record<string, unknown>>
  extends CoreService<Options, OwnServiceContext> {}
