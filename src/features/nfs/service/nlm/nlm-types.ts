// Made from nlm.x by putnext rpcgen. Edits are lost when it runs again.
import type { Awaitable, RpcCallOptions, RpcContext, RpcService } from '../../../../distributed/rpc/stubs.ts'
import { rpcClientClass, rpcProcedures, rpcService } from '../../../../distributed/rpc/stubs.ts'
import { type XdrCodec, xdr } from '../../../../distributed/rpc/xdr/index.ts'

export const HOSTS = 1024

export type Bytes = Uint8Array
export const bytesXdr: XdrCodec<Bytes> = xdr.opaque(1024)

export type HostName = string
export const hostNameXdr: XdrCodec<HostName> = xdr.latin1(1024)

export const LockStatus = {
  GRANTED: 0,
  DENIED: 1,
  DENIED_NOLOCKS: 2,
  BLOCKED: 3,
  DENIED_GRACE_PERIOD: 4,
  DEADLCK: 5,
  ROFS: 6,
  STALE_FH: 7,
  FBIG: 8,
  FAILED: 9,
} as const
export type LockStatus = (typeof LockStatus)[keyof typeof LockStatus]
export const lockStatusXdr: XdrCodec<LockStatus> = xdr.enum(LockStatus)

export interface RangeLock {
  readonly callerName: HostName
  readonly handle: Bytes
  readonly owner: Bytes
  readonly process: number
  readonly offset: bigint
  /** 0: to the end of the file, however it grows */
  readonly length: bigint
}
export const rangeLockXdr: XdrCodec<RangeLock> = xdr.struct(() => ({
  callerName: hostNameXdr,
  handle: bytesXdr,
  owner: bytesXdr,
  process: xdr.int,
  offset: xdr.uhyper,
  length: xdr.uhyper,
}))

export interface LockHolder {
  readonly exclusive: boolean
  readonly process: number
  readonly owner: Bytes
  readonly offset: bigint
  readonly length: bigint
}
export const lockHolderXdr: XdrCodec<LockHolder> = xdr.struct(() => ({
  exclusive: xdr.bool,
  process: xdr.int,
  owner: bytesXdr,
  offset: xdr.uhyper,
  length: xdr.uhyper,
}))

export type TestOutcome =
  | { readonly status: typeof LockStatus.DENIED; readonly holder: LockHolder }
  | { readonly status: Exclude<LockStatus, typeof LockStatus.DENIED> }
export const testOutcomeXdr: XdrCodec<TestOutcome> = xdr.union('status', lockStatusXdr, () => ({
  [LockStatus.DENIED]: { holder: lockHolderXdr },
  default: {},
}))

export interface TestArgs {
  readonly cookie: Bytes
  readonly exclusive: boolean
  readonly lock: RangeLock
}
export const testArgsXdr: XdrCodec<TestArgs> = xdr.struct(() => ({
  cookie: bytesXdr,
  exclusive: xdr.bool,
  lock: rangeLockXdr,
}))

export interface LockArgs {
  readonly cookie: Bytes
  readonly block: boolean
  readonly exclusive: boolean
  readonly lock: RangeLock
  readonly reclaim: boolean
  readonly state: number
}
export const lockArgsXdr: XdrCodec<LockArgs> = xdr.struct(() => ({
  cookie: bytesXdr,
  block: xdr.bool,
  exclusive: xdr.bool,
  lock: rangeLockXdr,
  reclaim: xdr.bool,
  state: xdr.int,
}))

export interface CancelArgs {
  readonly cookie: Bytes
  readonly block: boolean
  readonly exclusive: boolean
  readonly lock: RangeLock
}
export const cancelArgsXdr: XdrCodec<CancelArgs> = xdr.struct(() => ({
  cookie: bytesXdr,
  block: xdr.bool,
  exclusive: xdr.bool,
  lock: rangeLockXdr,
}))

export interface UnlockArgs {
  readonly cookie: Bytes
  readonly lock: RangeLock
}
export const unlockArgsXdr: XdrCodec<UnlockArgs> = xdr.struct(() => ({
  cookie: bytesXdr,
  lock: rangeLockXdr,
}))

export interface TestResult {
  readonly cookie: Bytes
  readonly outcome: TestOutcome
}
export const testResultXdr: XdrCodec<TestResult> = xdr.struct(() => ({
  cookie: bytesXdr,
  outcome: testOutcomeXdr,
}))

