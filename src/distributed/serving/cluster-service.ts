/** Declares a service that uses what the features `cluster` and `centre` add to its context. */

import type { FilelessProblem } from '../../node/config/yaml-reader.ts'
import type {
  NodeOutline,
  OptionProblem,
  RunningService,
  ServiceContext,
  ServiceInfo,
} from '../../node/services/declaration.ts'
import type { StoreClient } from '../store/client/client.ts'
import type { ClusterConfig, StoreLocation } from './cluster-options.ts'

export interface ClusterServiceContext extends ServiceContext {
  /**
   * The node's client of a store, which its services share and which ends with the last of them. Its calls wait
   * until the store can be reached.
   * @param location - the cluster's store by default
   * @param event - name of the warning in the log if the store cannot be reached at first
   */
  store(location?: StoreLocation, event?: string): Promise<StoreClient>
  /** The key `cluster` of the node file, if it has one. */
  readonly cluster?: ClusterConfig | null | undefined
  /** Addresses of the centres that the node follows. */
  readonly centres?: readonly string[] | undefined
  /** The public keys that sign packages, or their files, as the node file names them. */
  readonly packageKeys?: readonly string[] | undefined
  /** Loads the checks for the files of other nodes: their mistakes, and the changes that need a restart. They read no disk. */
  loadFileCheck(): Promise<{
    mistakesOf(file: unknown): readonly string[]
    /** Like `mistakesOf`, with the kind of each mistake. @internal */
    findMistakes(file: unknown): readonly FilelessProblem[]
    restartKeysOf(before: unknown, after: unknown): readonly string[]
    restartedServicesOf?(before: unknown, after: unknown): readonly string[]
  }>
  forService(name: string): ClusterServiceContext
}

interface ClusterOutline extends NodeOutline {
  readonly cluster?: ClusterConfig | undefined
}

export interface ClusterServiceInfo<Options, Running extends RunningService, Input>
  extends ServiceInfo<Options, Running, Input> {
  /** Fills in the service's options from the `cluster` key of the node file. */
  inCluster?(options: NoInfer<Options>, cluster: ClusterConfig): NoInfer<Options>
  uses?(node: ClusterOutline): readonly string[]
  check?(options: NoInfer<Options>, node: ClusterOutline): OptionProblem | null
  dryRun?(options: NoInfer<Options>, context: ClusterServiceContext): unknown
  start(options: Options, context: ClusterServiceContext): Running | Promise<Running>
}

export const declareClusterService = <Options, Running extends RunningService, Input>(
  service: ClusterServiceInfo<Options, Running, Input>,
): ServiceInfo<Options, Running, Input> => service
