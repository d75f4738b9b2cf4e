// Made from raft.x by putnext rpcgen. Edits are lost when it runs again.
import type { Awaitable, RpcCallOptions, RpcContext, RpcService } from '../../rpc/stubs.ts'
import { rpcClientClass, rpcProcedures, rpcService } from '../../rpc/stubs.ts'
import { type XdrCodec, xdr } from '../../rpc/xdr/index.ts'

export const MEMBERS = 64
export const ENTRIES = 65536
export const ENTRY_BYTES = 8388608
/** Of a snapshot, in one message. */
export const CHUNK_BYTES = 1048576

/** An entry of the log, with the term in which a leader appended it. */
export interface Entry {
  readonly term: number
  readonly data: Uint8Array
}
export const entryXdr: XdrCodec<Entry> = xdr.struct(() => ({
  term: xdr.uhyperNumber,
  data: xdr.opaque(8388608),
}))

/** A member of a group, and the address at which the others reach it. */
export interface Member {
  readonly id: bigint
  readonly name: string
  readonly address: string
  readonly port: number
}
export const memberXdr: XdrCodec<Member> = xdr.struct(() => ({
  id: xdr.hyper,
  name: xdr.string(63),
  address: xdr.string(64),
  port: xdr.uint,
}))

/** A quorum device, which has a vote and no data: see witness.ts. */
export interface Witness {
  /** ADDRESS:PORT of a witness process, or the path of a folder that all voters reach */
  readonly place: string
  /** the entry that added it: what it knows from before that is void */
  readonly number: number
  /** who may go on with it; nobody while a majority of the voters is there */
  readonly holders: readonly bigint[]
  /** the entry that says so */
  readonly since: number
}
export const witnessXdr: XdrCodec<Witness> = xdr.struct(() => ({
  place: xdr.string(255),
  number: xdr.uhyperNumber,
  holders: xdr.array(xdr.hyper, 64),
  since: xdr.uhyperNumber,
}))

/**
 * A group's configuration. During joint consensus, a majority of the old voters and of the new ones is needed.
 */
export interface Members {
  /** every member that receives the log */
  readonly all: readonly Member[]
  readonly voters: readonly bigint[]
  /** the voters before, while both groups count; else empty */
  readonly leaving: readonly bigint[]
  /** of all: gone as soon as only one group counts */
  readonly removed: readonly bigint[]
  readonly witness: Witness | null
  /** all of them know the commands of this level: see ../protocol/levels.ts */
  readonly level: number
}
export const membersXdr: XdrCodec<Members> = xdr.struct(() => ({
  all: xdr.array(memberXdr, 64),
  voters: xdr.array(xdr.hyper, 64),
  leaving: xdr.array(xdr.hyper, 64),
  removed: xdr.array(xdr.hyper, 64),
  witness: xdr.optional(witnessXdr),
  level: xdr.uint,
}))

export const RaftKind = {
  RAFT_PRE_VOTE: 0,
  /** whether one would be elected: asked before a term begins */
  RAFT_PRE_VOTED: 1,
  RAFT_VOTE: 2,
  RAFT_VOTED: 3,
  RAFT_APPEND: 4,
  /** without entries: a heartbeat */
  RAFT_APPENDED: 5,
  /** the leader wants this member to take over */
  RAFT_TIMEOUT_NOW: 6,
  /** the member has all again that it may have forgotten */
  RAFT_RECOVERED: 7,
} as const
export type RaftKind = (typeof RaftKind)[keyof typeof RaftKind]
export const raftKindXdr: XdrCodec<RaftKind> = xdr.enum(RaftKind)

export interface AskVote {
  readonly lastIndex: number
  readonly lastTerm: number
  /** the leader asked for it: nobody has to be loyal to it */
  readonly isTransfer: boolean
}
export const askVoteXdr: XdrCodec<AskVote> = xdr.struct(() => ({
  lastIndex: xdr.uhyperNumber,
  lastTerm: xdr.uhyperNumber,
  isTransfer: xdr.bool,
}))

export interface Append {
  readonly previousIndex: number
  readonly previousTerm: number
  readonly commit: number
  /** the answer repeats it: who confirms this round confirms the leader */
  readonly round: number
  readonly entries: readonly Entry[]
}
export const appendXdr: XdrCodec<Append> = xdr.struct(() => ({
  previousIndex: xdr.uhyperNumber,
  previousTerm: xdr.uhyperNumber,
  commit: xdr.uhyperNumber,
  round: xdr.uhyperNumber,
  entries: xdr.array(entryXdr, 65536),
}))

export interface Appended {
  readonly isAccepted: boolean
  /** accepted: durable there up to here; else where to try again */
  readonly index: number
  /** refused: the term of what the member has there */
  readonly term: number
  readonly round: number
  /**
   * not 0: it has lost entries, and may have lost votes, since the start with this number; with 2^31 added, no votes
   */
  readonly forgot: number
}
export const appendedXdr: XdrCodec<Appended> = xdr.struct(() => ({
  isAccepted: xdr.bool,
  index: xdr.uhyperNumber,
  term: xdr.uhyperNumber,
  round: xdr.uhyperNumber,
  forgot: xdr.uint,
}))

