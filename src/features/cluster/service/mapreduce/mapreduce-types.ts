// Made from mapreduce.x by putnext rpcgen. Edits are lost when it runs again.
import type { Awaitable, RpcCallOptions, RpcContext, RpcService } from '../../../../distributed/rpc/stubs.ts'
import { rpcClientClass, rpcProcedures, rpcService } from '../../../../distributed/rpc/stubs.ts'
import { type XdrCodec, xdr } from '../../../../distributed/rpc/xdr/index.ts'

export const TASKS = 4096
export const TEXT_BYTES = 4096
export const CHUNK_BYTES = 262144
export const PROBLEMS = 20
export const SKIPS = 1000
export const CODE_FILES = 1024
/** In the size of a ERROR report: the worker is at fault. */
export const WORKER_FAULT = 1

export type Text = string
export const textXdr: XdrCodec<Text> = xdr.string(4096)

export type JobName = string
export const jobNameXdr: XdrCodec<JobName> = xdr.string(63)

/** Of one try at a task: no other one has it. */
export type AttemptName = string
export const attemptNameXdr: XdrCodec<AttemptName> = xdr.string(63)

/** Whoever knows it may ask workers for the job. Only the store tells it. */
export type Secret = Uint8Array
export const secretXdr: XdrCodec<Secret> = xdr.opaqueFixed(16)

/** The forms of a step: none, a JavaScript module, a program, or a built-in fold such as `sum`. */
export const StepKind = {
  NOTHING: 0,
  MODULE: 1,
  PROGRAM: 2,
  FOLD: 3,
} as const
export type StepKind = (typeof StepKind)[keyof typeof StepKind]
export const stepKindXdr: XdrCodec<StepKind> = xdr.enum(StepKind)

/** The map, combine or reduce function of a job. */
export interface Step {
  readonly kind: StepKind
  readonly what: Text
}
export const stepXdr: XdrCodec<Step> = xdr.struct(() => ({ kind: stepKindXdr, what: textXdr }))

/** A file that a job reads, with its size in bytes. */
export interface InputFile {
  readonly path: Text
  readonly size: number
  /** which --input it belongs to */
  readonly input: number
}
export const inputFileXdr: XdrCodec<InputFile> = xdr.struct(() => ({
  path: textXdr,
  size: xdr.uhyperNumber,
  input: xdr.uint,
}))

/** spec: written with the job, and never changed. @sealed */
export interface JobSpec {
  readonly secret: Secret
  readonly map: Step
  readonly combine: Step
  readonly reduce: Step
  readonly files: readonly InputFile[]
  readonly output: Text
  /** programs run here */
  readonly folder: Text
  readonly maps: number
  readonly reduces: number
  /** of a task, before the job fails */
  readonly tries: number
  /** records that may be left out */
  readonly skips: number
  /** a task that makes no progress for so long is given up */
  readonly timeoutMs: number
}
export const jobSpecXdr: XdrCodec<JobSpec> = xdr.struct(() => ({
  secret: secretXdr,
  map: stepXdr,
  combine: stepXdr,
  reduce: stepXdr,
  files: xdr.array(inputFileXdr, 4096),
  output: textXdr,
  folder: textXdr,
  maps: xdr.uint,
  reduces: xdr.uint,
  tries: xdr.uint,
  skips: xdr.uint,
  timeoutMs: xdr.uint,
}))

/** A file as it was when the job was submitted. */
export interface FileVersion {
  readonly modifiedMs: bigint
  /** ctime; 0 if it was too recent to prove anything */
  readonly changedNs: bigint
  readonly blockBytes: number
  /** CRC-32 of the first MiB of each block; none if it was unreadable */
  readonly sums: readonly number[]
}
export const fileVersionXdr: XdrCodec<FileVersion> = xdr.struct(() => ({
  modifiedMs: xdr.hyper,
  changedNs: xdr.hyper,
  blockBytes: xdr.uhyperNumber,
  sums: xdr.array(xdr.uint),
}))

export interface InputVersion {
  readonly recorded: FileVersion | null
}
export const inputVersionXdr: XdrCodec<InputVersion> = xdr.struct(() => ({
  recorded: xdr.optional(fileVersionXdr),
}))

