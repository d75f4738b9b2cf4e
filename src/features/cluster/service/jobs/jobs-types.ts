// Made from jobs.x by putnext rpcgen. Edits are lost when it runs again.
import type { Awaitable, RpcCallOptions, RpcContext, RpcService } from '../../../../distributed/rpc/stubs.ts'
import { rpcClientClass, rpcProcedures, rpcService } from '../../../../distributed/rpc/stubs.ts'
import { type XdrCodec, xdr } from '../../../../distributed/rpc/xdr/index.ts'

/** of a job, each on a node of its own */
export const TASKS = 64
export const FILES = 64
export const STARTS = 4096
export const WORDS = 1024
export const VARIABLES = 64
/** of a file or an output, in one call */
export const CHUNK_BYTES = 262144
/** jobs: those that wait or run, and those that have ended and are kept */
export const LISTED_JOBS = 1100
/** of a task */
export const SETBACKS = 10
export const SUBMITTERS = 64
/** of a node */
export const ADDRESSES = 64

export type Name = string
export const nameXdr: XdrCodec<Name> = xdr.string(63)

export type Word = string
export const wordXdr: XdrCodec<Word> = xdr.string(65536)

export type Text = string
export const textXdr: XdrCodec<Text> = xdr.string(1024)

export type Address = string
export const addressXdr: XdrCodec<Address> = xdr.string(64)

/** SHA-256 */
export type Hash = Uint8Array
export const hashXdr: XdrCodec<Hash> = xdr.opaqueFixed(32)

/** A file that is sent with a job. */
export interface File {
  readonly name: string
  readonly hash: Hash
  readonly size: number
  /** may be run */
  readonly isProgram: boolean
}
export const fileXdr: XdrCodec<File> = xdr.struct(() => ({
  name: xdr.string(255),
  hash: hashXdr,
  size: xdr.uhyperNumber,
  isProgram: xdr.bool,
}))

/** An environment variable of a job's programs. */
export interface Variable {
  readonly name: string
  readonly value: Word
}
export const variableXdr: XdrCodec<Variable> = xdr.struct(() => ({ name: xdr.string(255), value: wordXdr }))

/** A job as it is submitted. */
export interface Order {
  readonly name: Name
  readonly command: readonly Word[]
  readonly files: readonly File[]
  readonly environment: readonly Variable[]
  readonly nodes: number
  /** on each of them */
  readonly cpus: number
  /** bytes, on each of them */
  readonly memory: number
  /** after a failure */
  readonly retries: number
  /** 0: none */
  readonly timeoutMs: number
  /** its sockets are those of the node */
  readonly onStack: boolean
}
export const orderXdr: XdrCodec<Order> = xdr.struct(() => ({
  name: nameXdr,
  command: xdr.array(wordXdr, 1024),
  files: xdr.array(fileXdr, 64),
  environment: xdr.array(variableXdr, 64),
  nodes: xdr.uint,
  cpus: xdr.uint,
  memory: xdr.uhyperNumber,
  retries: xdr.uint,
  timeoutMs: xdr.uhyperNumber,
  onStack: xdr.bool,
}))

/** An order that may arrive twice, because its answer was lost: the same key means the same job. */
export interface Request {
  readonly key: Name
  readonly order: Order
  /** its output will be read from the beginning */
  readonly isFollowed: boolean
}
export const requestXdr: XdrCodec<Request> = xdr.struct(() => ({
  key: nameXdr,
  order: orderXdr,
  isFollowed: xdr.bool,
}))

export const TaskState = {
  WAITING: 0,
  RUNNING: 1,
  ENDED: 2,
} as const
export type TaskState = (typeof TaskState)[keyof typeof TaskState]
export const taskStateXdr: XdrCodec<TaskState> = xdr.enum(TaskState)

/** One run of the program on one node. */
export interface Task {
  readonly state: TaskState
  /** that runs it, or did last; empty if none has */
  readonly node: Name
  /** of that member */
  readonly incarnation: bigint
  /** larger for each start: what a `Fence` checks */
  readonly number: bigint
  readonly starts: number
  readonly failures: number
  /** as a shell has it; -1 if it never ended by itself */
  readonly exitCode: number
  /** why it did not end by itself */
  readonly trouble: Text
}
export const taskXdr: XdrCodec<Task> = xdr.struct(() => ({
  state: taskStateXdr,
  node: nameXdr,
  incarnation: xdr.hyper,
  number: xdr.hyper,
  starts: xdr.uint,
  failures: xdr.uint,
  exitCode: xdr.int,
  trouble: textXdr,
}))

