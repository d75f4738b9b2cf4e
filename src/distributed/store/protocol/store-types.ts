// Made from store.x by putnext rpcgen. Edits are lost when it runs again.
import type { Awaitable, RpcCallOptions, RpcContext, RpcService } from '../../rpc/stubs.ts'
import { rpcClientClass, rpcProcedures, rpcService } from '../../rpc/stubs.ts'
import { type XdrCodec, xdr } from '../../rpc/xdr/index.ts'

/** Largest size of a key, in bytes. */
export const KEY_BYTES = 65536
/** With what it was before, a value fits into one message. */
export const VALUE_BYTES = 1572864
/** Of one transaction. */
export const OPERATIONS = 65536
export const COOKIE_BYTES = 16
export const SALT_BYTES = 16
export const HASH_BYTES = 32
export const TOKEN_KEY_BYTES = 32
export const PREDECESSORS = 64
export const BATCH_CHANGES = 1024
export const TXN_ID_BYTES = 16
export const PARTICIPANTS = 64
export const SITES = 30
export const LISTED_TXNS = 1000
export const LISTED_KEYS = 16
export const KEY_PREVIEW_BYTES = 200
export const LISTED_LEASES = 1000

/** A key, as text. */
export type Key = string
export const keyXdr: XdrCodec<Key> = xdr.latin1(65536)

/** A key with its value and its revisions. */
export interface KeyValue {
  readonly key: Key
  readonly value: Uint8Array
  /** when the key was made; 0 if it does not exist */
  readonly createRevision: bigint
  /** when it was last changed, or deleted */
  readonly modRevision: bigint
  /** since it was made, with that; 0 if it does not exist */
  readonly changes: bigint
  /** the lease that it ends with; 0 for none */
  readonly lease: bigint
}
export const keyValueXdr: XdrCodec<KeyValue> = xdr.struct(() => ({
  key: keyXdr,
  value: xdr.opaque(1572864),
  createRevision: xdr.hyper,
  modRevision: xdr.hyper,
  changes: xdr.hyper,
  lease: xdr.hyper,
}))

/**
 * The direction in which a read sorts its keys: `SORT_ASCENDING` (1) or `SORT_DESCENDING` (2). The default,
 * `SORT_NONE` (0), also ascends.
 */
export const SortOrder = {
  SORT_NONE: 0,
  SORT_ASCENDING: 1,
  SORT_DESCENDING: 2,
} as const
export type SortOrder = (typeof SortOrder)[keyof typeof SortOrder]
export const sortOrderXdr: XdrCodec<SortOrder> = xdr.enum(SortOrder)

/**
 * The property by which a read sorts its keys: `SORT_KEY` (0, the default), `SORT_CHANGES` (1), `SORT_CREATE` (2, by
 * `createRevision`), `SORT_MOD` (3, by `modRevision`) or `SORT_VALUE` (4).
 */
export const SortTarget = {
  SORT_KEY: 0,
  SORT_CHANGES: 1,
  SORT_CREATE: 2,
  SORT_MOD: 3,
  SORT_VALUE: 4,
} as const
export type SortTarget = (typeof SortTarget)[keyof typeof SortTarget]
export const sortTargetXdr: XdrCodec<SortTarget> = xdr.enum(SortTarget)

/** A read of one key, or of a range of keys. */
export interface Range {
  readonly key: Key
  /** empty: this key alone; "\0": all from it on; else all before `end` */
  readonly end: Key
  /** 0 for none */
  readonly limit: bigint
  /** stop, and count, when the answer has so many; 0 for never. Only in ascending order of keys */
  readonly bytes: number
  /** 0 for the present */
  readonly revision: bigint
  readonly order: SortOrder
  readonly target: SortTarget
  readonly keysOnly: boolean
  readonly countOnly: boolean
  /** these four: 0 for no limit */
  readonly minModRevision: bigint
  readonly maxModRevision: bigint
  readonly minCreateRevision: bigint
  readonly maxCreateRevision: bigint
}
export const rangeXdr: XdrCodec<Range> = xdr.struct(() => ({
  key: keyXdr,
  end: keyXdr,
  limit: xdr.hyper,
  bytes: xdr.uint,
  revision: xdr.hyper,
  order: sortOrderXdr,
  target: sortTargetXdr,
  keysOnly: xdr.bool,
  countOnly: xdr.bool,
  minModRevision: xdr.hyper,
  maxModRevision: xdr.hyper,
  minCreateRevision: xdr.hyper,
  maxCreateRevision: xdr.hyper,
}))

/** A step that sets the value of a key. */
export interface Put {
  readonly key: Key
  readonly value: Uint8Array
  readonly lease: bigint
  /** answer what the key was before */
  readonly previous: boolean
  /** change the lease alone; the key must exist */
  readonly keepValue: boolean
  /** change the value alone; the key must exist */
  readonly keepLease: boolean
}
export const putXdr: XdrCodec<Put> = xdr.struct(() => ({
  key: keyXdr,
  value: xdr.opaque(1572864),
  lease: xdr.hyper,
  previous: xdr.bool,
  keepValue: xdr.bool,
  keepLease: xdr.bool,
}))

/** A step that removes one key, or a range of keys. */
export interface Remove {
  readonly key: Key
  /** as in a range */
  readonly end: Key
  readonly previous: boolean
}
export const removeXdr: XdrCodec<Remove> = xdr.struct(() => ({
  key: keyXdr,
  end: keyXdr,
  previous: xdr.bool,
}))

/** The relation that a condition of a transaction tests. */
export const Comparison = {
  EQUAL: 0,
  GREATER: 1,
  LESS: 2,
  NOT_EQUAL: 3,
} as const
export type Comparison = (typeof Comparison)[keyof typeof Comparison]
export const comparisonXdr: XdrCodec<Comparison> = xdr.enum(Comparison)

/** The property of a key that a condition of a transaction examines. */
export const CompareTarget = {
  COMPARE_CHANGES: 0,
  COMPARE_CREATE: 1,
  COMPARE_MOD: 2,
  COMPARE_VALUE: 3,
  COMPARE_LEASE: 4,
  /** the last change or deletion of any key in the range */
  COMPARE_CHANGED: 5,
} as const
export type CompareTarget = (typeof CompareTarget)[keyof typeof CompareTarget]
export const compareTargetXdr: XdrCodec<CompareTarget> = xdr.enum(CompareTarget)

/** Of one key, or of all in a range. */
export interface Compare {
  readonly key: Key
  readonly end: Key
  readonly result: Comparison
  readonly target: CompareTarget
  /** to compare with; unused for values */
  readonly number: bigint
  readonly value: Uint8Array
}
export const compareXdr: XdrCodec<Compare> = xdr.struct(() => ({
  key: keyXdr,
  end: keyXdr,
  result: comparisonXdr,
  target: compareTargetXdr,
  number: xdr.hyper,
  value: xdr.opaque(1572864),
}))

/** The kinds of steps of a transaction. */
export const OperationKind = {
  RANGE: 0,
  PUT: 1,
  REMOVE: 2,
  TXN: 3,
} as const
export type OperationKind = (typeof OperationKind)[keyof typeof OperationKind]
export const operationKindXdr: XdrCodec<OperationKind> = xdr.enum(OperationKind)

