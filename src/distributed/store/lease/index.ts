/// <reference types="node" preserve="true" />
/**
 * `putnext/lease` provides leases. A lease is a distributed lock that expires unless its holder renews it. See
 * docs/distributed/leases.md.
 */

export { Fence, type FenceToken } from './fence.ts'
export { Lease, type LeaseTime } from './lease.ts'
export { type LeaseOptions, Leases } from './leases.ts'
