// Made from machine.x by putnext rpcgen. Edits are lost when it runs again.
import type { Awaitable, RpcCallOptions, RpcContext, RpcService } from '../rpc/stubs.ts'
import { rpcClientClass, rpcProcedures, rpcService } from '../rpc/stubs.ts'
import { type XdrCodec, xdr } from '../rpc/xdr/index.ts'

export const NAME_BYTES = 255
export const REASON_BYTES = 4096
export const BATCH_CALLS = 1024

export type Refusal = string
export const refusalXdr: XdrCodec<Refusal> = xdr.string(64)

export interface LeaderReply {
  readonly address: string
  readonly port: number
}
export const leaderReplyXdr: XdrCodec<LeaderReply> = xdr.struct(() => ({
  address: xdr.string(64),
  port: xdr.uint,
}))

export interface MemberInfo {
  readonly id: bigint
  readonly name: string
  readonly address: string
  readonly port: number
  readonly votes: boolean
  readonly leads: boolean
  readonly behind: number
  readonly silent: boolean
}
export const memberInfoXdr: XdrCodec<MemberInfo> = xdr.struct(() => ({
  id: xdr.hyper,
  name: xdr.string(63),
  address: xdr.string(64),
  port: xdr.uint,
  votes: xdr.bool,
  leads: xdr.bool,
  behind: xdr.uhyperNumber,
  silent: xdr.bool,
}))

export const MemberStage = {
  ALONE: 0,
  WAITING: 1,
  FOLLOWING: 2,
  LEADING: 3,
} as const
export type MemberStage = (typeof MemberStage)[keyof typeof MemberStage]
export const memberStageXdr: XdrCodec<MemberStage> = xdr.enum(MemberStage)

export interface MembersReply {
  readonly cluster: bigint
  readonly self: bigint
  readonly name: string
  readonly address: string
  readonly port: number
  readonly stage: MemberStage
  readonly term: number
  readonly members: readonly MemberInfo[]
  readonly witness: string
  readonly witnessSilent: boolean
}
export const membersReplyXdr: XdrCodec<MembersReply> = xdr.struct(() => ({
  cluster: xdr.hyper,
  self: xdr.hyper,
  name: xdr.string(63),
  address: xdr.string(64),
  port: xdr.uint,
  stage: memberStageXdr,
  term: xdr.uhyperNumber,
  members: xdr.array(memberInfoXdr, 64),
  witness: xdr.string(255),
  witnessSilent: xdr.bool,
}))

export const MemberAction = {
  ADD_MEMBER: 0,
  REMOVE_MEMBER: 1,
  TRANSFER_LEADERSHIP: 2,
  SET_WITNESS: 3,
} as const
export type MemberAction = (typeof MemberAction)[keyof typeof MemberAction]
export const memberActionXdr: XdrCodec<MemberAction> = xdr.enum(MemberAction)

export interface MemberRequest {
  readonly wish: MemberAction
  readonly name: string
  readonly address: string
  readonly port: number
}
export const memberRequestXdr: XdrCodec<MemberRequest> = xdr.struct(() => ({
  wish: memberActionXdr,
  name: xdr.string(63),
  address: xdr.string(255),
  port: xdr.uint,
}))

/** What a member runs. */
export interface DescribeReply {
  readonly machine: string
  readonly machineVersion: number
  /** it is the first of the members that it lists, or has yet to find out */
  readonly mayFound: boolean
  /** why its state or version keeps it from serving; empty if nothing does */
  readonly fault: string
  /** what it waits for before its group begins; empty if nothing */
  readonly founding: string
  readonly group: MembersReply
}
export const describeReplyXdr: XdrCodec<DescribeReply> = xdr.struct(() => ({
  machine: xdr.string(255),
  machineVersion: xdr.uint,
  mayFound: xdr.bool,
  fault: xdr.string(4096),
  founding: xdr.string(4096),
  group: membersReplyXdr,
}))