/** One step of a transaction. */
export type Operation =
  | { readonly kind: typeof OperationKind.RANGE; readonly range: Range }
  | { readonly kind: typeof OperationKind.PUT; readonly put: Put }
  | { readonly kind: typeof OperationKind.REMOVE; readonly remove: Remove }
  | { readonly kind: typeof OperationKind.TXN; readonly txn: Txn }
export const operationXdr: XdrCodec<Operation> = xdr.union('kind', operationKindXdr, () => ({
  [OperationKind.RANGE]: { range: rangeXdr },
  [OperationKind.PUT]: { put: putXdr },
  [OperationKind.REMOVE]: { remove: removeXdr },
  [OperationKind.TXN]: { txn: txnXdr },
}))

/** Done as one, with one revision: `success` if all comparisons hold, else `failure`. */
export interface Txn {
  readonly compares: readonly Compare[]
  readonly success: readonly Operation[]
  readonly failure: readonly Operation[]
}
export const txnXdr: XdrCodec<Txn> = xdr.struct(() => ({
  compares: xdr.array(compareXdr, 65536),
  success: xdr.array(operationXdr, 65536),
  failure: xdr.array(operationXdr, 65536),
}))

/** The keys that a read has found. */
export interface RangeResult {
  readonly values: readonly KeyValue[]
  /** `limit` or `bytes` left some out */
  readonly more: boolean
  /** in the range, without limit and filters; up to where `bytes` ended it */
  readonly count: bigint
}
export const rangeResultXdr: XdrCodec<RangeResult> = xdr.struct(() => ({
  values: xdr.array(keyValueXdr),
  more: xdr.bool,
  count: xdr.hyper,
}))

/** The result of setting a key. */
export interface PutResult {
  readonly previous: KeyValue | null
}
export const putResultXdr: XdrCodec<PutResult> = xdr.struct(() => ({ previous: xdr.optional(keyValueXdr) }))

/** The number of removed keys, and their last values if the step asked for them. */
export interface RemoveResult {
  readonly removed: bigint
  readonly previous: readonly KeyValue[]
}
export const removeResultXdr: XdrCodec<RemoveResult> = xdr.struct(() => ({
  removed: xdr.hyper,
  previous: xdr.array(keyValueXdr),
}))

/** The result of one step of a transaction. */
export type OperationResult =
  | { readonly kind: typeof OperationKind.RANGE; readonly range: RangeResult }
  | { readonly kind: typeof OperationKind.PUT; readonly put: PutResult }
  | { readonly kind: typeof OperationKind.REMOVE; readonly remove: RemoveResult }
  | { readonly kind: typeof OperationKind.TXN; readonly txn: TxnResult }
export const operationResultXdr: XdrCodec<OperationResult> = xdr.union('kind', operationKindXdr, () => ({
  [OperationKind.RANGE]: { range: rangeResultXdr },
  [OperationKind.PUT]: { put: putResultXdr },
  [OperationKind.REMOVE]: { remove: removeResultXdr },
  [OperationKind.TXN]: { txn: txnResultXdr },
}))

/** Whether the conditions of a transaction held, and the results of the steps that ran. */
export interface TxnResult {
  readonly succeeded: boolean
  readonly results: readonly OperationResult[]
}
export const txnResultXdr: XdrCodec<TxnResult> = xdr.struct(() => ({
  succeeded: xdr.bool,
  results: xdr.array(operationResultXdr),
}))

/** Shows that its sender holds a lease. */
export interface Holder {
  readonly lease: bigint
  readonly cookie: Uint8Array
}
export const holderXdr: XdrCodec<Holder> = xdr.struct(() => ({
  lease: xdr.hyper,
  cookie: xdr.opaqueFixed(16),
}))

/** A lease lasts as long as its holder renews it. When it ends, its keys are removed. */
export interface Grant {
  readonly lease: bigint
  readonly ttlMs: number
  readonly cookie: Uint8Array
  /** if it ends unfinished, what was changed under it returns to what it was */
  readonly savepoint: boolean
}
export const grantXdr: XdrCodec<Grant> = xdr.struct(() => ({
  lease: xdr.hyper,
  ttlMs: xdr.uhyperNumber,
  cookie: xdr.opaqueFixed(16),
  savepoint: xdr.bool,
}))

export type AuthName = string
export const authNameXdr: XdrCodec<AuthName> = xdr.string(256)

/** scrypt (RFC 7914) with N = 2^cost, r = 8, p = 1. */
export interface PasswordHash {
  readonly cost: number
  readonly salt: Uint8Array
  readonly hash: Uint8Array
}
export const passwordHashXdr: XdrCodec<PasswordHash> = xdr.struct(() => ({
  cost: xdr.uint,
  salt: xdr.opaqueFixed(16),
  hash: xdr.opaqueFixed(32),
}))

/** A user without a password is identified only by a certificate. */
export interface UserRecord {
  readonly name: AuthName
  readonly password: PasswordHash | null
  readonly roles: readonly AuthName[]
}
export const userRecordXdr: XdrCodec<UserRecord> = xdr.struct(() => ({
  name: authNameXdr,
  password: xdr.optional(passwordHashXdr),
  roles: xdr.array(authNameXdr),
}))

export interface KeyPermission {
  readonly key: Key
  readonly end: Key
  readonly reads: boolean
  readonly writes: boolean
}
export const keyPermissionXdr: XdrCodec<KeyPermission> = xdr.struct(() => ({
  key: keyXdr,
  end: keyXdr,
  reads: xdr.bool,
  writes: xdr.bool,
}))

export interface RoleRecord {
  readonly name: AuthName
  readonly permissions: readonly KeyPermission[]
}
export const roleRecordXdr: XdrCodec<RoleRecord> = xdr.struct(() => ({
  name: authNameXdr,
  permissions: xdr.array(keyPermissionXdr),
}))

export interface PeopleRecords {
  readonly isEnforced: boolean
  readonly users: readonly UserRecord[]
  readonly roles: readonly RoleRecord[]
}
export const peopleRecordsXdr: XdrCodec<PeopleRecords> = xdr.struct(() => ({
  isEnforced: xdr.bool,
  users: xdr.array(userRecordXdr),
  roles: xdr.array(roleRecordXdr),
}))

export interface NewPassword {
  readonly user: AuthName
  readonly password: PasswordHash | null
}
export const newPasswordXdr: XdrCodec<NewPassword> = xdr.struct(() => ({
  user: authNameXdr,
  password: xdr.optional(passwordHashXdr),
}))

export interface RoleOfUser {
  readonly user: AuthName
  readonly role: AuthName
}
export const roleOfUserXdr: XdrCodec<RoleOfUser> = xdr.struct(() => ({
  user: authNameXdr,
  role: authNameXdr,
}))

export interface PermissionOfRole {
  readonly role: AuthName
  readonly permission: KeyPermission
}
export const permissionOfRoleXdr: XdrCodec<PermissionOfRole> = xdr.struct(() => ({
  role: authNameXdr,
  permission: keyPermissionXdr,
}))

export const AuthChangeKind = {
  ENFORCE: 0,
  ADD_USER: 1,
  REMOVE_USER: 2,
  SET_PASSWORD: 3,
  GRANT_ROLE: 4,
  REVOKE_ROLE: 5,
  ADD_ROLE: 6,
  REMOVE_ROLE: 7,
  PERMIT: 8,
  REPLACE_RECORDS: 9,
} as const
export type AuthChangeKind = (typeof AuthChangeKind)[keyof typeof AuthChangeKind]
export const authChangeKindXdr: XdrCodec<AuthChangeKind> = xdr.enum(AuthChangeKind)

