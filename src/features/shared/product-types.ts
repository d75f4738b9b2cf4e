/**
 * The core's types with the fields that the features add. All of these are optional, so a value of the core's type is
 * also one of these. A feature lists a field here if other features, or users' programs, read it.
 */

import type * as v from 'valibot'
import type { clusterSchema } from '../../distributed/serving/cluster-options.ts'
import type { StateMachineStatus } from '../../distributed/state-machine/member/start.ts'
import type { LabNode, Topology } from '../../lab/topology/topology.ts'
import type { NodeConfig, NodeConfigInput } from '../../node/config/schema.ts'
import type { ServiceEntries, ServicesConfig } from '../../node/config/services.ts'
import type { NodeHost } from '../../node/node-host.ts'
import type { ServicesHost } from '../../node/running/hooks.ts'
import type { NodeStatus } from '../../node/status/node-status.ts'
import type { view } from '../../tools/view/service/declaration.ts'
import type { AuditConfig, auditSchema } from '../audit/options.ts'
import type { balancer } from '../balancer/service/declaration.ts'
import type { boot } from '../boot/service/declaration.ts'
import type { FollowerStatus } from '../centre/managed/follower-status.ts'
import type { centreSchema } from '../centre/options.ts'
import type { centre } from '../centre/service/declaration.ts'
import type { jobs } from '../cluster/service/jobs/declaration.ts'
import type { mapreduce } from '../cluster/service/mapreduce/declaration.ts'
import type { member } from '../cluster/service/member/declaration.ts'
import type { programs } from '../cluster/service/moving/declaration.ts'
import type { consoleService } from '../console/service/declaration.ts'
import type { powerSchema } from '../console/service/power/options.ts'
import type { election } from '../lecture/service/declaration.ts'
import type { names } from '../naming/service/declaration.ts'
import type { dns } from '../naming/service/dns/declaration.ts'
import type { nfs } from '../nfs/service/declaration.ts'
import type { rpcbind } from '../rpc/service/declaration.ts'
import type { stateMachines } from '../state-machine/service/declaration.ts'
import type { etcd } from '../store/service/etcd/declaration.ts'
import type { store } from '../store/service/store/declaration.ts'
import type { witness } from '../store/service/witness/declaration.ts'
import type { LabNodeTrust, trustSchema } from '../trust/options.ts'
import type { CertificateProblem } from '../trust/own-certificate.ts'
import type { authority } from '../trust/service/authority/declaration.ts'

type Optional<Schema extends v.GenericSchema> = v.OptionalSchema<Schema, undefined>

/** The schema of the features' keys in a node file. */
type FeatureKeys = v.StrictObjectSchema<
  {
    audit: Optional<typeof auditSchema>
    centre: Optional<typeof centreSchema>
    cluster: Optional<typeof clusterSchema>
    power: Optional<typeof powerSchema>
    transport: Optional<v.GenericSchema<string>>
    trust: Optional<typeof trustSchema>
  },
  undefined
>

/** The schema of the features' entries under `services`. */
type FeatureServices = v.StrictObjectSchema<
  ServiceEntries<{
    authority: typeof authority
    balancer: typeof balancer
    boot: typeof boot
    centre: typeof centre
    console: typeof consoleService
    dns: typeof dns
    election: typeof election
    etcd: typeof etcd
    jobs: typeof jobs
    mapreduce: typeof mapreduce
    member: typeof member
    names: typeof names
    nfs: typeof nfs
    programs: typeof programs
    rpcbind: typeof rpcbind
    stateMachines: typeof stateMachines
    store: typeof store
    view: typeof view
    witness: typeof witness
  }>,
  undefined
>

export type FeatureOptions = v.InferOutput<FeatureServices>

export type ProductServices = ServicesConfig & Partial<FeatureOptions>

export type ProductConfig = NodeConfig & v.InferOutput<FeatureKeys> & { services: ProductServices }

export type ProductConfigInput = Omit<NodeConfigInput, 'services'> &
  v.InferInput<FeatureKeys> & {
    services?:
      | string[]
      | (Exclude<NodeConfigInput['services'], unknown[] | undefined> & v.InferInput<FeatureServices>)
      | undefined
  }

export interface ProductStatus extends NodeStatus {
  readonly services: ProductServices
  readonly certificateProblem?: CertificateProblem
  /** Present on the CA's node while other nodes are late in confirming a revocation. */
  readonly overdueRevocation?: { readonly message: string; readonly hint: string }
  /** The parts whose last write found its disk full; left out if there are none. */
  readonly fullDisks?: readonly ('store' | 'audit')[]
  /** Only a member of a replicated store that is unhealthy for lack of a leader has it. */
  readonly storeHasNoLeader?: true
  /** The state machines that the node runs, by name; left out if there are none. */
  readonly stateMachines?: Readonly<Record<string, StateMachineStatus>>
  /** Only a managed node has it. */
  readonly centre?: FollowerStatus
}

export interface ProductNode extends NodeHost {
  readonly config: ProductConfig
  status(): ProductStatus
}

export type ProductHost = ServicesHost & { readonly config: ProductConfig }

export interface ProductLabNode extends LabNode {
  /** Absent for a node without a certificate. */
  readonly trust?: LabNodeTrust
  /** For a node without a certificate: the lab's rules, which apply once it has joined. */
  readonly allowAfterJoin?: LabNodeTrust['allow']
  /** As in a node file; absent for none. */
  readonly audit?: AuditConfig
  /** As in a node file; absent for TCP. */
  readonly transport?: string
  /** As in a node file; absent for none. */
  readonly cluster?: NonNullable<ProductConfigInput['cluster']>
  /** As in a node file; absent for a node that is not managed. */
  readonly centre?: NonNullable<ProductConfigInput['centre']>
  /** Commands that switch the node's machine, and their working directory; absent for none. */
  readonly power?: { readonly commands: ProductConfigInput['power']; readonly directory: string }
}

export interface ProductTopology extends Topology {
  readonly nodes: readonly ProductLabNode[]
}