/** The definition that a client has. Every call carries it. */
export interface MachineLabel {
  readonly machine: string
  readonly machineVersion: number
}
export const machineLabelXdr: XdrCodec<MachineLabel> = xdr.struct(() => ({
  machine: xdr.string(255),
  machineVersion: xdr.uint,
}))

/** Arguments and replies are encoded as calls.ts describes. */
export type Encoded = Uint8Array
export const encodedXdr: XdrCodec<Encoded> = xdr.opaque()

export interface NumberedCall {
  /** from 1 in each session; a retry has the same */
  readonly number: number
  readonly name: string
  readonly argumentBytes: number
}
export const numberedCallXdr: XdrCodec<NumberedCall> = xdr.struct(() => ({
  number: xdr.uhyperNumber,
  name: xdr.string(255),
  argumentBytes: xdr.uint,
}))

export interface CommandsRequest {
  readonly label: MachineLabel
  readonly session: number
  /** the client has the replies to all lower numbers, or gave up */
  readonly firstOpen: number
  readonly calls: readonly NumberedCall[]
  /** one after the other, so that the leader needs one buffer for them */
  readonly allArguments: Encoded
}
export const commandsRequestXdr: XdrCodec<CommandsRequest> = xdr.struct(() => ({
  label: machineLabelXdr,
  session: xdr.uhyperNumber,
  firstOpen: xdr.uhyperNumber,
  calls: xdr.array(numberedCallXdr, 1024),
  allArguments: encodedXdr,
}))

export interface QueryCall {
  readonly name: string
  readonly argument: Encoded
}
export const queryCallXdr: XdrCodec<QueryCall> = xdr.struct(() => ({
  name: xdr.string(255),
  argument: encodedXdr,
}))

export interface QueriesRequest {
  readonly label: MachineLabel
  readonly calls: readonly QueryCall[]
}
export const queriesRequestXdr: XdrCodec<QueriesRequest> = xdr.struct(() => ({
  label: machineLabelXdr,
  calls: xdr.array(queryCallXdr, 1024),
}))

export interface TimedQueriesRequest {
  readonly label: MachineLabel
  readonly calls: readonly QueryCall[]
  /** the first call got no reply before, and asks for its whole time */
  readonly isSlow: boolean
}
export const timedQueriesRequestXdr: XdrCodec<TimedQueriesRequest> = xdr.struct(() => ({
  label: machineLabelXdr,
  calls: xdr.array(queryCallXdr, 1024),
  isSlow: xdr.bool,
}))

/** counts a client's requests to wait */
export type WaitNumber = number
export const waitNumberXdr: XdrCodec<WaitNumber> = xdr.uhyperNumber

export interface WaitRequest {
  readonly label: MachineLabel
  readonly number: WaitNumber
  readonly call: QueryCall
  /** the reply that the client has */
  readonly known: Encoded
}
export const waitRequestXdr: XdrCodec<WaitRequest> = xdr.struct(() => ({
  label: machineLabelXdr,
  number: waitNumberXdr,
  call: queryCallXdr,
  known: encodedXdr,
}))

export interface CloseRequest {
  readonly label: MachineLabel
  readonly session: number
}
export const closeRequestXdr: XdrCodec<CloseRequest> = xdr.struct(() => ({
  label: machineLabelXdr,
  session: xdr.uhyperNumber,
}))

/** The reasons are in refusal.ts. */
export interface MachineRefusal {
  readonly reason: Refusal
  readonly detail: string
  readonly mayHaveRun: boolean
}
export const machineRefusalXdr: XdrCodec<MachineRefusal> = xdr.struct(() => ({
  reason: refusalXdr,
  detail: xdr.string(4096),
  mayHaveRun: xdr.bool,
}))

/** - TRUE: of the first calls, as many as fit: the client repeats the others */
export type CallsReply =
  | { readonly isDone: true; readonly replies: readonly Encoded[] }
  | { readonly isDone: false; readonly refusal: MachineRefusal }
export const callsReplyXdr: XdrCodec<CallsReply> = xdr.union('isDone', xdr.bool, () => ({
  true: { replies: xdr.array(encodedXdr, 1024) },
  false: { refusal: machineRefusalXdr },
}))