/** - PERMIT: a permission that allows nothing removes the one for its range */
export type AuthChange =
  | { readonly kind: typeof AuthChangeKind.ENFORCE; readonly isEnforced: boolean }
  | { readonly kind: typeof AuthChangeKind.ADD_USER; readonly user: UserRecord }
  | { readonly kind: typeof AuthChangeKind.REMOVE_USER; readonly removedUser: AuthName }
  | { readonly kind: typeof AuthChangeKind.SET_PASSWORD; readonly newPassword: NewPassword }
  | { readonly kind: typeof AuthChangeKind.GRANT_ROLE; readonly granted: RoleOfUser }
  | { readonly kind: typeof AuthChangeKind.REVOKE_ROLE; readonly revoked: RoleOfUser }
  | { readonly kind: typeof AuthChangeKind.ADD_ROLE; readonly addedRole: AuthName }
  | { readonly kind: typeof AuthChangeKind.REMOVE_ROLE; readonly removedRole: AuthName }
  | { readonly kind: typeof AuthChangeKind.PERMIT; readonly permitted: PermissionOfRole }
  | { readonly kind: typeof AuthChangeKind.REPLACE_RECORDS; readonly records: PeopleRecords }
export const authChangeXdr: XdrCodec<AuthChange> = xdr.union('kind', authChangeKindXdr, () => ({
  [AuthChangeKind.ENFORCE]: { isEnforced: xdr.bool },
  [AuthChangeKind.ADD_USER]: { user: userRecordXdr },
  [AuthChangeKind.REMOVE_USER]: { removedUser: authNameXdr },
  [AuthChangeKind.SET_PASSWORD]: { newPassword: newPasswordXdr },
  [AuthChangeKind.GRANT_ROLE]: { granted: roleOfUserXdr },
  [AuthChangeKind.REVOKE_ROLE]: { revoked: roleOfUserXdr },
  [AuthChangeKind.ADD_ROLE]: { addedRole: authNameXdr },
  [AuthChangeKind.REMOVE_ROLE]: { removedRole: authNameXdr },
  [AuthChangeKind.PERMIT]: { permitted: permissionOfRoleXdr },
  [AuthChangeKind.REPLACE_RECORDS]: { records: peopleRecordsXdr },
}))

export interface AuthCommand {
  /** random: a command that is sent again takes effect once */
  readonly id: bigint
  readonly change: AuthChange
  /** random: signs tokens, if this command begins to enforce permissions */
  readonly tokenKey: Uint8Array
}
export const authCommandXdr: XdrCodec<AuthCommand> = xdr.struct(() => ({
  id: xdr.hyper,
  change: authChangeXdr,
  tokenKey: xdr.opaqueFixed(32),
}))

export interface SavedAuth {
  readonly records: PeopleRecords
  /** number of changes */
  readonly revision: bigint
  readonly tokenKey: Uint8Array
  /** ids of the last commands */
  readonly recent: readonly bigint[]
}
export const savedAuthXdr: XdrCodec<SavedAuth> = xdr.struct(() => ({
  records: peopleRecordsXdr,
  revision: xdr.hyper,
  tokenKey: xdr.opaque(32),
  recent: xdr.array(xdr.hyper),
}))

/** The lost stores whose backup a store was loaded from, and those that they succeeded; the latest first. */
export type StoreIds = readonly bigint[]
export const storeIdsXdr: XdrCodec<StoreIds> = xdr.array(xdr.hyper, 64)

export const CommandKind = {
  CHANGE: 0,
  GRANT: 1,
  REVOKE: 2,
  COMPACT: 3,
  FINISH: 4,
  PREPARE: 5,
  DECIDE: 6,
  COMMIT: 7,
  FORGET: 8,
  FOUND: 9,
  SITE: 10,
  SEVERAL: 11,
  JUMP: 12,
  PEOPLE: 13,
  SUCCEED: 14,
} as const
export type CommandKind = (typeof CommandKind)[keyof typeof CommandKind]
export const commandKindXdr: XdrCodec<CommandKind> = xdr.enum(CommandKind)

/**
 * What a store's log holds. It is never changed, only extended.
 * - REVOKE: ended before its holder finished
 * - FINISH: by its holder
 * - FORGET: all participants have heard of a commit
 * - FOUND: who this store is, wherever it moves
 * - SEVERAL: each by itself: what one is refused for does not concern the others
 * - JUMP: the revision from here on, if it is later; all before it is compacted
 * - SUCCEED: replaces the list
 */
export type Command =
  | { readonly kind: typeof CommandKind.CHANGE; readonly change: Change }
  | { readonly kind: typeof CommandKind.GRANT; readonly grant: Grant }
  | { readonly kind: typeof CommandKind.REVOKE; readonly revoked: bigint }
  | { readonly kind: typeof CommandKind.FINISH; readonly finished: bigint }
  | { readonly kind: typeof CommandKind.COMPACT; readonly compacted: bigint }
  | { readonly kind: typeof CommandKind.PREPARE; readonly prepare: Prepare }
  | { readonly kind: typeof CommandKind.DECIDE; readonly decide: Decide }
  | { readonly kind: typeof CommandKind.COMMIT; readonly commit: Commit }
  | { readonly kind: typeof CommandKind.FORGET; readonly forgotten: TxnId }
  | { readonly kind: typeof CommandKind.FOUND; readonly cluster: bigint }
  | { readonly kind: typeof CommandKind.SITE; readonly site: SiteState }
  | { readonly kind: typeof CommandKind.SEVERAL; readonly several: readonly Change[] }
  | { readonly kind: typeof CommandKind.JUMP; readonly jumped: bigint }
  | { readonly kind: typeof CommandKind.PEOPLE; readonly people: AuthCommand }
  | { readonly kind: typeof CommandKind.SUCCEED; readonly predecessors: StoreIds }
export const commandXdr: XdrCodec<Command> = xdr.union('kind', commandKindXdr, () => ({
  [CommandKind.CHANGE]: { change: changeXdr },
  [CommandKind.GRANT]: { grant: grantXdr },
  [CommandKind.REVOKE]: { revoked: xdr.hyper },
  [CommandKind.FINISH]: { finished: xdr.hyper },
  [CommandKind.COMPACT]: { compacted: xdr.hyper },
  [CommandKind.PREPARE]: { prepare: prepareXdr },
  [CommandKind.DECIDE]: { decide: decideXdr },
  [CommandKind.COMMIT]: { commit: commitXdr },
  [CommandKind.FORGET]: { forgotten: txnIdXdr },
  [CommandKind.FOUND]: { cluster: xdr.hyper },
  [CommandKind.SITE]: { site: siteStateXdr },
  [CommandKind.SEVERAL]: { several: xdr.array(changeXdr, 1024) },
  [CommandKind.JUMP]: { jumped: xdr.hyper },
  [CommandKind.PEOPLE]: { people: authCommandXdr },
  [CommandKind.SUCCEED]: { predecessors: storeIdsXdr },
}))

/**
 * Numbers the changes of one client, so that one that is sent again has its effect once. A session is a lease: while it lasts, the store
 * remembers what it answered.
 */
export interface Request {
  readonly session: bigint
  readonly number: number
  /** its client waits for no change below this number: one that comes late is refused */
  readonly settled: number
}
export const requestXdr: XdrCodec<Request> = xdr.struct(() => ({
  session: xdr.hyper,
  number: xdr.uhyperNumber,
  settled: xdr.uhyperNumber,
}))

