// Made from store.x by putnext rpcgen. Edits are lost when it runs again.
export const KEY_BYTES = 65536
/** With what it was before, a value fits into one message. */
export const VALUE_BYTES = 1572864
/** Of one transaction. */
export const OPERATIONS = 65536
export const COOKIE_BYTES = 16
export const AT_ONCE = 1024
export const TXN_ID_BYTES = 16
export const PARTICIPANTS = 64
export const SITES = 30
export const OPEN_TOLD = 1000
export const KEYS_TOLD = 16
export const KEY_TOLD_BYTES = 200
export const LEASES_TOLD = 1000

export type Key = string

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

export const SortOrder = {
  SORT_NONE: 0,
  SORT_ASCENDING: 1,
  SORT_DESCENDING: 2,
} as const
export type SortOrder = (typeof SortOrder)[keyof typeof SortOrder]

export const SortTarget = {
  SORT_KEY: 0,
  SORT_CHANGES: 1,
  SORT_CREATE: 2,
  SORT_MOD: 3,
  SORT_VALUE: 4,
} as const
export type SortTarget = (typeof SortTarget)[keyof typeof SortTarget]

export interface Range {
  readonly key: Key
  /** empty: this key alone; "\0": all from it on; else all before `end` */
  readonly end: Key
  /** 0 for none */
  readonly limit: bigint
  /** stop, and count, when the answer has so many; 0 for never. Only in the order of keys */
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

export interface Remove {
  readonly key: Key
  /** as in a range */
  readonly end: Key
  readonly previous: boolean
}

export const Comparison = {
  EQUAL: 0,
  GREATER: 1,
  LESS: 2,
  NOT_EQUAL: 3,
} as const
export type Comparison = (typeof Comparison)[keyof typeof Comparison]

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

export const OperationKind = {
  RANGE: 0,
  PUT: 1,
  REMOVE: 2,
  TXN: 3,
} as const
export type OperationKind = (typeof OperationKind)[keyof typeof OperationKind]

export type Operation =
  | { readonly kind: typeof OperationKind.RANGE; readonly range: Range }
  | { readonly kind: typeof OperationKind.PUT; readonly put: Put }
  | { readonly kind: typeof OperationKind.REMOVE; readonly remove: Remove }
  | { readonly kind: typeof OperationKind.TXN; readonly txn: Txn }

/** Done as one, with one revision: `success` if all comparisons hold, else `failure`. */
export interface Txn {
  readonly compares: readonly Compare[]
  readonly success: readonly Operation[]
  readonly failure: readonly Operation[]
}

export interface RangeResult {
  readonly values: readonly KeyValue[]
  /** `limit` or `bytes` left some out */
  readonly more: boolean
  /** in the range, without limit and filters; up to where `bytes` ended it */
  readonly count: bigint
}

export interface PutResult {
  readonly previous: KeyValue | null
}

export interface RemoveResult {
  readonly removed: bigint
  readonly previous: readonly KeyValue[]
}

export type OperationResult =
  | { readonly kind: typeof OperationKind.RANGE; readonly range: RangeResult }
  | { readonly kind: typeof OperationKind.PUT; readonly put: PutResult }
  | { readonly kind: typeof OperationKind.REMOVE; readonly remove: RemoveResult }
  | { readonly kind: typeof OperationKind.TXN; readonly txn: TxnResult }

export interface TxnResult {
  readonly succeeded: boolean
  readonly results: readonly OperationResult[]
}

/** Shows that its sender holds a lease. */
export interface Holder {
  readonly lease: bigint
  readonly cookie: Uint8Array
}

/** A lease lasts as long as somebody renews it; then its keys are removed. */
export interface Grant {
  readonly lease: bigint
  readonly ttlMs: number
  readonly cookie: Uint8Array
  /** if it ends unfinished, what was changed under it returns to what it was */
  readonly savepoint: boolean
}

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
} as const
export type CommandKind = (typeof CommandKind)[keyof typeof CommandKind]

/**
 * What a store's log holds. It is never changed, only extended.
 * - REVOKE: ended before its holder finished
 * - FINISH: by its holder
 * - FORGET: all participants have heard of a commit
 * - FOUND: who this store is, wherever it moves
 * - SEVERAL: each by itself: what one is refused for does not concern the others
 * - JUMP: the revision from here on, if it is later; all before it is compacted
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

export type TxnId = Uint8Array

/** Where a store is reached. The cluster tells who it is: another store may have this address one day. */
export interface StorePlace {
  readonly cluster: bigint
  readonly name: string
  readonly address: string
  readonly port: number
}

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

export interface Decide {
  readonly id: TxnId
  readonly participant: bigint
  readonly isCommitted: boolean
  readonly byHand: boolean
}

