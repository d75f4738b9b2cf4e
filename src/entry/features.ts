/** The product: the core with these features. Programs and commands pass this list to the code that needs it. */
import { auditFeature } from '../features/audit/feature.ts'
import { balancerFeature } from '../features/balancer/feature.ts'
import { bootFeature } from '../features/boot/feature.ts'
import { centreFeature } from '../features/centre/feature.ts'
import { clusterFeature } from '../features/cluster/feature.ts'
import { consoleFeature } from '../features/console/feature.ts'
import { lectureFeature } from '../features/lecture/feature.ts'
import { namingFeature } from '../features/naming/feature.ts'
import { nfsFeature } from '../features/nfs/feature.ts'
import { rpcFeature } from '../features/rpc/feature.ts'
import { stateMachineFeature } from '../features/state-machine/feature.ts'
import { storeFeature } from '../features/store/feature.ts'
import { trustFeature } from '../features/trust/feature.ts'
import type { Features } from '../node/features.ts'
import { pageFeature } from '../tools/view/feature.ts'

/** In the order in which their services start. */
export const FEATURES: Features = [
  stateMachineFeature, // Before trust, which checks a lab's rules against the names of its machines.
  trustFeature,
  auditFeature,
  rpcFeature,
  storeFeature,
  lectureFeature,
  nfsFeature,
  namingFeature,
  clusterFeature,
  balancerFeature,
  centreFeature,
  consoleFeature,
  bootFeature,
  pageFeature,
]