export type TxnId = Uint8Array
export const txnIdXdr: XdrCodec<TxnId> = xdr.opaqueFixed(16)

/** The address of a store. `cluster` identifies the store, since another one may have this address later. */
export interface StorePlace {
  readonly cluster: bigint
  readonly name: string
  readonly address: string
  readonly port: number
}
export const storePlaceXdr: XdrCodec<StorePlace> = xdr.struct(() => ({
  cluster: xdr.hyper,
  name: xdr.string(63),
  address: xdr.string(64),
  port: xdr.uint,
}))

/** A participant's yes: it can do its part, and keeps what it needs for that until it hears the decision. */
export interface Prepare {
  readonly id: TxnId
  /** the cluster that is asked */
  readonly participant: bigint
  readonly coordinator: StorePlace
  /** who hears the decision, too */
  readonly others: readonly StorePlace[]
  readonly change: Change
  /** since 1970, by the participant's clock */
  readonly atMs: number
}
export const prepareXdr: XdrCodec<Prepare> = xdr.struct(() => ({
  id: txnIdXdr,
  participant: xdr.hyper,
  coordinator: storePlaceXdr,
  others: xdr.array(storePlaceXdr, 64),
  change: changeXdr,
  atMs: xdr.uhyperNumber,
}))

export interface Decide {
  readonly id: TxnId
  readonly participant: bigint
  readonly isCommitted: boolean
  readonly byHand: boolean
}
export const decideXdr: XdrCodec<Decide> = xdr.struct(() => ({
  id: txnIdXdr,
  participant: xdr.hyper,
  isCommitted: xdr.bool,
  byHand: xdr.bool,
}))

/** The coordinator's decision, with its own part. Of an abort it writes nothing. */
export interface Commit {
  readonly id: TxnId
  readonly change: Change
  readonly participants: readonly StorePlace[]
  /** since 1970, by the coordinator's clock */
  readonly atMs: number
}
export const commitXdr: XdrCodec<Commit> = xdr.struct(() => ({
  id: txnIdXdr,
  change: changeXdr,
  participants: xdr.array(storePlaceXdr, 64),
  atMs: xdr.uhyperNumber,
}))

/** A person decided, and the coordinator has not said the same. */
export interface HeuristicDecision {
  readonly coordinator: StorePlace
  readonly atMs: number
  readonly isContradicted: boolean
}
export const heuristicDecisionXdr: XdrCodec<HeuristicDecision> = xdr.struct(() => ({
  coordinator: storePlaceXdr,
  atMs: xdr.uhyperNumber,
  isContradicted: xdr.bool,
}))

/** What a participant heard. Whatever else comes for this transaction comes late. */
export interface DecisionRecord {
  readonly id: TxnId
  readonly isCommitted: boolean
  readonly byHand: HeuristicDecision | null
}
export const decisionRecordXdr: XdrCodec<DecisionRecord> = xdr.struct(() => ({
  id: txnIdXdr,
  isCommitted: xdr.bool,
  byHand: xdr.optional(heuristicDecisionXdr),
}))

/** The protocol of a commit among several stores that tolerates a dead store. */
export const CommitProtocol = {
  E3PC: 0,
  THREE_PHASE: 1,
} as const
export type CommitProtocol = (typeof CommitProtocol)[keyof typeof CommitProtocol]
export const commitProtocolXdr: XdrCodec<CommitProtocol> = xdr.enum(CommitProtocol)

export type StorePlaces = readonly StorePlace[]
export const storePlacesXdr: XdrCodec<StorePlaces> = xdr.array(storePlaceXdr, 30)

/** How far a store is with one of them. */
export interface SiteState {
  readonly id: TxnId
  readonly protocol: CommitProtocol
  /** the first one began */
  readonly sites: StorePlaces
  /** which of them this store is */
  readonly self: number
  readonly phase: string
  readonly elected: number
  readonly attempt: number
  /** with its yes */
  readonly prepare: Prepare | null
  /** since 1970, by this store's clock, when it said yes */
  readonly atMs: number
}
export const siteStateXdr: XdrCodec<SiteState> = xdr.struct(() => ({
  id: txnIdXdr,
  protocol: commitProtocolXdr,
  sites: storePlacesXdr,
  self: xdr.uint,
  phase: xdr.string(16),
  elected: xdr.hyperNumber,
  attempt: xdr.hyperNumber,
  prepare: xdr.optional(prepareXdr),
  atMs: xdr.uhyperNumber,
}))

export interface Change {
  readonly txn: Txn
  /** refused unless this lease is held, with this cookie */
  readonly holder: Holder | null
  readonly request: Request | null
}
export const changeXdr: XdrCodec<Change> = xdr.struct(() => ({
  txn: txnXdr,
  holder: xdr.optional(holderXdr),
  request: xdr.optional(requestXdr),
}))

export const PartKind = {
  HEAD: 0,
  LEASES: 1,
  VALUES: 2,
  SAVED_PREPARED: 3,
  SAVED_COMMITTED: 4,
  SAVED_DECIDED: 5,
  SAVED_SITES: 6,
  ORDERS: 7,
  SETTLED: 8,
  MEMBERS: 9,
  SAVED_AUTH: 10,
  SAVED_PREDECESSORS: 11,
  SAVED_DISPLACED: 13,
  SAVED_SAVEPOINTS: 14,
} as const
export type PartKind = (typeof PartKind)[keyof typeof PartKind]
export const partKindXdr: XdrCodec<PartKind> = xdr.enum(PartKind)

export interface SavedHead {
  readonly cluster: bigint
  readonly revision: bigint
  readonly compacted: bigint
}
export const savedHeadXdr: XdrCodec<SavedHead> = xdr.struct(() => ({
  cluster: xdr.hyper,
  revision: xdr.hyper,
  compacted: xdr.hyper,
}))

/** What a key was when a lease with a savepoint first changed it. */
export interface Undo {
  readonly key: Key
  readonly before: KeyValue | null
}
export const undoXdr: XdrCodec<Undo> = xdr.struct(() => ({ key: keyXdr, before: xdr.optional(keyValueXdr) }))

/** The result of a transaction, with the store's revision after it. */
export interface TxnDone {
  readonly revision: bigint
  readonly result: TxnResult
}
export const txnDoneXdr: XdrCodec<TxnDone> = xdr.struct(() => ({ revision: xdr.hyper, result: txnResultXdr }))

export interface Answer {
  readonly number: number
  readonly done: TxnDone
}
export const answerXdr: XdrCodec<Answer> = xdr.struct(() => ({ number: xdr.uhyperNumber, done: txnDoneXdr }))

export interface SavedLease {
  readonly grant: Grant
  readonly undo: readonly Undo[]
  readonly answers: readonly Answer[]
}
export const savedLeaseXdr: XdrCodec<SavedLease> = xdr.struct(() => ({
  grant: grantXdr,
  undo: xdr.array(undoXdr),
  answers: xdr.array(answerXdr),
}))

/** The entry of a named lease whose key was removed or overwritten: see queue.ts. */
export interface DisplacedEntry {
  readonly lease: bigint
  readonly key: Key
  readonly number: bigint
}
export const displacedEntryXdr: XdrCodec<DisplacedEntry> = xdr.struct(() => ({
  lease: xdr.hyper,
  key: keyXdr,
  number: xdr.hyper,
}))