export interface LockResult {
  readonly cookie: Bytes
  readonly status: LockStatus
}
export const lockResultXdr: XdrCodec<LockResult> = xdr.struct(() => ({
  cookie: bytesXdr,
  status: lockStatusXdr,
}))

export interface Restart {
  readonly name: HostName
  readonly state: number
}
export const restartXdr: XdrCodec<Restart> = xdr.struct(() => ({ name: hostNameXdr, state: xdr.int }))

export interface LockingHost {
  readonly address: string
  /** the address that it called */
  readonly server: string
}
export const lockingHostXdr: XdrCodec<LockingHost> = xdr.struct(() => ({
  address: xdr.string(64),
  server: xdr.string(64),
}))

export interface LockingHosts {
  readonly state: number
  readonly hosts: readonly LockingHost[]
}
export const lockingHostsXdr: XdrCodec<LockingHosts> = xdr.struct(() => ({
  state: xdr.int,
  hosts: xdr.array(lockingHostXdr, 1024),
}))

export type StoredHosts = { readonly format: 1; readonly known: LockingHosts }
export const storedHostsXdr: XdrCodec<StoredHosts> = xdr.union('format', xdr.uint, () => ({
  1: { known: lockingHostsXdr },
}))

export const NLM_PROGRAM = 100021
export const NLM_V4 = 4
export const STATUS_PROGRAM = 100024
export const STATUS_V1 = 1

/** The procedures of version 4 of NLM_PROGRAM. */
export const nlmV4Procedures = rpcProcedures(100021, 4, {
  test: [1, 'NLM_TEST', testArgsXdr, testResultXdr, 'idempotent'],
  lock: [2, 'NLM_LOCK', lockArgsXdr, lockResultXdr],
  cancel: [3, 'NLM_CANCEL', cancelArgsXdr, lockResultXdr],
  unlock: [4, 'NLM_UNLOCK', unlockArgsXdr, lockResultXdr],
  granted: [5, 'NLM_GRANTED', testArgsXdr, lockResultXdr],
})

/** Calls version 4 of NLM_PROGRAM: each method is a procedure on the other side. */
export interface NlmV4Client {
  test(argument: TestArgs, options?: RpcCallOptions): Promise<TestResult>
  lock(argument: LockArgs, options?: RpcCallOptions): Promise<LockResult>
  cancel(argument: CancelArgs, options?: RpcCallOptions): Promise<LockResult>
  unlock(argument: UnlockArgs, options?: RpcCallOptions): Promise<LockResult>
  /** From the server to a client that waits. */
  granted(argument: TestArgs, options?: RpcCallOptions): Promise<LockResult>
}
export const NlmV4Client = rpcClientClass<NlmV4Client>('NlmV4Client', nlmV4Procedures)

/** The methods that a server of version 4 of NLM_PROGRAM implements. */
export interface NlmV4Service {
  test(argument: TestArgs, context: RpcContext): Awaitable<TestResult>
  lock(argument: LockArgs, context: RpcContext): Awaitable<LockResult>
  cancel(argument: CancelArgs, context: RpcContext): Awaitable<LockResult>
  unlock(argument: UnlockArgs, context: RpcContext): Awaitable<LockResult>
  /** From the server to a client that waits. */
  granted(argument: TestArgs, context: RpcContext): Awaitable<LockResult>
}
/** The dispatch table of version 4 of NLM_PROGRAM, to be registered with a server. */
export function nlmV4Service(service: NlmV4Service): RpcService {
  return rpcService('NLM_PROGRAM', 100021, 4, nlmV4Procedures, service)
}

/** The procedures of version 1 of STATUS_PROGRAM. */
export const statusV1Procedures = rpcProcedures(100024, 1, {
  statusNotify: [6, 'STATUS_NOTIFY', restartXdr, xdr.void, 'idempotent'],
})

/** Calls version 1 of STATUS_PROGRAM: each method is a procedure on the other side. */
export interface StatusV1Client {
  statusNotify(argument: Restart, options?: RpcCallOptions): Promise<void>
}
export const StatusV1Client = rpcClientClass<StatusV1Client>('StatusV1Client', statusV1Procedures)

/** The methods that a server of version 1 of STATUS_PROGRAM implements. */
export interface StatusV1Service {
  statusNotify(argument: Restart, context: RpcContext): Awaitable<void>
}
/** The dispatch table of version 1 of STATUS_PROGRAM, to be registered with a server. */
export function statusV1Service(service: StatusV1Service): RpcService {
  return rpcService('STATUS_PROGRAM', 100024, 1, statusV1Procedures, service)
}