/** The coordinator's decision, with its own part. Of an abort it writes nothing. */
export interface Commit {
  readonly id: TxnId
  readonly change: Change
  readonly participants: readonly StorePlace[]
  /** since 1970, by the coordinator's clock */
  readonly atMs: number
}

/** A person decided, and the coordinator has not said the same. */
export interface ByHand {
  readonly coordinator: StorePlace
  readonly atMs: number
  readonly isContradicted: boolean
}

/** What a participant heard. Whatever else comes for this transaction comes late. */
export interface Decided {
  readonly id: TxnId
  readonly isCommitted: boolean
  readonly byHand: ByHand | null
}

export const CommitProtocol = {
  E3PC: 0,
  THREE_PHASE: 1,
} as const
export type CommitProtocol = (typeof CommitProtocol)[keyof typeof CommitProtocol]

export type StorePlaces = readonly StorePlace[]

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

export interface Change {
  readonly txn: Txn
  /** refused unless this lease is held, with this cookie */
  readonly holder: Holder | null
  readonly request: Request | null
}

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
} as const
export type PartKind = (typeof PartKind)[keyof typeof PartKind]

export interface SavedHead {
  readonly cluster: bigint
  readonly revision: bigint
  readonly compacted: bigint
}

/** What a key was when a lease with a savepoint first changed it. */
export interface Undo {
  readonly key: Key
  readonly before: KeyValue | null
}

export interface TxnDone {
  readonly revision: bigint
  readonly result: TxnResult
}

export interface Answer {
  readonly number: number
  readonly done: TxnDone
}

export interface SavedLease {
  readonly grant: Grant
  readonly undo: readonly Undo[]
  readonly answers: readonly Answer[]
}

/** Of a session: its client sends no change below this number any more. */
export interface SavedSettled {
  readonly session: bigint
  readonly settled: number
}

/** Of a revision whose changes were not made in the order of their keys: the place of each, key by key. */
export interface SavedOrder {
  readonly revision: bigint
  readonly places: readonly number[]
}

/**
 * What a snapshot is made of: the head first, then leases, then every value since the last compaction, by key.
 * - MEMBERS: of a log that several have: see raft.x
 */
export type SavedPart =
  | { readonly kind: typeof PartKind.HEAD; readonly head: SavedHead }
  | { readonly kind: typeof PartKind.LEASES; readonly leases: readonly SavedLease[] }
  | { readonly kind: typeof PartKind.VALUES; readonly values: readonly KeyValue[] }
  | { readonly kind: typeof PartKind.SAVED_PREPARED; readonly prepared: readonly Prepare[] }
  | { readonly kind: typeof PartKind.SAVED_COMMITTED; readonly committed: readonly Commit[] }
  | { readonly kind: typeof PartKind.SAVED_DECIDED; readonly decided: readonly Decided[] }
  | { readonly kind: typeof PartKind.SAVED_SITES; readonly sites: readonly SiteState[] }
  | { readonly kind: typeof PartKind.ORDERS; readonly orders: readonly SavedOrder[] }
  | { readonly kind: typeof PartKind.SETTLED; readonly settled: readonly SavedSettled[] }
  | { readonly kind: typeof PartKind.MEMBERS; readonly members: Uint8Array }

/**
 * Why nothing was done: a name of `refusal.ts`, for some with a revision after a space; empty if it was done.
 */
export type Refusal = string

export type TxnReply =
  | { readonly isDone: true; readonly done: TxnDone }
  | { readonly isDone: false; readonly refusal: Refusal }

/** A command of several changes, as the log has it. */
export type ChangesAtOnce = Uint8Array

export type RepliesAtOnce = readonly TxnReply[]

export interface GrantRequest {
  readonly ttlMs: number
  readonly savepoint: boolean
}

export type GrantReply =
  | { readonly isGranted: true; readonly grant: Grant }
  | { readonly isGranted: false; readonly refusal: Refusal }

/** For interfaces that know leases by their number alone: whoever says it holds the lease. */
export interface LeaseQuestion {
  readonly lease: bigint
  readonly renews: boolean
}

export interface LeaseSeen {
  readonly refusal: Refusal
  /** 0: it has ended */
  readonly ttlMs: number
  /** until it ends, if nobody renews it */
  readonly leftMs: number
  /** of the store then */
  readonly revision: bigint
}

export interface ChangeOfKey {
  readonly now: KeyValue
  readonly before: KeyValue | null
}

export interface ChangesOfRevision {
  readonly revision: bigint
  readonly changes: readonly ChangeOfKey[]
  /** the rest of this revision follows */
  readonly more: boolean
}