/** How a lease with a savepoint ended. */
export interface SavepointOutcome {
  readonly lease: bigint
  readonly isCommitted: boolean
}
export const savepointOutcomeXdr: XdrCodec<SavepointOutcome> = xdr.struct(() => ({
  lease: xdr.hyper,
  isCommitted: xdr.bool,
}))

/** Of a session: its client sends no change below this number any more. */
export interface SavedSettled {
  readonly session: bigint
  readonly settled: number
}
export const savedSettledXdr: XdrCodec<SavedSettled> = xdr.struct(() => ({
  session: xdr.hyper,
  settled: xdr.uhyperNumber,
}))

/** Of a revision whose changes were not made in the order of their keys: the place of each, key by key. */
export interface SavedOrder {
  readonly revision: bigint
  readonly places: readonly number[]
}
export const savedOrderXdr: XdrCodec<SavedOrder> = xdr.struct(() => ({
  revision: xdr.hyper,
  places: xdr.array(xdr.uint),
}))

/**
 * What a snapshot is made of: the head first, then leases, then every value since the last compaction, by key.
 * - MEMBERS: of a log that several have: see raft.x
 * - SAVED_AUTH: only if a user or role was ever added
 * - SAVED_PREDECESSORS: only if there are any
 */
export type SavedPart =
  | { readonly kind: typeof PartKind.HEAD; readonly head: SavedHead }
  | { readonly kind: typeof PartKind.LEASES; readonly leases: readonly SavedLease[] }
  | { readonly kind: typeof PartKind.VALUES; readonly values: readonly KeyValue[] }
  | { readonly kind: typeof PartKind.SAVED_PREPARED; readonly prepared: readonly Prepare[] }
  | { readonly kind: typeof PartKind.SAVED_COMMITTED; readonly committed: readonly Commit[] }
  | { readonly kind: typeof PartKind.SAVED_DECIDED; readonly decided: readonly DecisionRecord[] }
  | { readonly kind: typeof PartKind.SAVED_SITES; readonly sites: readonly SiteState[] }
  | { readonly kind: typeof PartKind.ORDERS; readonly orders: readonly SavedOrder[] }
  | { readonly kind: typeof PartKind.SAVED_DISPLACED; readonly displaced: readonly DisplacedEntry[] }
  | { readonly kind: typeof PartKind.SAVED_SAVEPOINTS; readonly savepoints: readonly SavepointOutcome[] }
  | { readonly kind: typeof PartKind.SETTLED; readonly settled: readonly SavedSettled[] }
  | { readonly kind: typeof PartKind.MEMBERS; readonly members: Uint8Array }
  | { readonly kind: typeof PartKind.SAVED_AUTH; readonly auth: SavedAuth }
  | { readonly kind: typeof PartKind.SAVED_PREDECESSORS; readonly predecessors: StoreIds }
export const savedPartXdr: XdrCodec<SavedPart> = xdr.union('kind', partKindXdr, () => ({
  [PartKind.HEAD]: { head: savedHeadXdr },
  [PartKind.LEASES]: { leases: xdr.array(savedLeaseXdr) },
  [PartKind.VALUES]: { values: xdr.array(keyValueXdr) },
  [PartKind.SAVED_PREPARED]: { prepared: xdr.array(prepareXdr) },
  [PartKind.SAVED_COMMITTED]: { committed: xdr.array(commitXdr) },
  [PartKind.SAVED_DECIDED]: { decided: xdr.array(decisionRecordXdr) },
  [PartKind.SAVED_SITES]: { sites: xdr.array(siteStateXdr) },
  [PartKind.ORDERS]: { orders: xdr.array(savedOrderXdr) },
  [PartKind.SAVED_DISPLACED]: { displaced: xdr.array(displacedEntryXdr) },
  [PartKind.SAVED_SAVEPOINTS]: { savepoints: xdr.array(savepointOutcomeXdr) },
  [PartKind.SETTLED]: { settled: xdr.array(savedSettledXdr) },
  [PartKind.MEMBERS]: { members: xdr.opaque(65536) },
  [PartKind.SAVED_AUTH]: { auth: savedAuthXdr },
  [PartKind.SAVED_PREDECESSORS]: { predecessors: storeIdsXdr },
}))

/**
 * Why nothing was done: a name of `refusal.ts`, for some with a revision after a space; empty if it was done.
 */
export type Refusal = string
export const refusalXdr: XdrCodec<Refusal> = xdr.string(64)

export type TxnReply =
  { readonly isDone: true; readonly done: TxnDone } | { readonly isDone: false; readonly refusal: Refusal }
export const txnReplyXdr: XdrCodec<TxnReply> = xdr.union('isDone', xdr.bool, () => ({
  true: { done: txnDoneXdr },
  false: { refusal: refusalXdr },
}))

/** A command of several changes, as the log has it. */
export type EncodedBatch = Uint8Array
export const encodedBatchXdr: XdrCodec<EncodedBatch> = xdr.opaque()

export type BatchReplies = readonly TxnReply[]
export const batchRepliesXdr: XdrCodec<BatchReplies> = xdr.array(txnReplyXdr, 1024)

/** A request for an unnamed lease. */
export interface GrantRequest {
  readonly ttlMs: number
  readonly savepoint: boolean
}
export const grantRequestXdr: XdrCodec<GrantRequest> = xdr.struct(() => ({
  ttlMs: xdr.uhyperNumber,
  savepoint: xdr.bool,
}))

export type GrantReply =
  | { readonly isGranted: true; readonly grant: Grant }
  | { readonly isGranted: false; readonly refusal: Refusal }
export const grantReplyXdr: XdrCodec<GrantReply> = xdr.union('isGranted', xdr.bool, () => ({
  true: { grant: grantXdr },
  false: { refusal: refusalXdr },
}))

/** For interfaces that know leases by their number alone: whoever says it holds the lease. */
export interface LeaseRequest {
  readonly lease: bigint
  readonly renews: boolean
}
export const leaseRequestXdr: XdrCodec<LeaseRequest> = xdr.struct(() => ({
  lease: xdr.hyper,
  renews: xdr.bool,
}))

export interface LeaseReply {
  readonly refusal: Refusal
  /** 0: it has ended */
  readonly ttlMs: number
  /** until it ends, if nobody renews it */
  readonly leftMs: number
  /** of the store then */
  readonly revision: bigint
}
export const leaseReplyXdr: XdrCodec<LeaseReply> = xdr.struct(() => ({
  refusal: refusalXdr,
  ttlMs: xdr.uhyperNumber,
  leftMs: xdr.uhyperNumber,
  revision: xdr.hyper,
}))

/** A key after a change and before it. After a removal, `now.createRevision` is 0. */
export interface ChangeOfKey {
  readonly now: KeyValue
  readonly before: KeyValue | null
}
export const changeOfKeyXdr: XdrCodec<ChangeOfKey> = xdr.struct(() => ({
  now: keyValueXdr,
  before: xdr.optional(keyValueXdr),
}))

/** The changes that one revision made to the watched keys. */
export interface ChangesOfRevision {
  readonly revision: bigint
  readonly changes: readonly ChangeOfKey[]
  /** the rest of this revision follows */
  readonly more: boolean
}
export const changesOfRevisionXdr: XdrCodec<ChangesOfRevision> = xdr.struct(() => ({
  revision: xdr.hyper,
  changes: xdr.array(changeOfKeyXdr),
  more: xdr.bool,
}))