export interface CodeFile {
  readonly path: Text
  readonly size: number
  readonly recorded: FileVersion
}
export const codeFileXdr: XdrCodec<CodeFile> = xdr.struct(() => ({
  path: textXdr,
  size: xdr.uhyperNumber,
  recorded: fileVersionXdr,
}))

export interface JobCode {
  readonly submittedMs: number
  readonly files: readonly CodeFile[]
}
export const jobCodeXdr: XdrCodec<JobCode> = xdr.struct(() => ({
  submittedMs: xdr.uhyperNumber,
  files: xdr.array(codeFileXdr, 1024),
}))

/** sources: written with the spec. Jobs of 0.5.0 have none. */
export interface JobSources {
  readonly secret: Secret
  readonly inputs: readonly InputVersion[]
  readonly code: JobCode
}
export const jobSourcesXdr: XdrCodec<JobSources> = xdr.struct(() => ({
  secret: secretXdr,
  inputs: xdr.array(inputVersionXdr, 4096),
  code: jobCodeXdr,
}))

export type StoredSources = { readonly format: 1; readonly sources: JobSources }
export const storedSourcesXdr: XdrCodec<StoredSources> = xdr.union('format', xdr.uint, () => ({
  1: { sources: jobSourcesXdr },
}))

export interface OutputSize {
  readonly attempt: AttemptName
  readonly size: number
}
export const outputSizeXdr: XdrCodec<OutputSize> = xdr.struct(() => ({
  attempt: attemptNameXdr,
  size: xdr.uhyperNumber,
}))

/**
 * sizes: written with the state, so that the next master can tell a complete part from one that is cut off.
 */
export type OutputSizes = { readonly format: 1; readonly parts: readonly OutputSize[] }
export const outputSizesXdr: XdrCodec<OutputSizes> = xdr.union('format', xdr.uint, () => ({
  1: { parts: xdr.array(outputSizeXdr, 4096) },
}))

/** The phases of a job, in their order. A job ends as DONE or FAILED. */
export const JobPhase = {
  WAITING: 0,
  MAPPING: 1,
  REDUCING: 2,
  ENDING: 3,
  DONE: 4,
  FAILED: 5,
} as const
export type JobPhase = (typeof JobPhase)[keyof typeof JobPhase]
export const jobPhaseXdr: XdrCodec<JobPhase> = xdr.enum(JobPhase)

/** A task that is done, and who has what it made. No attempt: it is not done. */
export interface Made {
  readonly attempt: AttemptName
  readonly worker: string
  readonly address: string
}
export const madeXdr: XdrCodec<Made> = xdr.struct(() => ({
  attempt: attemptNameXdr,
  worker: xdr.string(63),
  address: xdr.string(64),
}))

/** A line at which map fails, or a key at which reduce does. */
export interface BadRecord {
  readonly task: number
  readonly isKey: boolean
  /** of the line in its file */
  readonly position: number
  readonly what: Text
  readonly reason: Text
}
export const badRecordXdr: XdrCodec<BadRecord> = xdr.struct(() => ({
  task: xdr.uint,
  isKey: xdr.bool,
  position: xdr.uhyperNumber,
  what: textXdr,
  reason: textXdr,
}))

export interface HotKey {
  readonly key: Text
  readonly records: number
}
export const hotKeyXdr: XdrCodec<HotKey> = xdr.struct(() => ({ key: textXdr, records: xdr.uhyperNumber }))

/** Sorted lines for one output, in what a map task has written. */
export interface RunPart {
  readonly partition: number
  readonly offset: number
  readonly size: number
  readonly records: number
}
export const runPartXdr: XdrCodec<RunPart> = xdr.struct(() => ({
  partition: xdr.uint,
  offset: xdr.uhyperNumber,
  size: xdr.uhyperNumber,
  records: xdr.uint,
}))

/** What a task of a job in a shared folder tells the next ones. */
export interface MapIndex {
  readonly parts: readonly RunPart[]
}
export const mapIndexXdr: XdrCodec<MapIndex> = xdr.struct(() => ({ parts: xdr.array(runPartXdr) }))