/** A job with its order and the state of its tasks. @sealed */
export interface Job {
  readonly order: Order
  /** the submitter's address; empty for a caller within the cluster */
  readonly submitter: Address
  /** since 1970 */
  readonly submittedMs: number
  /** 0: not yet */
  readonly beganMs: number
  /** 0: not yet */
  readonly endedMs: number
  /** why the job was cancelled */
  readonly cancelled: Text
  /** a client reads its output from the beginning */
  readonly isFollowed: boolean
  readonly tasks: readonly Task[]
}
export const jobXdr: XdrCodec<Job> = xdr.struct(() => ({
  order: orderXdr,
  submitter: addressXdr,
  submittedMs: xdr.uhyperNumber,
  beganMs: xdr.uhyperNumber,
  endedMs: xdr.uhyperNumber,
  cancelled: textXdr,
  isFollowed: xdr.bool,
  tasks: xdr.array(taskXdr, 64),
}))

/** The earlier starts of a task. It has a key of its own, which jobs of 0.5.0 lack. */
export interface TaskHistory {
  /** times that it went back to the queue */
  readonly restarts: number
  /** for the last of them */
  readonly reason: Text
  /** starts that failed through the trouble of a live node */
  readonly setbacks: number
  /** the node of each start that lacked room or files */
  readonly troubled: readonly Name[]
  /** it waits until a node has all its files */
  readonly lacksFiles: boolean
}
export const taskHistoryXdr: XdrCodec<TaskHistory> = xdr.struct(() => ({
  restarts: xdr.uint,
  reason: textXdr,
  setbacks: xdr.uint,
  troubled: xdr.array(nameXdr, 10),
  lacksFiles: xdr.bool,
}))

export type TaskHistories = readonly TaskHistory[]
export const taskHistoriesXdr: XdrCodec<TaskHistories> = xdr.array(taskHistoryXdr, 64)

export type StoredHistories = { readonly format: 1; readonly pasts: TaskHistories }
export const storedHistoriesXdr: XdrCodec<StoredHistories> = xdr.union('format', xdr.uint, () => ({
  1: { pasts: taskHistoriesXdr },
}))

/** What a node has for jobs. */
export interface ResourceOffer {
  readonly address: Address
  /** all that it has: its calls come from one of them */
  readonly addresses: readonly Address[]
  readonly port: number
  readonly incarnation: bigint
  /** 0 while it is unhealthy */
  readonly cpus: number
  readonly memory: number
  /** addresses and prefixes; none: those of the cluster */
  readonly submitters: readonly Address[]
}
export const resourceOfferXdr: XdrCodec<ResourceOffer> = xdr.struct(() => ({
  address: addressXdr,
  addresses: xdr.array(addressXdr, 64),
  port: xdr.uint,
  incarnation: xdr.hyper,
  cpus: xdr.uint,
  memory: xdr.uhyperNumber,
  submitters: xdr.array(addressXdr, 64),
}))

/** sent-refusal.ts describes how it says that the call may have had its effect. */
export interface Refusal {
  readonly code: string
  readonly message: Text
  readonly hint: Text
}
export const refusalXdr: XdrCodec<Refusal> = xdr.struct(() => ({
  code: xdr.string(32),
  message: textXdr,
  hint: textXdr,
}))

/** A job with its number, and the reason why it waits. */
export interface KnownJob {
  readonly id: number
  readonly job: Job
  /** empty if it does not wait */
  readonly waitsFor: Text
}
export const knownJobXdr: XdrCodec<KnownJob> = xdr.struct(() => ({
  id: xdr.uhyperNumber,
  job: jobXdr,
  waitsFor: textXdr,
}))

export type SubmitReply =
  { readonly isDone: true; readonly id: bigint } | { readonly isDone: false; readonly refusal: Refusal }
export const submitReplyXdr: XdrCodec<SubmitReply> = xdr.union('isDone', xdr.bool, () => ({
  true: { id: xdr.uhyper },
  false: { refusal: refusalXdr },
}))