/** - RAFT_RECOVERED: as the member said */
export type RaftBody =
  | { readonly kind: typeof RaftKind.RAFT_PRE_VOTE; readonly preVote: AskVote }
  | { readonly kind: typeof RaftKind.RAFT_PRE_VOTED; readonly preVoted: boolean }
  | { readonly kind: typeof RaftKind.RAFT_VOTE; readonly vote: AskVote }
  | { readonly kind: typeof RaftKind.RAFT_VOTED; readonly voted: boolean }
  | { readonly kind: typeof RaftKind.RAFT_APPEND; readonly append: Append }
  | { readonly kind: typeof RaftKind.RAFT_APPENDED; readonly appended: Appended }
  | { readonly kind: typeof RaftKind.RAFT_TIMEOUT_NOW }
  | { readonly kind: typeof RaftKind.RAFT_RECOVERED; readonly forgot: number }
export const raftBodyXdr: XdrCodec<RaftBody> = xdr.union('kind', raftKindXdr, () => ({
  [RaftKind.RAFT_PRE_VOTE]: { preVote: askVoteXdr },
  [RaftKind.RAFT_PRE_VOTED]: { preVoted: xdr.bool },
  [RaftKind.RAFT_VOTE]: { vote: askVoteXdr },
  [RaftKind.RAFT_VOTED]: { voted: xdr.bool },
  [RaftKind.RAFT_APPEND]: { append: appendXdr },
  [RaftKind.RAFT_APPENDED]: { appended: appendedXdr },
  [RaftKind.RAFT_TIMEOUT_NOW]: {},
  [RaftKind.RAFT_RECOVERED]: { forgot: xdr.uint },
}))

/** A message from one member to another. */
export interface RaftMessage {
  readonly from: bigint
  readonly to: bigint
  /** of the sender; of a pre-vote: the one that it would begin */
  readonly term: number
  readonly body: RaftBody
}
export const raftMessageXdr: XdrCodec<RaftMessage> = xdr.struct(() => ({
  from: xdr.hyper,
  to: xdr.hyper,
  term: xdr.uhyperNumber,
  body: raftBodyXdr,
}))

export interface MessageBatch {
  readonly cluster: bigint
  /** one that was just added knows nobody yet */
  readonly from: Member
  readonly messages: readonly RaftMessage[]
}
export const messageBatchXdr: XdrCodec<MessageBatch> = xdr.struct(() => ({
  cluster: xdr.hyper,
  from: memberXdr,
  messages: xdr.array(raftMessageXdr, 1024),
}))

/** A chunk of a snapshot, in order. The first has the number 0. */
export interface SnapshotChunk {
  readonly cluster: bigint
  readonly from: bigint
  readonly to: bigint
  /** of the sender */
  readonly term: number
  /** the last entry that the snapshot has */
  readonly index: number
  readonly indexTerm: number
  readonly number: number
  readonly bytes: Uint8Array
  /** a part of the snapshot is complete */
  readonly endsPart: boolean
  /** so is all of it */
  readonly isLast: boolean
}
export const snapshotChunkXdr: XdrCodec<SnapshotChunk> = xdr.struct(() => ({
  cluster: xdr.hyper,
  from: xdr.hyper,
  to: xdr.hyper,
  term: xdr.uhyperNumber,
  index: xdr.uhyperNumber,
  indexTerm: xdr.uhyperNumber,
  number: xdr.uint,
  bytes: xdr.opaque(1048576),
  endsPart: xdr.bool,
  isLast: xdr.bool,
}))

export const ReceiveStatus = {
  RECEIVED: 0,
  OTHER_CLUSTER: 1,
  NOT_A_MEMBER: 2,
  OUT_OF_ORDER: 3,
  /** of a snapshot */
  SNAPSHOT_COMPLETE: 4,
} as const
export type ReceiveStatus = (typeof ReceiveStatus)[keyof typeof ReceiveStatus]
export const receiveStatusXdr: XdrCodec<ReceiveStatus> = xdr.enum(ReceiveStatus)

export interface BatchReply {
  readonly status: ReceiveStatus
  readonly messages: readonly RaftMessage[]
}
export const batchReplyXdr: XdrCodec<BatchReply> = xdr.struct(() => ({
  status: receiveStatusXdr,
  messages: xdr.array(raftMessageXdr, 1024),
}))

export const RAFT = 544239106
export const RAFT_V1 = 1

/** The procedures of version 1 of RAFT. */
export const raftV1Procedures = rpcProcedures(544239106, 1, {
  send: [1, 'RAFT_SEND', messageBatchXdr, batchReplyXdr, 'idempotent'],
  snapshotChunk: [2, 'RAFT_SNAPSHOT_CHUNK', snapshotChunkXdr, receiveStatusXdr, 'idempotent'],
  level: [3, 'RAFT_LEVEL', xdr.void, xdr.uint, 'idempotent'],
})

/** Calls version 1 of RAFT: each method is a procedure on the other side. */
export interface RaftV1Client {
  send(argument: MessageBatch, options?: RpcCallOptions): Promise<BatchReply>
  snapshotChunk(argument: SnapshotChunk, options?: RpcCallOptions): Promise<ReceiveStatus>
  /** of commands, which this member knows */
  level(options?: RpcCallOptions): Promise<number>
}
export const RaftV1Client = rpcClientClass<RaftV1Client>('RaftV1Client', raftV1Procedures)

/** The methods that a server of version 1 of RAFT implements. */
export interface RaftV1Service {
  send(argument: MessageBatch, context: RpcContext): Awaitable<BatchReply>
  snapshotChunk(argument: SnapshotChunk, context: RpcContext): Awaitable<ReceiveStatus>
  /** of commands, which this member knows */
  level(context: RpcContext): Awaitable<number>
}
/** The dispatch table of version 1 of RAFT, to be registered with a server. */
export function raftV1Service(service: RaftV1Service): RpcService {
  return rpcService('RAFT', 544239106, 1, raftV1Procedures, service)
}
