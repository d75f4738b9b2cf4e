/** A cluster as a command sees it from outside. */
export { Cluster } from './cluster.ts'
export { type ClusterReport, describeCluster, type MemberReport } from './describe.ts'