export type OpenReply =
  | { readonly isDone: true; readonly session: number }
  | { readonly isDone: false; readonly refusal: MachineRefusal }
export const openReplyXdr: XdrCodec<OpenReply> = xdr.union('isDone', xdr.bool, () => ({
  true: { session: xdr.uhyperNumber },
  false: { refusal: machineRefusalXdr },
}))

export interface ReportRequest {
  readonly cluster: bigint
  readonly member: bigint
  /** of a checkpoint's entry */
  readonly index: number
}
export const reportRequestXdr: XdrCodec<ReportRequest> = xdr.struct(() => ({
  cluster: xdr.hyper,
  member: xdr.hyper,
  index: xdr.uhyperNumber,
}))

export type CommandName = string
export const commandNameXdr: XdrCodec<CommandName> = xdr.string(255)

export const TrialOutcome = {
  UNTRIED: 0,
  PASSED: 1,
  FAILED: 2,
} as const
export type TrialOutcome = (typeof TrialOutcome)[keyof typeof TrialOutcome]
export const trialOutcomeXdr: XdrCodec<TrialOutcome> = xdr.enum(TrialOutcome)

/** What a member can run. */
export interface CapabilitiesReply {
  readonly member: bigint
  /** the highest format of the log */
  readonly format: number
  /** the highest that it has */
  readonly machineVersion: number
  /** it has the version that was asked for, and applies the log */
  readonly canRun: boolean
  /** of that version */
  readonly commands: readonly CommandName[]
  /** of its last migration of a copy to that version */
  readonly trial: TrialOutcome
  /** how many commands had run then */
  readonly triedAfter: number
}
export const capabilitiesReplyXdr: XdrCodec<CapabilitiesReply> = xdr.struct(() => ({
  member: xdr.hyper,
  format: xdr.uint,
  machineVersion: xdr.uint,
  canRun: xdr.bool,
  commands: xdr.array(commandNameXdr),
  trial: trialOutcomeXdr,
  triedAfter: xdr.uhyperNumber,
}))

export type LogIndex = number
export const logIndexXdr: XdrCodec<LogIndex> = xdr.uhyperNumber

export interface StoppingRequest {
  readonly cluster: bigint
  readonly member: bigint
}
export const stoppingRequestXdr: XdrCodec<StoppingRequest> = xdr.struct(() => ({
  cluster: xdr.hyper,
  member: xdr.hyper,
}))

export interface SaveRequest {
  readonly label: MachineLabel
  /** of this backup, chosen by the caller */
  readonly id: bigint
  /** of the part, from 0 */
  readonly number: number
}
export const saveRequestXdr: XdrCodec<SaveRequest> = xdr.struct(() => ({
  label: machineLabelXdr,
  id: xdr.hyper,
  number: xdr.uint,
}))

export interface SavedPart {
  readonly isReady: boolean
  readonly isEnd: boolean
  readonly data: Encoded
}
export const savedPartXdr: XdrCodec<SavedPart> = xdr.struct(() => ({
  isReady: xdr.bool,
  isEnd: xdr.bool,
  data: encodedXdr,
}))

export type SaveReply =
  | { readonly isDone: true; readonly part: SavedPart }
  | { readonly isDone: false; readonly refusal: MachineRefusal }
export const saveReplyXdr: XdrCodec<SaveReply> = xdr.union('isDone', xdr.bool, () => ({
  true: { part: savedPartXdr },
  false: { refusal: machineRefusalXdr },
}))

export const LoadStep = {
  LOAD_BEGIN: 0,
  LOAD_CHUNK: 1,
  LOAD_CHECK: 2,
  LOAD_COMMIT: 3,
  LOAD_ABORT: 4,
} as const
export type LoadStep = (typeof LoadStep)[keyof typeof LoadStep]
export const loadStepXdr: XdrCodec<LoadStep> = xdr.enum(LoadStep)

