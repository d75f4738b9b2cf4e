/** A member's interface for a service that answers for it in another protocol. */
export { gathering } from '../client/gathered.ts'
export { isTemporary } from '../client/sent-changes.ts'
export { leaseTime } from './leases-by-id.ts'
export { ELECTION_MS } from './replica.ts'
export { rangeTest } from './watches.ts'
