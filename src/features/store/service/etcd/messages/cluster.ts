/** Messages for cluster membership and maintenance. */
import {
  bool,
  bytes,
  enumeration,
  int64,
  message,
  messageType,
  repeated,
  string,
  uint32,
  uint64,
} from '../../../../../distributed/protobuf/fields.ts'
import { header, plainResponse } from './kv.ts'
import { method } from './method.ts'

const id = uint64(1, 'ID')

export const member = messageType('etcdserverpb.Member', {
  id,
  name: string(2),
  peerUrls: repeated(string(3, 'peerURLs')),
  clientUrls: repeated(string(4, 'clientURLs')),
  isLearner: bool(5, 'isLearner'),
})
const members = (number: number) => repeated(message(number, () => member))

export const memberAddRequest = messageType('etcdserverpb.MemberAddRequest', {
  peerUrls: repeated(string(1, 'peerURLs')),
  isLearner: bool(2, 'isLearner'),
})
export const memberAddResponse = messageType('etcdserverpb.MemberAddResponse', {
  header,
  member: message(2, () => member),
  members: members(3),
})
export const memberRemoveRequest = messageType('etcdserverpb.MemberRemoveRequest', { id })
export const memberUpdateRequest = messageType('etcdserverpb.MemberUpdateRequest', {
  id,
  peerUrls: repeated(string(2, 'peerURLs')),
})
export const memberPromoteRequest = messageType('etcdserverpb.MemberPromoteRequest', { id })
export const memberListRequest = messageType('etcdserverpb.MemberListRequest', { linearizable: bool(1) })

const membersResponse = (name: string) => messageType(`etcdserverpb.${name}`, { header, members: members(2) })
export const memberRemoveResponse = membersResponse('MemberRemoveResponse')
export const memberUpdateResponse = membersResponse('MemberUpdateResponse')
export const memberPromoteResponse = membersResponse('MemberPromoteResponse')
export const memberListResponse = membersResponse('MemberListResponse')

const ALARMS = ['NONE', 'NOSPACE', 'CORRUPT']
export const alarmRequest = messageType('etcdserverpb.AlarmRequest', {
  action: enumeration(1, ['GET', 'ACTIVATE', 'DEACTIVATE']),
  memberId: uint64(2, 'memberID'),
  alarm: enumeration(3, ALARMS),
})
export const alarmMember = messageType('etcdserverpb.AlarmMember', {
  memberId: uint64(1, 'memberID'),
  alarm: enumeration(2, ALARMS),
})
export const alarmResponse = messageType('etcdserverpb.AlarmResponse', {
  header,
  alarms: repeated(message(2, () => alarmMember)),
})

export const statusRequest = messageType('etcdserverpb.StatusRequest', {})
export const statusResponse = messageType('etcdserverpb.StatusResponse', {
  header,
  version: string(2),
  dbSize: int64(3, 'dbSize'),
  leader: uint64(4),
  raftIndex: uint64(5, 'raftIndex'),
  raftTerm: uint64(6, 'raftTerm'),
  raftAppliedIndex: uint64(7, 'raftAppliedIndex'),
  errors: repeated(string(8)),
  dbSizeInUse: int64(9, 'dbSizeInUse'),
  isLearner: bool(10, 'isLearner'),
})

export const defragmentRequest = messageType('etcdserverpb.DefragmentRequest', {})
export const defragmentResponse = plainResponse('DefragmentResponse')

export const hashRequest = messageType('etcdserverpb.HashRequest', {})
export const hashResponse = messageType('etcdserverpb.HashResponse', { header, hash: uint32(2) })
export const hashKvRequest = messageType('etcdserverpb.HashKVRequest', { revision: int64(1) })
export const hashKvResponse = messageType('etcdserverpb.HashKVResponse', {
  header,
  hash: uint32(2),
  compactRevision: int64(3),
})

export const snapshotRequest = messageType('etcdserverpb.SnapshotRequest', {})
export const snapshotResponse = messageType('etcdserverpb.SnapshotResponse', {
  header,
  remainingBytes: uint64(2),
  blob: bytes(3),
})

export const moveLeaderRequest = messageType('etcdserverpb.MoveLeaderRequest', {
  targetId: uint64(1, 'targetID'),
})
export const moveLeaderResponse = plainResponse('MoveLeaderResponse')

const CLUSTER = 'etcdserverpb.Cluster'
export const clusterMethods = {
  add: method(CLUSTER)('MemberAdd', memberAddRequest, memberAddResponse, 'cluster/member/add'),
  remove: method(CLUSTER)('MemberRemove', memberRemoveRequest, memberRemoveResponse, 'cluster/member/remove'),
  update: method(CLUSTER)('MemberUpdate', memberUpdateRequest, memberUpdateResponse, 'cluster/member/update'),
  list: method(CLUSTER)('MemberList', memberListRequest, memberListResponse, 'cluster/member/list'),
  promote: method(CLUSTER)(
    'MemberPromote',
    memberPromoteRequest,
    memberPromoteResponse,
    'cluster/member/promote',
  ),
} as const

const MAINTENANCE = 'etcdserverpb.Maintenance'
export const maintenanceMethods = {
  alarm: method(MAINTENANCE)('Alarm', alarmRequest, alarmResponse, 'maintenance/alarm'),
  status: method(MAINTENANCE)('Status', statusRequest, statusResponse, 'maintenance/status'),
  defragment: method(MAINTENANCE)(
    'Defragment',
    defragmentRequest,
    defragmentResponse,
    'maintenance/defragment',
  ),
  hash: method(MAINTENANCE)('Hash', hashRequest, hashResponse, 'maintenance/hash'),
  hashKv: method(MAINTENANCE)('HashKV', hashKvRequest, hashKvResponse, 'maintenance/hash'),
  snapshot: method(MAINTENANCE, 'responses')(
    'Snapshot',
    snapshotRequest,
    snapshotResponse,
    'maintenance/snapshot',
  ),
  moveLeader: method(MAINTENANCE)(
    'MoveLeader',
    moveLeaderRequest,
    moveLeaderResponse,
    'maintenance/transfer-leadership',
  ),
} as const
