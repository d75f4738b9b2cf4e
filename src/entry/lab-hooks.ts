/** Hooks for labs that a node should not have to load, one line each, under the name of their plug-in in `plugins.ts`. */
export { auditInLab as auditPlugin } from '../features/audit/lab/in-lab.ts'
export { balancerInLab as balancerPlugin } from '../features/balancer/lab/in-lab.ts'
export { centreInLab as centrePlugin } from '../features/centre/lab/in-lab.ts'
export { clusterInLab as clusterPlugin } from '../features/cluster/lab/in-lab.ts'
export { powerInLab as consolePlugin } from '../features/console/lab/in-lab.ts'
export { transportInLab as rpcPlugin } from '../features/rpc/lab/in-lab.ts'
export { stateMachinesInLab as stateMachinePlugin } from '../features/state-machine/lab/in-lab.ts'
export { trustInLab as trustPlugin } from '../features/trust/lab/in-lab.ts'
