/** Leases: times are in seconds. */
import {
  bool,
  int64,
  latin1,
  message,
  messageType,
  repeated,
  string,
} from '../../../../../distributed/protobuf/fields.ts'
import { header, plainResponse } from './kv.ts'
import { method } from './method.ts'

const ID = 'ID'
const TTL = 'TTL'

export const leaseGrantRequest = messageType('etcdserverpb.LeaseGrantRequest', {
  ttl: int64(1, TTL),
  id: int64(2, ID),
})

export const leaseGrantResponse = messageType('etcdserverpb.LeaseGrantResponse', {
  header,
  id: int64(2, ID),
  ttl: int64(3, TTL),
  error: string(4),
})

export const leaseRevokeRequest = messageType('etcdserverpb.LeaseRevokeRequest', { id: int64(1, ID) })
export const leaseRevokeResponse = plainResponse('LeaseRevokeResponse')

export const leaseKeepAliveRequest = messageType('etcdserverpb.LeaseKeepAliveRequest', { id: int64(1, ID) })
export const leaseKeepAliveResponse = messageType('etcdserverpb.LeaseKeepAliveResponse', {
  header,
  id: int64(2, ID),
  ttl: int64(3, TTL),
})

export const leaseTimeToLiveRequest = messageType('etcdserverpb.LeaseTimeToLiveRequest', {
  id: int64(1, ID),
  keys: bool(2),
})
export const leaseTimeToLiveResponse = messageType('etcdserverpb.LeaseTimeToLiveResponse', {
  header,
  id: int64(2, ID),
  /** Remaining TTL in seconds; -1 if there is no such lease. */
  ttl: int64(3, TTL),
  grantedTtl: int64(4, 'grantedTTL'),
  keys: repeated(latin1(5)),
})

export const leaseStatus = messageType('etcdserverpb.LeaseStatus', { id: int64(1, ID) })
export const leaseLeasesRequest = messageType('etcdserverpb.LeaseLeasesRequest', {})
export const leaseLeasesResponse = messageType('etcdserverpb.LeaseLeasesResponse', {
  header,
  leases: repeated(message(2, () => leaseStatus)),
})

const LEASE = 'etcdserverpb.Lease'
export const leaseMethods = {
  grant: method(LEASE)('LeaseGrant', leaseGrantRequest, leaseGrantResponse, 'lease/grant'),
  revoke: method(LEASE)(
    'LeaseRevoke',
    leaseRevokeRequest,
    leaseRevokeResponse,
    'lease/revoke',
    'kv/lease/revoke',
  ),
  keepAlive: method(LEASE, 'both')(
    'LeaseKeepAlive',
    leaseKeepAliveRequest,
    leaseKeepAliveResponse,
    'lease/keepalive',
  ),
  timeToLive: method(LEASE)(
    'LeaseTimeToLive',
    leaseTimeToLiveRequest,
    leaseTimeToLiveResponse,
    'lease/timetolive',
    'kv/lease/timetolive',
  ),
  leases: method(LEASE)(
    'LeaseLeases',
    leaseLeasesRequest,
    leaseLeasesResponse,
    'lease/leases',
    'kv/lease/leases',
  ),
} as const
