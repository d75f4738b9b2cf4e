/** The product: the core with these features. Programs and commands pass this list to the code that needs it. */
import { auditFeature } from '../features/audit/plugin.ts'
import { balancerFeature } from '../features/balancer/plugin.ts'
import { bootFeature } from '../features/boot/plugin.ts'
import { centreFeature } from '../features/centre/plugin.ts'
import { clusterFeature } from '../features/cluster/plugin.ts'
import { consoleFeature } from '../features/console/plugin.ts'
import { lectureFeature } from '../features/lecture/plugin.ts'
import { namingFeature } from '../features/naming/plugin.ts'
import { nfsFeature } from '../features/nfs/plugin.ts'
import { rpcFeature } from '../features/rpc/plugin.ts'
import { stateMachineFeature } from '../features/state-machine/plugin.ts'
import { storeFeature } from '../features/store/plugin.ts'
import { trustFeature } from '../features/trust/plugin.ts'
import type { Features } from '../node/features.ts'
import { pageFeature } from '../tools/view/plugin.ts'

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
