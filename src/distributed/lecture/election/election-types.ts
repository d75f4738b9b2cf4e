// Made from election.x by putnext rpcgen. Edits are lost when it runs again.
import type { Awaitable, RpcCallOptions, RpcContext, RpcService } from '../../rpc/stubs.ts'
import { rpcClientClass, rpcProcedures, rpcService } from '../../rpc/stubs.ts'
import { type XdrCodec, xdr } from '../../rpc/xdr/index.ts'

export const MEMBERS = 30
export const STEPS = 256

export const VoteKind = {
  NOMINATE: 0,
  ACKNOWLEDGE: 1,
  ANNOUNCE: 2,
  AGREE: 3,
  ELECTED: 4,
} as const
export type VoteKind = (typeof VoteKind)[keyof typeof VoteKind]
export const voteKindXdr: XdrCodec<VoteKind> = xdr.enum(VoteKind)

export interface Vote {
  /** checksum of the members and their rule: others do not belong together */
  readonly group: number
  /** elections are numbered from 1 */
  readonly election: number
  readonly from: number
  readonly to: number
  /** of all that its sender knows of; see `step` */
  readonly time: number
  readonly kind: VoteKind
  readonly round: number
  /** nominated, announced, elected, or agreed to before; -1 for nobody */
  readonly who: number
  /** of an acknowledgment: when its sender agreed to that; 0 for never */
  readonly agreedRound: number
  /** of a nomination: whom its sender hears, a bit each */
  readonly hears: number
  /** of a nomination: its sender waits for nothing in this round */
  readonly isOver: boolean
}
export const voteXdr: XdrCodec<Vote> = xdr.struct(() => ({
  group: xdr.uint,
  election: xdr.uint,
  from: xdr.int,
  to: xdr.int,
  time: xdr.uhyperNumber,
  kind: voteKindXdr,
  round: xdr.uint,
  who: xdr.int,
  agreedRound: xdr.uint,
  hears: xdr.uint,
  isOver: xdr.bool,
}))

export const StepKind = {
  ENTERS: 0,
  NOMINATES: 1,
  JUDGES: 2,
  HAS_MAJORITY: 3,
  ANNOUNCES: 4,
  AGREES: 5,
  HAS_QUORUM: 6,
  HEARS_WINNER: 7,
  GIVES_UP: 8,
  GOES_ON: 9,
} as const
export type StepKind = (typeof StepKind)[keyof typeof StepKind]
export const stepKindXdr: XdrCodec<StepKind> = xdr.enum(StepKind)

/** Something that a member did. */
export interface Step {
  /** a Lamport clock: causes have smaller numbers than what they cause */
  readonly time: number
  readonly election: number
  readonly round: number
  readonly member: number
  readonly kind: StepKind
  /** who is nominated, judged best, announced, or elected; -1 for nobody */
  readonly who: number
  /** whose nomination or announcement it is; -1 for nobody's */
  readonly by: number
  /** who acknowledged, or who agrees: a bit each */
  readonly members: number
}
export const stepXdr: XdrCodec<Step> = xdr.struct(() => ({
  time: xdr.uhyperNumber,
  election: xdr.uint,
  round: xdr.uint,
  member: xdr.int,
  kind: stepKindXdr,
  who: xdr.int,
  by: xdr.int,
  members: xdr.uint,
}))

export interface ProgressRequest {
  /** whatever happens after the answer has a larger one */
  readonly time: number
  /** steps with larger numbers are wanted */
  readonly after: number
}
export const progressRequestXdr: XdrCodec<ProgressRequest> = xdr.struct(() => ({
  time: xdr.uhyperNumber,
  after: xdr.uhyperNumber,
}))

export type MemberName = string
export const memberNameXdr: XdrCodec<MemberName> = xdr.string(63)

export interface ProgressReply {
  readonly names: readonly MemberName[]
  readonly self: number
  readonly rule: string
  /** the last one that it knows of; 0 for none */
  readonly election: number
  readonly round: number
  /** -1 while there is none */
  readonly winner: number
  /** in order; the oldest are forgotten */
  readonly steps: readonly Step[]
}
export const progressReplyXdr: XdrCodec<ProgressReply> = xdr.struct(() => ({
  names: xdr.array(memberNameXdr, 30),
  self: xdr.int,
  rule: xdr.string(15),
  election: xdr.uint,
  round: xdr.uint,
  winner: xdr.int,
  steps: xdr.array(stepXdr, 256),
}))

export const ReceiveStatus = {
  RECEIVED: 0,
  OTHER_GROUP: 1,
  NOT_READY: 2,
} as const
export type ReceiveStatus = (typeof ReceiveStatus)[keyof typeof ReceiveStatus]
export const receiveStatusXdr: XdrCodec<ReceiveStatus> = xdr.enum(ReceiveStatus)

export const ELECTION = 544239107
export const ELECTION_V1 = 1

/** The procedures of version 1 of ELECTION. */
export const electionV1Procedures = rpcProcedures(544239107, 1, {
  send: [1, 'ELECTION_SEND', voteXdr, receiveStatusXdr, 'idempotent'],
  call: [2, 'ELECTION_CALL', xdr.void, xdr.uint],
  progress: [3, 'ELECTION_PROGRESS', progressRequestXdr, progressReplyXdr, 'idempotent'],
})

/** Calls version 1 of ELECTION: each method is a procedure on the other side. */
export interface ElectionV1Client {
  send(argument: Vote, options?: RpcCallOptions): Promise<ReceiveStatus>
  /** begins an election unless one is under way; its number */
  call(options?: RpcCallOptions): Promise<number>
  progress(argument: ProgressRequest, options?: RpcCallOptions): Promise<ProgressReply>
}
export const ElectionV1Client = rpcClientClass<ElectionV1Client>('ElectionV1Client', electionV1Procedures)

/** The methods that a server of version 1 of ELECTION implements. */
export interface ElectionV1Service {
  send(argument: Vote, context: RpcContext): Awaitable<ReceiveStatus>
  /** begins an election unless one is under way; its number */
  call(context: RpcContext): Awaitable<number>
  progress(argument: ProgressRequest, context: RpcContext): Awaitable<ProgressReply>
}
/** The dispatch table of version 1 of ELECTION, to be registered with a server. */
export function electionV1Service(service: ElectionV1Service): RpcService {
  return rpcService('ELECTION', 544239107, 1, electionV1Procedures, service)
}