export type CancelReply = { readonly isDone: true } | { readonly isDone: false; readonly refusal: Refusal }
export const cancelReplyXdr: XdrCodec<CancelReply> = xdr.union('isDone', xdr.bool, () => ({
  true: {},
  false: { refusal: refusalXdr },
}))

export interface WaitRequest {
  readonly id: number
  /** until it has ended; then the answer is what it is */
  readonly waitMs: number
}
export const waitRequestXdr: XdrCodec<WaitRequest> = xdr.struct(() => ({
  id: xdr.uhyperNumber,
  waitMs: xdr.uint,
}))

export interface SurveyedJob {
  readonly known: KnownJob
  readonly pasts: TaskHistories
}
export const surveyedJobXdr: XdrCodec<SurveyedJob> = xdr.struct(() => ({
  known: knownJobXdr,
  pasts: taskHistoriesXdr,
}))

export interface JobSurvey {
  readonly jobs: readonly SurveyedJob[]
  /** the node could not compare its copy with the store */
  readonly mayBeOld: boolean
  /** nodes that take no tasks now */
  readonly unhealthy: readonly Name[]
}
export const jobSurveyXdr: XdrCodec<JobSurvey> = xdr.struct(() => ({
  jobs: xdr.array(surveyedJobXdr, 1100),
  mayBeOld: xdr.bool,
  unhealthy: xdr.array(nameXdr, 256),
}))

export type SurveyReply =
  | { readonly isDone: true; readonly survey: JobSurvey }
  | { readonly isDone: false; readonly refusal: Refusal }
export const surveyReplyXdr: XdrCodec<SurveyReply> = xdr.union('isDone', xdr.bool, () => ({
  true: { survey: jobSurveyXdr },
  false: { refusal: refusalXdr },
}))

export const Stream = {
  STDOUT: 0,
  STDERR: 1,
} as const
export type Stream = (typeof Stream)[keyof typeof Stream]
export const streamXdr: XdrCodec<Stream> = xdr.enum(Stream)

export interface OutputRequest {
  readonly id: number
  readonly task: number
  /** of the start that the offset belongs to; if there was one since, its output comes from the beginning */
  readonly number: bigint
  readonly stream: Stream
  readonly offset: number
  /** for more */
  readonly waitMs: number
  /** a number by which somebody is known who follows this output; 0: nobody does */
  readonly reader: number
}
export const outputRequestXdr: XdrCodec<OutputRequest> = xdr.struct(() => ({
  id: xdr.uhyperNumber,
  task: xdr.uint,
  number: xdr.hyper,
  stream: streamXdr,
  offset: xdr.uhyperNumber,
  waitMs: xdr.uint,
  reader: xdr.uint,
}))

export interface OutputChunk {
  /** of the start whose output it is */
  readonly number: bigint
  /** larger than the one that was asked for if that is not kept any more */
  readonly offset: number
  readonly bytes: Uint8Array
  /** the program has ended, and this is the last */
  readonly isEnd: boolean
}
export const outputChunkXdr: XdrCodec<OutputChunk> = xdr.struct(() => ({
  number: xdr.hyper,
  offset: xdr.uhyperNumber,
  bytes: xdr.opaque(262144),
  isEnd: xdr.bool,
}))

export type OutputReply =
  | { readonly isDone: true; readonly chunk: OutputChunk }
  | { readonly isDone: false; readonly refusal: Refusal }
export const outputReplyXdr: XdrCodec<OutputReply> = xdr.union('isDone', xdr.bool, () => ({
  true: { chunk: outputChunkXdr },
  false: { refusal: refusalXdr },
}))

/** One start of a task whose output is kept, though there was a later one. */
export interface Start {
  readonly task: number
  readonly node: Name
  readonly number: bigint
}
export const startXdr: XdrCodec<Start> = xdr.struct(() => ({
  task: xdr.uint,
  node: nameXdr,
  number: xdr.hyper,
}))

export interface StartsRequest {
  readonly id: number
  /** only those of the node that is asked */
  readonly isOwn: boolean
}
export const startsRequestXdr: XdrCodec<StartsRequest> = xdr.struct(() => ({
  id: xdr.uhyperNumber,
  isOwn: xdr.bool,
}))

export type StartsReply =
  | { readonly isDone: true; readonly starts: readonly Start[] }
  | { readonly isDone: false; readonly refusal: Refusal }