/** For people. */
export interface JobProgress {
  /** of input that were read */
  readonly bytes: number
  readonly total: number
  readonly running: number
  /** second attempts at tasks that took long */
  readonly backups: number
  /** tasks whose output was lost with its worker */
  readonly again: number
  /** the output that gets most */
  readonly largest: number
  readonly largestBytes: number
  /** from map to reduce */
  readonly shuffledBytes: number
  readonly hottest: HotKey
  /** the latest ones */
  readonly problems: readonly Text[]
}
export const jobProgressXdr: XdrCodec<JobProgress> = xdr.struct(() => ({
  bytes: xdr.uhyperNumber,
  total: xdr.uhyperNumber,
  running: xdr.uint,
  backups: xdr.uint,
  again: xdr.uint,
  largest: xdr.uint,
  largestBytes: xdr.uhyperNumber,
  shuffledBytes: xdr.uhyperNumber,
  hottest: hotKeyXdr,
  problems: xdr.array(textXdr, 20),
}))

/** A task that somebody does. */
export interface UnderWay {
  readonly isMap: boolean
  readonly task: number
  readonly worker: string
}
export const underWayXdr: XdrCodec<UnderWay> = xdr.struct(() => ({
  isMap: xdr.bool,
  task: xdr.uint,
  worker: xdr.string(63),
}))

/** state: written by the master of the job. */
export interface JobState {
  readonly phase: JobPhase
  readonly master: string
  readonly maps: readonly Made[]
  readonly reduces: readonly Made[]
  /** the next master lets them go on */
  readonly running: readonly UnderWay[]
  readonly skipped: readonly BadRecord[]
  readonly progress: JobProgress
  /** why it failed */
  readonly problem: Text
}
export const jobStateXdr: XdrCodec<JobState> = xdr.struct(() => ({
  phase: jobPhaseXdr,
  master: xdr.string(63),
  maps: xdr.array(madeXdr, 4096),
  reduces: xdr.array(madeXdr, 4096),
  running: xdr.array(underWayXdr),
  skipped: xdr.array(badRecordXdr, 1000),
  progress: jobProgressXdr,
  problem: textXdr,
}))

/** One attempt at a task. Asking again tells how it goes. */
export interface RunRequest {
  readonly job: JobName
  readonly secret: Secret
  /** of the master: those with a smaller one are refused */
  readonly number: bigint
  readonly attempt: AttemptName
  readonly isMap: boolean
  readonly task: number
  /** for reduce: where its input is */
  readonly maps: readonly Made[]
  readonly skipped: readonly BadRecord[]
  /** the rest says what to do; later questions leave it out */
  readonly begins: boolean
  /** the record at which it fails is worth a search */
  readonly isLast: boolean
}
export const runRequestXdr: XdrCodec<RunRequest> = xdr.struct(() => ({
  job: jobNameXdr,
  secret: secretXdr,
  number: xdr.hyper,
  attempt: attemptNameXdr,
  isMap: xdr.bool,
  task: xdr.uint,
  maps: xdr.array(madeXdr, 4096),
  skipped: xdr.array(badRecordXdr, 1000),
  begins: xdr.bool,
  isLast: xdr.bool,
}))

export const AttemptState = {
  RUNNING: 0,
  SUCCEEDED: 1,
  ERROR: 2,
  FETCH_FAILED: 3,
  REFUSED: 4,
} as const
export type AttemptState = (typeof AttemptState)[keyof typeof AttemptState]
export const attemptStateXdr: XdrCodec<AttemptState> = xdr.enum(AttemptState)

