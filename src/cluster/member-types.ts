// Made from member.x by putnext rpcgen. Edits are lost when it runs again.
export const NAME_BYTES = 63
export const MEMBERS = 256
export const GROUPS = 64

export type Name = string

/** Work of this group is done here. */
export interface Served {
  readonly group: Name
  readonly weight: number
}

/** here/NAME: written by the member itself. It ends with the member's lease. */
export interface Presence {
  readonly address: string
  readonly heartbeatMs: number
  /** of heartbeats, as it was last told; 0 if it was not yet */
  readonly latencyUs: number
  /** gives its work away, and goes then */
  readonly isLeaving: boolean
  readonly serves: readonly Served[]
}

export interface Seat {
  readonly name: Name
  readonly address: string
  readonly incarnation: bigint
}

/** This member decides instead of the master who does the work of a group. */
export interface Delegate {
  readonly group: Name
  readonly member: bigint
}

/** view: one follows the other, and each has the next number. */
export interface View {
  readonly number: number
  /** in the order of their coming */
  readonly members: readonly Seat[]
  readonly master: bigint
  readonly delegates: readonly Delegate[]
}

/** work/GROUP/NAME */
export interface Piece {
  /** 0 before the first one */
  readonly owner: bigint
  /** larger for each owner: what a `Fence` checks */
  readonly number: bigint
  /** the owner gives it to this member when it has stopped; 0 for nobody */
  readonly next: bigint
  /** the owner removes it when it has stopped */
  readonly isOver: boolean
}

/** drops/NAME: ends when the member was well for a while. */
export interface Drops {
  readonly count: number
  readonly last: bigint
}