/** One request of a watch: the keys, and the revision at which to begin. */
export interface ChangesRequest {
  readonly key: Key
  readonly end: Key
  /** the first revision to report; 0 for the next */
  readonly since: bigint
  /** number of that revision's changes that were already reported */
  readonly skip: number
  /** longest wait for a change, in ms */
  readonly waitMs: number
}
export const changesRequestXdr: XdrCodec<ChangesRequest> = xdr.struct(() => ({
  key: keyXdr,
  end: keyXdr,
  since: xdr.hyper,
  skip: xdr.uint,
  waitMs: xdr.uint,
}))

/** The answer to one request of a watch. */
export interface ChangesTold {
  /** where to go on: the next question's `since` and `skip` */
  readonly next: bigint
  readonly skip: number
  /** none: nothing changed before `next` */
  readonly revisions: readonly ChangesOfRevision[]
}
export const changesToldXdr: XdrCodec<ChangesTold> = xdr.struct(() => ({
  next: xdr.hyper,
  skip: xdr.uint,
  revisions: xdr.array(changesOfRevisionXdr),
}))

export type ChangesReply =
  | { readonly isTold: true; readonly told: ChangesTold }
  | { readonly isTold: false; readonly refusal: Refusal }
export const changesReplyXdr: XdrCodec<ChangesReply> = xdr.union('isTold', xdr.bool, () => ({
  true: { told: changesToldXdr },
  false: { refusal: refusalXdr },
}))

export const Outcome = {
  UNDECIDED: 0,
  COMMITTED: 1,
  ABORTED: 2,
  /** another store is asked, which knows nothing */
  MOVED: 3,
  /** another member of that store knows */
  OTHER_MEMBER: -1,
} as const
export type Outcome = (typeof Outcome)[keyof typeof Outcome]
export const outcomeXdr: XdrCodec<Outcome> = xdr.enum(Outcome)

export interface OutcomeRequest {
  readonly id: TxnId
  readonly coordinator: bigint
}
export const outcomeRequestXdr: XdrCodec<OutcomeRequest> = xdr.struct(() => ({
  id: txnIdXdr,
  coordinator: xdr.hyper,
}))

/** A message of a protocol; what it does not say is empty or 0. */
export interface SiteBody {
  readonly kind: string
  readonly phase: string
  readonly round: number
  readonly attempt: number
}
export const siteBodyXdr: XdrCodec<SiteBody> = xdr.struct(() => ({
  kind: xdr.string(16),
  phase: xdr.string(16),
  round: xdr.hyperNumber,
  attempt: xdr.hyperNumber,
}))

export interface SiteMessage {
  readonly id: TxnId
  readonly protocol: CommitProtocol
  readonly sites: StorePlaces
  readonly from: number
  readonly to: number
  /** with the question for a vote: what is to be done there */
  readonly change: Change | null
  readonly body: SiteBody
}
export const siteMessageXdr: XdrCodec<SiteMessage> = xdr.struct(() => ({
  id: txnIdXdr,
  protocol: commitProtocolXdr,
  sites: storePlacesXdr,
  from: xdr.uint,
  to: xdr.uint,
  change: xdr.optional(changeXdr),
  body: siteBodyXdr,
}))

export interface Among {
  readonly protocol: CommitProtocol
  readonly parts: readonly Part[]
}
export const amongXdr: XdrCodec<Among> = xdr.struct(() => ({
  protocol: commitProtocolXdr,
  parts: xdr.array(partXdr, 30),
}))

export const OpenStage = {
  /** this store said yes, and does not know the decision */
  IN_DOUBT: 0,
  /** a person decided, and the coordinator was not heard yet */
  DECIDED_BY_HAND: 1,
  /** a person decided, and the coordinator otherwise */
  CONTRADICTED: 2,
  /** this store decided to commit, and some participant has not heard it */
  NOTIFYING: 3,
} as const
export type OpenStage = (typeof OpenStage)[keyof typeof OpenStage]
export const openStageXdr: XdrCodec<OpenStage> = xdr.enum(OpenStage)

export type KeyPreview = string
export const keyPreviewXdr: XdrCodec<KeyPreview> = xdr.latin1(200)

/** For people: a transaction that is not over. */
export interface OpenTxn {
  readonly id: TxnId
  readonly stage: OpenStage
  /** false while nobody knows */
  readonly isCommitted: boolean
  readonly coordinator: StorePlace
  readonly ageMs: number
  readonly keys: readonly KeyPreview[]
  readonly keyCount: number
  readonly evidence: string
}
export const openTxnXdr: XdrCodec<OpenTxn> = xdr.struct(() => ({
  id: txnIdXdr,
  stage: openStageXdr,
  isCommitted: xdr.bool,
  coordinator: storePlaceXdr,
  ageMs: xdr.uhyperNumber,
  keys: xdr.array(keyPreviewXdr, 16),
  keyCount: xdr.uint,
  evidence: xdr.string(1000),
}))

export type OpenTxns = readonly OpenTxn[]
export const openTxnsXdr: XdrCodec<OpenTxns> = xdr.array(openTxnXdr, 1000)

export interface Part {
  readonly store: StorePlace
  readonly change: Change
}
export const partXdr: XdrCodec<Part> = xdr.struct(() => ({ store: storePlaceXdr, change: changeXdr }))

export interface Together {
  /** as participants reach it */
  readonly coordinator: StorePlace
  readonly own: Change
  readonly parts: readonly Part[]
}
export const togetherXdr: XdrCodec<Together> = xdr.struct(() => ({
  coordinator: storePlaceXdr,
  own: changeXdr,
  parts: xdr.array(partXdr, 64),
}))

/**
 * Addresses of the members of any stores. The cluster 0 stands for the store that answers at that address.
 */
export type Introduction = readonly StorePlace[]
export const introductionXdr: XdrCodec<Introduction> = xdr.array(storePlaceXdr, 4160)

export interface IntroductionReply {
  readonly refusal: Refusal
  /** of the last decision that the store has recorded; zeros for none */
  readonly latest: TxnId
}
export const introductionReplyXdr: XdrCodec<IntroductionReply> = xdr.struct(() => ({
  refusal: refusalXdr,
  latest: txnIdXdr,
}))

export type JointCommit =
  | { readonly hasCoordinator: true; readonly together: Together }
  | { readonly hasCoordinator: false; readonly among: Among }
export const jointCommitXdr: XdrCodec<JointCommit> = xdr.union('hasCoordinator', xdr.bool, () => ({
  true: { together: togetherXdr },
  false: { among: amongXdr },
}))

/** A transaction whose id the client has drawn, so that it can ask for the outcome. */
export interface Joint {
  readonly id: TxnId
  readonly commit: JointCommit
}
export const jointXdr: XdrCodec<Joint> = xdr.struct(() => ({ id: txnIdXdr, commit: jointCommitXdr }))

export interface ConclusionRequest {
  readonly id: TxnId
  /** the store that the transaction was sent to */
  readonly cluster: bigint
  /** its latest decision before that */
  readonly since: TxnId
}
export const conclusionRequestXdr: XdrCodec<ConclusionRequest> = xdr.struct(() => ({
  id: txnIdXdr,
  cluster: xdr.hyper,
  since: txnIdXdr,
}))