export interface AttemptReport {
  readonly state: AttemptState
  /** by which it was begun: maybe for a former master */
  readonly attempt: AttemptName
  /** grows as long as it does something */
  readonly progress: number
  /** of what it made */
  readonly size: number
  /** of map: for each output */
  readonly parts: readonly number[]
  readonly hottest: HotKey
  /** with SUCCEEDED: a warning */
  readonly problem: Text
  readonly bad: readonly BadRecord[]
  /** map tasks whose output is lost */
  readonly missing: readonly number[]
}
export const attemptReportXdr: XdrCodec<AttemptReport> = xdr.struct(() => ({
  state: attemptStateXdr,
  attempt: attemptNameXdr,
  progress: xdr.uhyperNumber,
  size: xdr.uhyperNumber,
  parts: xdr.array(xdr.uhyperNumber, 1024),
  hottest: hotKeyXdr,
  problem: textXdr,
  bad: xdr.array(badRecordXdr, 1),
  missing: xdr.array(xdr.uint, 4096),
}))

export interface FetchRequest {
  readonly job: JobName
  readonly secret: Secret
  readonly attempt: AttemptName
  readonly part: number
  readonly offset: number
}
export const fetchRequestXdr: XdrCodec<FetchRequest> = xdr.struct(() => ({
  job: jobNameXdr,
  secret: secretXdr,
  attempt: attemptNameXdr,
  part: xdr.uint,
  offset: xdr.uhyperNumber,
}))

export interface Chunk {
  readonly exists: boolean
  /** bytes of each sorted run */
  readonly runs: readonly number[]
  readonly bytes: Uint8Array
}
export const chunkXdr: XdrCodec<Chunk> = xdr.struct(() => ({
  exists: xdr.bool,
  runs: xdr.array(xdr.uhyperNumber),
  bytes: xdr.opaque(262144),
}))

export interface ForgetRequest {
  readonly job: JobName
  readonly secret: Secret
  /** none: all of the job */
  readonly attempt: AttemptName
}
export const forgetRequestXdr: XdrCodec<ForgetRequest> = xdr.struct(() => ({
  job: jobNameXdr,
  secret: secretXdr,
  attempt: attemptNameXdr,
}))

export const MAPREDUCE = 544239112
export const MAPREDUCE_V1 = 1

/** The procedures of version 1 of MAPREDUCE. */
export const mapreduceV1Procedures = rpcProcedures(544239112, 1, {
  hello: [1, 'MAPREDUCE_HELLO', xdr.void, xdr.uint, 'idempotent'],
  run: [2, 'MAPREDUCE_RUN', runRequestXdr, attemptReportXdr, 'idempotent'],
  fetch: [3, 'MAPREDUCE_FETCH', fetchRequestXdr, chunkXdr, 'idempotent'],
  forget: [4, 'MAPREDUCE_FORGET', forgetRequestXdr, xdr.void, 'idempotent'],
})

/** Calls version 1 of MAPREDUCE: each method is a procedure on the other side. */
export interface MapreduceV1Client {
  /** How many tasks this worker does at a time. */
  hello(options?: RpcCallOptions): Promise<number>
  /** Begins an attempt, or tells how it goes. */
  run(argument: RunRequest, options?: RpcCallOptions): Promise<AttemptReport>
  /** Reads what a map task made. */
  fetch(argument: FetchRequest, options?: RpcCallOptions): Promise<Chunk>
  /** Ends an attempt, or removes all that is left of a job. */
  forget(argument: ForgetRequest, options?: RpcCallOptions): Promise<void>
}
export const MapreduceV1Client = rpcClientClass<MapreduceV1Client>('MapreduceV1Client', mapreduceV1Procedures)

/** The methods that a server of version 1 of MAPREDUCE implements. */
export interface MapreduceV1Service {
  /** How many tasks this worker does at a time. */
  hello(context: RpcContext): Awaitable<number>
  /** Begins an attempt, or tells how it goes. */
  run(argument: RunRequest, context: RpcContext): Awaitable<AttemptReport>
  /** Reads what a map task made. */
  fetch(argument: FetchRequest, context: RpcContext): Awaitable<Chunk>
  /** Ends an attempt, or removes all that is left of a job. */
  forget(argument: ForgetRequest, context: RpcContext): Awaitable<void>
}
/** The dispatch table of version 1 of MAPREDUCE, to be registered with a server. */
export function mapreduceV1Service(service: MapreduceV1Service): RpcService {
  return rpcService('MAPREDUCE', 544239112, 1, mapreduceV1Procedures, service)
}