export const startsReplyXdr: XdrCodec<StartsReply> = xdr.union('isDone', xdr.bool, () => ({
  true: { starts: xdr.array(startXdr, 4096) },
  false: { refusal: refusalXdr },
}))

export interface StartOutputRequest {
  readonly node: Name
  readonly output: OutputRequest
}
export const startOutputRequestXdr: XdrCodec<StartOutputRequest> = xdr.struct(() => ({
  node: nameXdr,
  output: outputRequestXdr,
}))

export interface FileChunk {
  readonly hash: Hash
  readonly size: number
  readonly offset: number
  readonly bytes: Uint8Array
}
export const fileChunkXdr: XdrCodec<FileChunk> = xdr.struct(() => ({
  hash: hashXdr,
  size: xdr.uhyperNumber,
  offset: xdr.uhyperNumber,
  bytes: xdr.opaque(262144),
}))

/** - TRUE: how much of it is there */
export type UploadReply =
  { readonly isDone: true; readonly next: bigint } | { readonly isDone: false; readonly refusal: Refusal }
export const uploadReplyXdr: XdrCodec<UploadReply> = xdr.union('isDone', xdr.bool, () => ({
  true: { next: xdr.uhyper },
  false: { refusal: refusalXdr },
}))

/** A file that the node finds itself: both are on the same machine. */
export interface LocalFile {
  readonly hash: Hash
  readonly size: number
  readonly path: string
}
export const localFileXdr: XdrCodec<LocalFile> = xdr.struct(() => ({
  hash: hashXdr,
  size: xdr.uhyperNumber,
  path: xdr.string(4096),
}))

export interface FileRequest {
  readonly hash: Hash
  readonly offset: number
}
export const fileRequestXdr: XdrCodec<FileRequest> = xdr.struct(() => ({
  hash: hashXdr,
  offset: xdr.uhyperNumber,
}))

export type FileReply =
  | { readonly isDone: true; readonly bytes: Uint8Array }
  | { readonly isDone: false; readonly refusal: Refusal }
export const fileReplyXdr: XdrCodec<FileReply> = xdr.union('isDone', xdr.bool, () => ({
  true: { bytes: xdr.opaque(262144) },
  false: { refusal: refusalXdr },
}))

/** A node's cluster: its name, the id of its store, and the stores that this one succeeds. */
export interface JobCluster {
  readonly name: Name
  readonly store: bigint
  readonly predecessors: readonly bigint[]
}
export const jobClusterXdr: XdrCodec<JobCluster> = xdr.struct(() => ({
  name: nameXdr,
  store: xdr.hyper,
  predecessors: xdr.array(xdr.hyper, 64),
}))

export type ClusterReply =
  | { readonly isDone: true; readonly cluster: JobCluster }
  | { readonly isDone: false; readonly refusal: Refusal }
export const clusterReplyXdr: XdrCodec<ClusterReply> = xdr.union('isDone', xdr.bool, () => ({
  true: { cluster: jobClusterXdr },
  false: { refusal: refusalXdr },
}))

export const JOBS = 544239109
export const JOBS_V1 = 1

/** The procedures of version 1 of JOBS. */
export const jobsV1Procedures = rpcProcedures(544239109, 1, {
  submit: [1, 'JOBS_SUBMIT', orderXdr, submitReplyXdr],
  list: [2, 'JOBS_LIST', xdr.uhyper, cancelReplyXdr, 'idempotent'],
  show: [3, 'JOBS_SHOW', waitRequestXdr, cancelReplyXdr, 'idempotent'],
  cancel: [4, 'JOBS_CANCEL', xdr.uhyper, cancelReplyXdr, 'idempotent'],
  output: [5, 'JOBS_OUTPUT', outputRequestXdr, outputReplyXdr, 'idempotent'],
  put: [6, 'JOBS_PUT', fileChunkXdr, uploadReplyXdr, 'idempotent'],
  get: [7, 'JOBS_GET', fileRequestXdr, fileReplyXdr, 'idempotent'],
  copy: [8, 'JOBS_COPY', fileXdr, uploadReplyXdr, 'idempotent'],
  request: [9, 'JOBS_REQUEST', requestXdr, submitReplyXdr, 'idempotent'],
  earlier: [10, 'JOBS_EARLIER', startsRequestXdr, startsReplyXdr, 'idempotent'],
  earlierOutput: [11, 'JOBS_EARLIER_OUTPUT', startOutputRequestXdr, outputReplyXdr, 'idempotent'],
  find: [12, 'JOBS_FIND', localFileXdr, uploadReplyXdr, 'idempotent'],
  cluster: [13, 'JOBS_CLUSTER', xdr.void, clusterReplyXdr, 'idempotent'],
  survey: [14, 'JOBS_SURVEY', xdr.uhyper, surveyReplyXdr, 'idempotent'],
  surveyOne: [15, 'JOBS_SURVEY_ONE', waitRequestXdr, surveyReplyXdr, 'idempotent'],
})