/** The log stores it, so it must not change. */
export interface LoadRequest {
  readonly label: MachineLabel
  /** of this load, chosen at random by the caller */
  readonly id: bigint
  /** of the request, from 0; a retry has the same */
  readonly number: number
  readonly step: LoadStep
  /** even if the group has run commands */
  readonly replaces: boolean
  readonly chunk: Uint8Array
}
export const loadRequestXdr: XdrCodec<LoadRequest> = xdr.struct(() => ({
  label: machineLabelXdr,
  id: xdr.hyper,
  number: xdr.uint,
  step: loadStepXdr,
  replaces: xdr.bool,
  chunk: xdr.opaque(262144),
}))

export type LoadReply =
  { readonly isDone: true } | { readonly isDone: false; readonly refusal: MachineRefusal }
export const loadReplyXdr: XdrCodec<LoadReply> = xdr.union('isDone', xdr.bool, () => ({
  true: {},
  false: { refusal: machineRefusalXdr },
}))

/** since 1970 */
export type WallMs = number
export const wallMsXdr: XdrCodec<WallMs> = xdr.hyperNumber

export const MACHINE = 544239122
export const MACHINE_V1 = 1

/** The procedures of version 1 of MACHINE. */
export const machineV1Procedures = rpcProcedures(544239122, 1, {
  describe: [1, 'MACHINE_DESCRIBE', xdr.void, describeReplyXdr, 'idempotent'],
  openSession: [2, 'MACHINE_OPEN_SESSION', machineLabelXdr, openReplyXdr],
  commands: [3, 'MACHINE_COMMANDS', commandsRequestXdr, callsReplyXdr],
  queries: [4, 'MACHINE_QUERIES', queriesRequestXdr, callsReplyXdr, 'idempotent'],
  closeSession: [5, 'MACHINE_CLOSE_SESSION', closeRequestXdr, xdr.void, 'idempotent'],
  report: [6, 'MACHINE_REPORT', reportRequestXdr, encodedXdr, 'idempotent'],
  capabilities: [7, 'MACHINE_CAPABILITIES', xdr.uint, capabilitiesReplyXdr, 'idempotent'],
  clock: [8, 'MACHINE_CLOCK', xdr.void, wallMsXdr, 'idempotent'],
  awaitChange: [9, 'MACHINE_AWAIT_CHANGE', waitRequestXdr, callsReplyXdr, 'idempotent'],
  cancelWait: [10, 'MACHINE_CANCEL_WAIT', waitNumberXdr, xdr.void, 'idempotent'],
  stopping: [12, 'MACHINE_STOPPING', stoppingRequestXdr, logIndexXdr, 'idempotent'],
  timedQueries: [13, 'MACHINE_TIMED_QUERIES', timedQueriesRequestXdr, callsReplyXdr, 'idempotent'],
  leader: [18, 'MACHINE_LEADER', xdr.void, leaderReplyXdr, 'idempotent'],
  members: [19, 'MACHINE_MEMBERS', xdr.void, membersReplyXdr, 'idempotent'],
  found: [20, 'MACHINE_FOUND', xdr.void, refusalXdr],
  changeMembers: [21, 'MACHINE_CHANGE_MEMBERS', memberRequestXdr, refusalXdr],
  save: [22, 'MACHINE_SAVE', saveRequestXdr, saveReplyXdr],
  load: [23, 'MACHINE_LOAD', loadRequestXdr, loadReplyXdr],
})

