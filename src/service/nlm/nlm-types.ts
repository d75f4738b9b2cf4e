// Made from nlm.x by putnext rpcgen. Edits are lost when it runs again.
export const HOSTS = 1024

export type Bytes = Uint8Array

export type HostName = string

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

export interface RangeLock {
  readonly callerName: HostName
  readonly handle: Bytes
  readonly owner: Bytes
  readonly process: number
  readonly offset: bigint
  /** 0: to the end of the file, however it grows */
  readonly length: bigint
}

export interface LockHolder {
  readonly exclusive: boolean
  readonly process: number
  readonly owner: Bytes
  readonly offset: bigint
  readonly length: bigint
}

export type TestOutcome =
  | { readonly status: typeof LockStatus.DENIED; readonly holder: LockHolder }
  | { readonly status: Exclude<LockStatus, typeof LockStatus.DENIED> }

export interface TestArgs {
  readonly cookie: Bytes
  readonly exclusive: boolean
  readonly lock: RangeLock
}

export interface LockArgs {
  readonly cookie: Bytes
  readonly block: boolean
  readonly exclusive: boolean
  readonly lock: RangeLock
  readonly reclaim: boolean
  readonly state: number
}

export interface CancelArgs {
  readonly cookie: Bytes
  readonly block: boolean
  readonly exclusive: boolean
  readonly lock: RangeLock
}

export interface UnlockArgs {
  readonly cookie: Bytes
  readonly lock: RangeLock
}

export interface TestResult {
  readonly cookie: Bytes
  readonly outcome: TestOutcome
}

export interface LockResult {
  readonly cookie: Bytes
  readonly status: LockStatus
}

export interface Restart {
  readonly name: HostName
  readonly state: number
}

export interface LockingHost {
  readonly address: string
  /** the address that it called */
  readonly server: string
}

export interface LockingHosts {
  readonly state: number
  readonly hosts: readonly LockingHost[]
}

export type StoredHosts = { readonly format: 1; readonly known: LockingHosts }
