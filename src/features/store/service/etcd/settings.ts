/** Defaults of the etcd API, the same as in etcd itself. */
export const ETCD_PORT = 2_379
export const REQUEST_BYTES_MAX = 1.5 * 1024 * 1024
/** Most operations in each list of a transaction. */
export const TXN_OPERATIONS_MAX = 128
/** The etcd version whose behaviour is implemented. Kubernetes selects features by it. */
export const ETCD_VERSION = '3.5.24'
export const CLUSTER_VERSION = '3.5.0'