/** Calls version 1 of MACHINE: each method is a procedure on the other side. */
export interface MachineV1Client {
  describe(options?: RpcCallOptions): Promise<DescribeReply>
  openSession(argument: MachineLabel, options?: RpcCallOptions): Promise<OpenReply>
  commands(argument: CommandsRequest, options?: RpcCallOptions): Promise<CallsReply>
  queries(argument: QueriesRequest, options?: RpcCallOptions): Promise<CallsReply>
  closeSession(argument: CloseRequest, options?: RpcCallOptions): Promise<void>
  /** digests of the state; empty if not yet there */
  report(argument: ReportRequest, options?: RpcCallOptions): Promise<Encoded>
  /** takes a version; 0.7.0 lacks it */
  capabilities(argument: number, options?: RpcCallOptions): Promise<CapabilitiesReply>
  /** 0.7.0 lacks it */
  clock(options?: RpcCallOptions): Promise<WallMs>
  /** without a reply, ask again; 0.7.0 lacks it */
  awaitChange(argument: WaitRequest, options?: RpcCallOptions): Promise<CallsReply>
  /** on the connection of the wait */
  cancelWait(argument: WaitNumber, options?: RpcCallOptions): Promise<void>
  /** compares the states now; 0 if not. 0.7.0 lacks it */
  stopping(argument: StoppingRequest, options?: RpcCallOptions): Promise<LogIndex>
  /** no reply: the first is slow. 0.7.0 lacks it */
  timedQueries(argument: TimedQueriesRequest, options?: RpcCallOptions): Promise<CallsReply>
  leader(options?: RpcCallOptions): Promise<LeaderReply>
  members(options?: RpcCallOptions): Promise<MembersReply>
  /** begins a new group, which has this member alone */
  found(options?: RpcCallOptions): Promise<Refusal>
  /** asks the leader */
  changeMembers(argument: MemberRequest, options?: RpcCallOptions): Promise<Refusal>
  /** asks the leader for one part of a backup */
  save(argument: SaveRequest, options?: RpcCallOptions): Promise<SaveReply>
  /** one step of a restore */
  load(argument: LoadRequest, options?: RpcCallOptions): Promise<LoadReply>
}
export const MachineV1Client = rpcClientClass<MachineV1Client>('MachineV1Client', machineV1Procedures)

/** The methods that a server of version 1 of MACHINE implements. */
export interface MachineV1Service {
  describe(context: RpcContext): Awaitable<DescribeReply>
  openSession(argument: MachineLabel, context: RpcContext): Awaitable<OpenReply>
  commands(argument: CommandsRequest, context: RpcContext): Awaitable<CallsReply>
  queries(argument: QueriesRequest, context: RpcContext): Awaitable<CallsReply>
  closeSession(argument: CloseRequest, context: RpcContext): Awaitable<void>
  /** digests of the state; empty if not yet there */
  report(argument: ReportRequest, context: RpcContext): Awaitable<Encoded>
  /** takes a version; 0.7.0 lacks it */
  capabilities(argument: number, context: RpcContext): Awaitable<CapabilitiesReply>
  /** 0.7.0 lacks it */
  clock(context: RpcContext): Awaitable<WallMs>
  /** without a reply, ask again; 0.7.0 lacks it */
  awaitChange(argument: WaitRequest, context: RpcContext): Awaitable<CallsReply>
  /** on the connection of the wait */
  cancelWait(argument: WaitNumber, context: RpcContext): Awaitable<void>
  /** compares the states now; 0 if not. 0.7.0 lacks it */
  stopping(argument: StoppingRequest, context: RpcContext): Awaitable<LogIndex>
  /** no reply: the first is slow. 0.7.0 lacks it */
  timedQueries(argument: TimedQueriesRequest, context: RpcContext): Awaitable<CallsReply>
  leader(context: RpcContext): Awaitable<LeaderReply>
  members(context: RpcContext): Awaitable<MembersReply>
  /** begins a new group, which has this member alone */
  found(context: RpcContext): Awaitable<Refusal>
  /** asks the leader */
  changeMembers(argument: MemberRequest, context: RpcContext): Awaitable<Refusal>
  /** asks the leader for one part of a backup */
  save(argument: SaveRequest, context: RpcContext): Awaitable<SaveReply>
  /** one step of a restore */
  load(argument: LoadRequest, context: RpcContext): Awaitable<LoadReply>
}
/** The dispatch table of version 1 of MACHINE, to be registered with a server. */
export function machineV1Service(service: MachineV1Service): RpcService {
  return rpcService('MACHINE', 544239122, 1, machineV1Procedures, service)
}