export interface ChangesRequest {
  readonly key: Key
  readonly end: Key
  /** the first revision to be told of; 0 for the next */
  readonly since: bigint
  /** changes of it that were told before */
  readonly skip: number
  /** how long to wait for something to tell */
  readonly waitMs: number
}

export interface ChangesTold {
  /** where to go on: the next question's `since` and `skip` */
  readonly next: bigint
  readonly skip: number
  /** none: nothing changed before `next` */
  readonly revisions: readonly ChangesOfRevision[]
}

export type ChangesReply =
  | { readonly isTold: true; readonly told: ChangesTold }
  | { readonly isTold: false; readonly refusal: Refusal }

export const Outcome = {
  UNDECIDED: 0,
  COMMITTED: 1,
  ABORTED: 2,
  /** another store is asked, which knows nothing */
  MOVED: 3,
  /** another member of that store knows */
  ELSEWHERE: -1,
} as const
export type Outcome = (typeof Outcome)[keyof typeof Outcome]

export interface OutcomeRequest {
  readonly id: TxnId
  readonly coordinator: bigint
}

/** A message of a protocol; what it does not say is empty or 0. */
export interface SiteSays {
  readonly kind: string
  readonly phase: string
  readonly round: number
  readonly attempt: number
}

export interface SiteMessage {
  readonly id: TxnId
  readonly protocol: CommitProtocol
  readonly sites: StorePlaces
  readonly from: number
  readonly to: number
  /** with the question for a vote: what is to be done there */
  readonly change: Change | null
  readonly says: SiteSays
}

export interface Among {
  readonly protocol: CommitProtocol
  readonly parts: readonly Part[]
}

export const OpenStage = {
  /** this store said yes, and does not know the decision */
  IN_DOUBT: 0,
  /** a person decided, and the coordinator was not heard yet */
  DECIDED_BY_HAND: 1,
  /** a person decided, and the coordinator otherwise */
  CONTRADICTED: 2,
  /** this store decided to commit, and some participant has not heard it */
  TELLING: 3,
} as const
export type OpenStage = (typeof OpenStage)[keyof typeof OpenStage]

export type KeyTold = string

/** For people: a transaction that is not over. */
export interface OpenTxn {
  readonly id: TxnId
  readonly stage: OpenStage
  /** false while nobody knows */
  readonly isCommitted: boolean
  readonly coordinator: StorePlace
  readonly ageMs: number
  readonly keys: readonly KeyTold[]
  readonly keyCount: number
  readonly evidence: string
}

export type OpenTxns = readonly OpenTxn[]

export interface Part {
  readonly store: StorePlace
  readonly change: Change
}

export interface Together {
  /** as participants reach it */
  readonly coordinator: StorePlace
  readonly own: Change
  readonly parts: readonly Part[]
}

/** For people: a lease that has keys. */
export interface LeaseTold {
  readonly lease: bigint
  readonly ttlMs: number
  /** until it ends, if nobody renews it */
  readonly leftMs: number
  readonly keys: readonly KeyTold[]
  readonly keyCount: number
}

export interface LeasesTold {
  readonly leases: readonly LeaseTold[]
  readonly others: number
}

/** Of a member that does not lead: its name alone. */
export interface StoreStatus {
  readonly cluster: bigint
  readonly name: string
  readonly revision: bigint
  readonly compacted: bigint
  readonly keys: bigint
  readonly leases: bigint
}

/** Who answers its clients; none while they elect one, or in one that waits to be founded. */
export interface LeaderTold {
  readonly address: string
  readonly port: number
}

export interface MemberTold {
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

export const MemberStage = {
  ALONE: 0,
  WAITING: 1,
  FOLLOWING: 2,
  LEADING: 3,
} as const
export type MemberStage = (typeof MemberStage)[keyof typeof MemberStage]

export interface MembersTold {
  readonly cluster: bigint
  readonly self: bigint
  readonly name: string
  /** where the others reach it; empty if it is alone */
  readonly address: string
  readonly port: number
  readonly stage: MemberStage
  readonly term: number
  readonly members: readonly MemberTold[]
  /** where their quorum device is; empty for none */
  readonly witness: string
  /** it does not answer the leader */
  readonly witnessSilent: boolean
}

export const MemberWish = {
  ADD_MEMBER: 0,
  REMOVE_MEMBER: 1,
  LEAD_NEXT: 2,
  /** the place of a quorum device, as its address; empty for none */
  SET_WITNESS: 3,
} as const
export type MemberWish = (typeof MemberWish)[keyof typeof MemberWish]

export interface MemberRequest {
  readonly wish: MemberWish
  readonly name: string
  readonly address: string
  readonly port: number
}