/** Calls version 1 of JOBS: each method is a procedure on the other side. */
export interface JobsV1Client {
  /** refused, like the next two: only clients that are too old call them */
  submit(argument: Order, options?: RpcCallOptions): Promise<SubmitReply>
  list(argument: bigint, options?: RpcCallOptions): Promise<CancelReply>
  show(argument: WaitRequest, options?: RpcCallOptions): Promise<CancelReply>
  cancel(argument: bigint, options?: RpcCallOptions): Promise<CancelReply>
  output(argument: OutputRequest, options?: RpcCallOptions): Promise<OutputReply>
  /** without bytes it only asks how much is there */
  put(argument: FileChunk, options?: RpcCallOptions): Promise<UploadReply>
  get(argument: FileRequest, options?: RpcCallOptions): Promise<FileReply>
  /** get it from the others */
  copy(argument: File, options?: RpcCallOptions): Promise<UploadReply>
  request(argument: Request, options?: RpcCallOptions): Promise<SubmitReply>
  earlier(argument: StartsRequest, options?: RpcCallOptions): Promise<StartsReply>
  earlierOutput(argument: StartOutputRequest, options?: RpcCallOptions): Promise<OutputReply>
  /** it takes what comes next of it; asked again until all is there */
  find(argument: LocalFile, options?: RpcCallOptions): Promise<UploadReply>
  cluster(options?: RpcCallOptions): Promise<ClusterReply>
  /** those with larger numbers, as many as fit; none: that was all */
  survey(argument: bigint, options?: RpcCallOptions): Promise<SurveyReply>
  surveyOne(argument: WaitRequest, options?: RpcCallOptions): Promise<SurveyReply>
}
export const JobsV1Client = rpcClientClass<JobsV1Client>('JobsV1Client', jobsV1Procedures)

/** The methods that a server of version 1 of JOBS implements. */
export interface JobsV1Service {
  /** refused, like the next two: only clients that are too old call them */
  submit(argument: Order, context: RpcContext): Awaitable<SubmitReply>
  list(argument: bigint, context: RpcContext): Awaitable<CancelReply>
  show(argument: WaitRequest, context: RpcContext): Awaitable<CancelReply>
  cancel(argument: bigint, context: RpcContext): Awaitable<CancelReply>
  output(argument: OutputRequest, context: RpcContext): Awaitable<OutputReply>
  /** without bytes it only asks how much is there */
  put(argument: FileChunk, context: RpcContext): Awaitable<UploadReply>
  get(argument: FileRequest, context: RpcContext): Awaitable<FileReply>
  /** get it from the others */
  copy(argument: File, context: RpcContext): Awaitable<UploadReply>
  request(argument: Request, context: RpcContext): Awaitable<SubmitReply>
  earlier(argument: StartsRequest, context: RpcContext): Awaitable<StartsReply>
  earlierOutput(argument: StartOutputRequest, context: RpcContext): Awaitable<OutputReply>
  /** it takes what comes next of it; asked again until all is there */
  find(argument: LocalFile, context: RpcContext): Awaitable<UploadReply>
  cluster(context: RpcContext): Awaitable<ClusterReply>
  /** those with larger numbers, as many as fit; none: that was all */
  survey(argument: bigint, context: RpcContext): Awaitable<SurveyReply>
  surveyOne(argument: WaitRequest, context: RpcContext): Awaitable<SurveyReply>
}
/** The dispatch table of version 1 of JOBS, to be registered with a server. */
export function jobsV1Service(service: JobsV1Service): RpcService {
  return rpcService('JOBS', 544239109, 1, jobsV1Procedures, service)
}
