// Made from raft.x by putnext rpcgen. Edits are lost when it runs again.
export const MEMBERS = 64
export const ENTRIES = 65536
export const ENTRY_BYTES = 8388608
/** Of a snapshot, in one message. */
export const PIECE_BYTES = 1048576

export interface Entry {
  readonly term: number
  readonly data: Uint8Array
}

export interface Member {
  readonly id: bigint
  readonly name: string
  readonly address: string
  readonly port: number
}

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

/** Who decides. While one group takes over from another, a majority of each is needed. */
export interface Members {
  /** everybody who gets the log */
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
  RAFT_WHOLE: 7,
} as const
export type RaftKind = (typeof RaftKind)[keyof typeof RaftKind]

export interface AskVote {
  readonly lastIndex: number
  readonly lastTerm: number
  /** the leader asked for it: nobody has to be loyal to it */
  readonly isTransfer: boolean
}

export interface Append {
  readonly previousIndex: number
  readonly previousTerm: number
  readonly commit: number
  /** the answer repeats it: who confirms this round confirms the leader */
  readonly round: number
  readonly entries: readonly Entry[]
}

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

/** - RAFT_WHOLE: as the member said */
export type RaftBody =
  | { readonly kind: typeof RaftKind.RAFT_PRE_VOTE; readonly preVote: AskVote }
  | { readonly kind: typeof RaftKind.RAFT_PRE_VOTED; readonly preVoted: boolean }
  | { readonly kind: typeof RaftKind.RAFT_VOTE; readonly vote: AskVote }
  | { readonly kind: typeof RaftKind.RAFT_VOTED; readonly voted: boolean }
  | { readonly kind: typeof RaftKind.RAFT_APPEND; readonly append: Append }
  | { readonly kind: typeof RaftKind.RAFT_APPENDED; readonly appended: Appended }
  | { readonly kind: typeof RaftKind.RAFT_TIMEOUT_NOW }
  | { readonly kind: typeof RaftKind.RAFT_WHOLE; readonly forgot: number }

export interface RaftMessage {
  readonly from: bigint
  readonly to: bigint
  /** of the sender; of a pre-vote: the one that it would begin */
  readonly term: number
  readonly body: RaftBody
}

export interface Say {
  readonly cluster: bigint
  /** one that was just added knows nobody yet */
  readonly from: Member
  readonly messages: readonly RaftMessage[]
}

/** A piece of a snapshot, in order. The first has the number 0. */
export interface Piece {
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

export const Heard = {
  HEARD: 0,
  OTHER_CLUSTER: 1,
  NOT_A_MEMBER: 2,
  OUT_OF_ORDER: 3,
  /** of a snapshot */
  HAS_ALL: 4,
} as const
export type Heard = (typeof Heard)[keyof typeof Heard]

export interface Said {
  readonly heard: Heard
  readonly messages: readonly RaftMessage[]
}
