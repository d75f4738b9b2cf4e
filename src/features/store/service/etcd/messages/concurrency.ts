/** Locks and elections, which the server keeps in keys for its clients. */
import {
  bytes,
  int64,
  latin1,
  type MessageOf,
  message,
  messageType,
} from '../../../../../distributed/protobuf/fields.ts'
import { header, keyValue } from './kv.ts'
import { method } from './method.ts'

export const lockRequest = messageType('v3lockpb.LockRequest', { name: latin1(1), lease: int64(2) })
export const lockResponse = messageType('v3lockpb.LockResponse', { header, key: latin1(2) })
export const unlockRequest = messageType('v3lockpb.UnlockRequest', { key: latin1(1) })
export const unlockResponse = messageType('v3lockpb.UnlockResponse', { header })

/** Proof that the sender was elected. */
export const leaderKey = messageType('v3electionpb.LeaderKey', {
  name: latin1(1),
  key: latin1(2),
  rev: int64(3),
  lease: int64(4),
})
export type LeaderKey = MessageOf<typeof leaderKey>
const leader = message(1, () => leaderKey)

export const campaignRequest = messageType('v3electionpb.CampaignRequest', {
  name: latin1(1),
  lease: int64(2),
  value: bytes(3),
})
export const campaignResponse = messageType('v3electionpb.CampaignResponse', {
  header,
  leader: message(2, () => leaderKey),
})
export const leaderRequest = messageType('v3electionpb.LeaderRequest', { name: latin1(1) })
export const leaderResponse = messageType('v3electionpb.LeaderResponse', {
  header,
  kv: message(2, () => keyValue),
})
export const resignRequest = messageType('v3electionpb.ResignRequest', { leader })
export const resignResponse = messageType('v3electionpb.ResignResponse', { header })
export const proclaimRequest = messageType('v3electionpb.ProclaimRequest', { leader, value: bytes(2) })
export const proclaimResponse = messageType('v3electionpb.ProclaimResponse', { header })

const LOCK = 'v3lockpb.Lock'
export const lockMethods = {
  lock: method(LOCK)('Lock', lockRequest, lockResponse, 'lock/lock'),
  unlock: method(LOCK)('Unlock', unlockRequest, unlockResponse, 'lock/unlock'),
} as const

const ELECTION = 'v3electionpb.Election'
export const electionMethods = {
  campaign: method(ELECTION)('Campaign', campaignRequest, campaignResponse, 'election/campaign'),
  proclaim: method(ELECTION)('Proclaim', proclaimRequest, proclaimResponse, 'election/proclaim'),
  leader: method(ELECTION)('Leader', leaderRequest, leaderResponse, 'election/leader'),
  observe: method(ELECTION, 'responses')('Observe', leaderRequest, leaderResponse, 'election/observe'),
  resign: method(ELECTION)('Resign', resignRequest, resignResponse, 'election/resign'),
} as const