/** For people: a lease that has keys. */
export interface LeaseSummary {
  readonly lease: bigint
  readonly ttlMs: number
  /** until it ends, if nobody renews it */
  readonly leftMs: number
  readonly keys: readonly KeyPreview[]
  readonly keyCount: number
}
export const leaseSummaryXdr: XdrCodec<LeaseSummary> = xdr.struct(() => ({
  lease: xdr.hyper,
  ttlMs: xdr.uhyperNumber,
  leftMs: xdr.uhyperNumber,
  keys: xdr.array(keyPreviewXdr, 16),
  keyCount: xdr.uint,
}))

export interface LeasesReply {
  readonly leases: readonly LeaseSummary[]
  readonly others: number
}
export const leasesReplyXdr: XdrCodec<LeasesReply> = xdr.struct(() => ({
  leases: xdr.array(leaseSummaryXdr, 1000),
  others: xdr.uint,
}))

/** Of a member that does not lead: its name alone. */
export interface StoreStatus {
  readonly cluster: bigint
  readonly name: string
  readonly revision: bigint
  readonly compacted: bigint
  readonly keys: bigint
  readonly leases: bigint
}
export const storeStatusXdr: XdrCodec<StoreStatus> = xdr.struct(() => ({
  cluster: xdr.hyper,
  name: xdr.string(255),
  revision: xdr.hyper,
  compacted: xdr.hyper,
  keys: xdr.hyper,
  leases: xdr.hyper,
}))

/** Who answers its clients; none while they elect one, or in one that waits to be founded. */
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
  /** entries that it does not have, as the leader knows */
  readonly behind: number
  /** it does not answer the leader */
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
  /** where the others reach it; empty if it is alone */
  readonly address: string
  readonly port: number
  readonly stage: MemberStage
  readonly term: number
  readonly members: readonly MemberInfo[]
  /** where their quorum device is; empty for none */
  readonly witness: string
  /** it does not answer the leader */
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
  /** the place of a quorum device, as its address; empty for none */
  SET_WITNESS: 3,
} as const
export type MemberAction = (typeof MemberAction)[keyof typeof MemberAction]
export const memberActionXdr: XdrCodec<MemberAction> = xdr.enum(MemberAction)

/**
 * To remove a member or let it lead, `name` is its ID in hexadecimal, or a name or address that fits no other member.
 */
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

/** The records are left out if the caller has this revision already. */
export interface PeopleSeen {
  readonly refusal: Refusal
  readonly revision: bigint
  readonly records: PeopleRecords | null
}
export const peopleSeenXdr: XdrCodec<PeopleSeen> = xdr.struct(() => ({
  refusal: refusalXdr,
  revision: xdr.hyper,
  records: xdr.optional(peopleRecordsXdr),
}))

/** The undo list of a savepoint only grows, so a caller asks for the entries after those that it has. */
export interface UndoCount {
  readonly lease: bigint
  readonly count: number
}
export const undoCountXdr: XdrCodec<UndoCount> = xdr.struct(() => ({ lease: xdr.hyper, count: xdr.uint }))

export type UndoCounts = readonly UndoCount[]
export const undoCountsXdr: XdrCodec<UndoCounts> = xdr.array(undoCountXdr)

export interface OpenSavepoint {
  readonly lease: bigint
  readonly undo: readonly Undo[]
}
export const openSavepointXdr: XdrCodec<OpenSavepoint> = xdr.struct(() => ({
  lease: xdr.hyper,
  undo: xdr.array(undoXdr),
}))

export interface SavepointsSeen {
  readonly refusal: Refusal
  /** at which these are all savepoints that have changed keys */
  readonly revision: bigint
  readonly savepoints: readonly OpenSavepoint[]
  /** some entries did not fit */
  readonly more: boolean
}
export const savepointsSeenXdr: XdrCodec<SavepointsSeen> = xdr.struct(() => ({
  refusal: refusalXdr,
  revision: xdr.hyper,
  savepoints: xdr.array(openSavepointXdr),
  more: xdr.bool,
}))

export const STORE = 544239105
export const STORE_V1 = 1

/** The procedures of version 1 of STORE. */
export const storeV1Procedures = rpcProcedures(544239105, 1, {
  txn: [1, 'STORE_TXN', changeXdr, txnReplyXdr],
  grant: [2, 'STORE_GRANT', grantRequestXdr, grantReplyXdr],
  renew: [3, 'STORE_RENEW', holderXdr, xdr.hyperNumber, 'idempotent'],
  release: [4, 'STORE_RELEASE', holderXdr, refusalXdr],
  compact: [5, 'STORE_COMPACT', xdr.hyper, refusalXdr],
  changes: [6, 'STORE_CHANGES', changesRequestXdr, changesReplyXdr, 'idempotent'],
  status: [7, 'STORE_STATUS', xdr.void, storeStatusXdr, 'idempotent'],
  together: [8, 'STORE_TOGETHER', togetherXdr, txnReplyXdr],
  prepare: [9, 'STORE_PREPARE', prepareXdr, refusalXdr, 'idempotent'],
  check: [10, 'STORE_CHECK', prepareXdr, refusalXdr, 'idempotent'],
  decide: [11, 'STORE_DECIDE', decideXdr, refusalXdr, 'idempotent'],
  outcome: [12, 'STORE_OUTCOME', outcomeRequestXdr, outcomeXdr, 'idempotent'],
  openTxns: [13, 'STORE_OPEN_TXNS', xdr.void, openTxnsXdr, 'idempotent'],
  leases: [14, 'STORE_LEASES', xdr.void, leasesReplyXdr, 'idempotent'],
  revoke: [15, 'STORE_REVOKE', xdr.hyper, refusalXdr],
  site: [16, 'STORE_SITE', siteMessageXdr, refusalXdr, 'idempotent'],
  among: [17, 'STORE_AMONG', amongXdr, refusalXdr],
  leader: [18, 'STORE_LEADER', xdr.void, leaderReplyXdr, 'idempotent'],
  members: [19, 'STORE_MEMBERS', xdr.void, membersReplyXdr, 'idempotent'],
  found: [20, 'STORE_FOUND', xdr.void, refusalXdr],
  changeMembers: [21, 'STORE_CHANGE_MEMBERS', memberRequestXdr, refusalXdr],
  changeAll: [22, 'STORE_CHANGE_ALL', encodedBatchXdr, batchRepliesXdr],
  lease: [23, 'STORE_LEASE', leaseRequestXdr, leaseReplyXdr, 'idempotent'],
  grantAs: [24, 'STORE_GRANT_AS', grantXdr, grantReplyXdr, 'idempotent'],
  jump: [25, 'STORE_JUMP', xdr.hyper, refusalXdr],
  people: [26, 'STORE_PEOPLE', xdr.hyper, peopleSeenXdr, 'idempotent'],
  changePeople: [27, 'STORE_CHANGE_PEOPLE', authCommandXdr, refusalXdr],
  predecessors: [28, 'STORE_PREDECESSORS', xdr.void, storeIdsXdr, 'idempotent'],
  succeed: [29, 'STORE_SUCCEED', storeIdsXdr, refusalXdr, 'idempotent'],
  introduce: [30, 'STORE_INTRODUCE', introductionXdr, introductionReplyXdr, 'idempotent'],
  joint: [31, 'STORE_JOINT', jointXdr, refusalXdr],
  conclude: [32, 'STORE_CONCLUDE', conclusionRequestXdr, outcomeXdr, 'idempotent'],
  savepoints: [33, 'STORE_SAVEPOINTS', undoCountsXdr, savepointsSeenXdr, 'idempotent'],
})

/** Calls version 1 of STORE: each method is a procedure on the other side. */
export interface StoreV1Client {
  txn(argument: Change, options?: RpcCallOptions): Promise<TxnReply>
  grant(argument: GrantRequest, options?: RpcCallOptions): Promise<GrantReply>
  /** milliseconds left; 0: ended; -1: another member answers */
  renew(argument: Holder, options?: RpcCallOptions): Promise<number>
  /** finished: what was changed under it stays */
  release(argument: Holder, options?: RpcCallOptions): Promise<Refusal>
  compact(argument: bigint, options?: RpcCallOptions): Promise<Refusal>
  changes(argument: ChangesRequest, options?: RpcCallOptions): Promise<ChangesReply>
  status(options?: RpcCallOptions): Promise<StoreStatus>
  /** coordinates a transaction over several stores */
  together(argument: Together, options?: RpcCallOptions): Promise<TxnReply>
  /** empty: yes */
  prepare(argument: Prepare, options?: RpcCallOptions): Promise<Refusal>
  /** whether a part that only reads still holds */
  check(argument: Prepare, options?: RpcCallOptions): Promise<Refusal>
  decide(argument: Decide, options?: RpcCallOptions): Promise<Refusal>
  /** of what that store coordinates, or has heard */
  outcome(argument: OutcomeRequest, options?: RpcCallOptions): Promise<Outcome>
  openTxns(options?: RpcCallOptions): Promise<OpenTxns>
  leases(options?: RpcCallOptions): Promise<LeasesReply>
  /** ends a lease whose holder has not finished */
  revoke(argument: bigint, options?: RpcCallOptions): Promise<Refusal>
  /** empty: heard, and kept */
  site(argument: SiteMessage, options?: RpcCallOptions): Promise<Refusal>
  /** empty: committed */
  among(argument: Among, options?: RpcCallOptions): Promise<Refusal>
  leader(options?: RpcCallOptions): Promise<LeaderReply>
  members(options?: RpcCallOptions): Promise<MembersReply>
  /** begins a new store, which has this member alone */
  found(options?: RpcCallOptions): Promise<Refusal>
  /** asks the leader */
  changeMembers(argument: MemberRequest, options?: RpcCallOptions): Promise<Refusal>
  /** each by itself; "locked" without a pause */
  changeAll(argument: EncodedBatch, options?: RpcCallOptions): Promise<BatchReplies>
  lease(argument: LeaseRequest, options?: RpcCallOptions): Promise<LeaseReply>
  /** its client chose the number, and the cookie by which a copy is known */
  grantAs(argument: Grant, options?: RpcCallOptions): Promise<GrantReply>
  /** goes on at this revision, as after a backup was loaded */
  jump(argument: bigint, options?: RpcCallOptions): Promise<Refusal>
  /** takes the revision that the caller has; -1 for none */
  people(argument: bigint, options?: RpcCallOptions): Promise<PeopleSeen>
  changePeople(argument: AuthCommand, options?: RpcCallOptions): Promise<Refusal>
  /** any member answers, as far as it has applied the log */
  predecessors(options?: RpcCallOptions): Promise<StoreIds>
  /** replaces the predecessors */
  succeed(argument: StoreIds, options?: RpcCallOptions): Promise<Refusal>
  introduce(argument: Introduction, options?: RpcCallOptions): Promise<IntroductionReply>
  /** empty: committed */
  joint(argument: Joint, options?: RpcCallOptions): Promise<Refusal>
  /** aborts a transaction that has not arrived */
  conclude(argument: ConclusionRequest, options?: RpcCallOptions): Promise<Outcome>
  savepoints(argument: UndoCounts, options?: RpcCallOptions): Promise<SavepointsSeen>
}
export const StoreV1Client = rpcClientClass<StoreV1Client>('StoreV1Client', storeV1Procedures)

/** The methods that a server of version 1 of STORE implements. */
export interface StoreV1Service {
  txn(argument: Change, context: RpcContext): Awaitable<TxnReply>
  grant(argument: GrantRequest, context: RpcContext): Awaitable<GrantReply>
  /** milliseconds left; 0: ended; -1: another member answers */
  renew(argument: Holder, context: RpcContext): Awaitable<number>
  /** finished: what was changed under it stays */
  release(argument: Holder, context: RpcContext): Awaitable<Refusal>
  compact(argument: bigint, context: RpcContext): Awaitable<Refusal>
  changes(argument: ChangesRequest, context: RpcContext): Awaitable<ChangesReply>
  status(context: RpcContext): Awaitable<StoreStatus>
  /** coordinates a transaction over several stores */
  together(argument: Together, context: RpcContext): Awaitable<TxnReply>
  /** empty: yes */
  prepare(argument: Prepare, context: RpcContext): Awaitable<Refusal>
  /** whether a part that only reads still holds */
  check(argument: Prepare, context: RpcContext): Awaitable<Refusal>
  decide(argument: Decide, context: RpcContext): Awaitable<Refusal>
  /** of what that store coordinates, or has heard */
  outcome(argument: OutcomeRequest, context: RpcContext): Awaitable<Outcome>
  openTxns(context: RpcContext): Awaitable<OpenTxns>
  leases(context: RpcContext): Awaitable<LeasesReply>
  /** ends a lease whose holder has not finished */
  revoke(argument: bigint, context: RpcContext): Awaitable<Refusal>
  /** empty: heard, and kept */
  site(argument: SiteMessage, context: RpcContext): Awaitable<Refusal>
  /** empty: committed */
  among(argument: Among, context: RpcContext): Awaitable<Refusal>
  leader(context: RpcContext): Awaitable<LeaderReply>
  members(context: RpcContext): Awaitable<MembersReply>
  /** begins a new store, which has this member alone */
  found(context: RpcContext): Awaitable<Refusal>
  /** asks the leader */
  changeMembers(argument: MemberRequest, context: RpcContext): Awaitable<Refusal>
  /** each by itself; "locked" without a pause */
  changeAll(argument: EncodedBatch, context: RpcContext): Awaitable<BatchReplies>
  lease(argument: LeaseRequest, context: RpcContext): Awaitable<LeaseReply>
  /** its client chose the number, and the cookie by which a copy is known */
  grantAs(argument: Grant, context: RpcContext): Awaitable<GrantReply>
  /** goes on at this revision, as after a backup was loaded */
  jump(argument: bigint, context: RpcContext): Awaitable<Refusal>
  /** takes the revision that the caller has; -1 for none */
  people(argument: bigint, context: RpcContext): Awaitable<PeopleSeen>
  changePeople(argument: AuthCommand, context: RpcContext): Awaitable<Refusal>
  /** any member answers, as far as it has applied the log */
  predecessors(context: RpcContext): Awaitable<StoreIds>
  /** replaces the predecessors */
  succeed(argument: StoreIds, context: RpcContext): Awaitable<Refusal>
  introduce(argument: Introduction, context: RpcContext): Awaitable<IntroductionReply>
  /** empty: committed */
  joint(argument: Joint, context: RpcContext): Awaitable<Refusal>
  /** aborts a transaction that has not arrived */
  conclude(argument: ConclusionRequest, context: RpcContext): Awaitable<Outcome>
  savepoints(argument: UndoCounts, context: RpcContext): Awaitable<SavepointsSeen>
}
/** The dispatch table of version 1 of STORE, to be registered with a server. */
export function storeV1Service(service: StoreV1Service): RpcService {
  return rpcService('STORE', 544239105, 1, storeV1Procedures, service)
}
