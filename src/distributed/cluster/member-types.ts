// Made from member.x by putnext rpcgen. Edits are lost when it runs again.
import { type XdrCodec, xdr } from '../rpc/xdr/index.ts'

export const NAME_BYTES = 63
export const MEMBERS = 256
export const GROUPS = 64

export type Name = string
export const nameXdr: XdrCodec<Name> = xdr.string(63)

/** Work of this group is done here. */
export interface ServedGroup {
  readonly group: Name
  readonly weight: number
}
export const servedGroupXdr: XdrCodec<ServedGroup> = xdr.struct(() => ({ group: nameXdr, weight: xdr.uint }))

/** here/NAME: written by the member itself. It ends with the member's lease. */
export interface Presence {
  readonly address: string
  readonly heartbeatMs: number
  /** of heartbeats, as it was last told; 0 if it was not yet */
  readonly latencyUs: number
  /** gives its work away, and goes then */
  readonly isLeaving: boolean
  readonly serves: readonly ServedGroup[]
}
export const presenceXdr: XdrCodec<Presence> = xdr.struct(() => ({
  address: xdr.string(64),
  heartbeatMs: xdr.uint,
  latencyUs: xdr.uint,
  isLeaving: xdr.bool,
  serves: xdr.array(servedGroupXdr, 64),
}))

/** A member in the view of a cluster. Its incarnation changes each time that it joins. */
export interface Seat {
  readonly name: Name
  readonly address: string
  readonly incarnation: bigint
}
export const seatXdr: XdrCodec<Seat> = xdr.struct(() => ({
  name: nameXdr,
  address: xdr.string(64),
  incarnation: xdr.hyper,
}))

/** The member that assigns the work of a group, in place of the master. */
export interface Delegate {
  readonly group: Name
  readonly member: bigint
}
export const delegateXdr: XdrCodec<Delegate> = xdr.struct(() => ({ group: nameXdr, member: xdr.hyper }))

/** view: one follows the other, and each has the next number. */
export interface View {
  readonly number: number
  /** in the order of their coming */
  readonly members: readonly Seat[]
  readonly master: bigint
  readonly delegates: readonly Delegate[]
}
export const viewXdr: XdrCodec<View> = xdr.struct(() => ({
  number: xdr.uhyperNumber,
  members: xdr.array(seatXdr, 256),
  master: xdr.hyper,
  delegates: xdr.array(delegateXdr, 64),
}))

/** work/GROUP/NAME */
export interface PieceAssignment {
  /** 0 before the first one */
  readonly owner: bigint
  /** larger for each owner: what a `Fence` checks */
  readonly number: bigint
  /** the owner gives it to this member when it has stopped; 0 for nobody */
  readonly next: bigint
  /** the owner removes it when it has stopped */
  readonly isOver: boolean
}
export const pieceAssignmentXdr: XdrCodec<PieceAssignment> = xdr.struct(() => ({
  owner: xdr.hyper,
  number: xdr.hyper,
  next: xdr.hyper,
  isOver: xdr.bool,
}))

/** drops/NAME: ends when the member was well for a while. */
export interface DropCount {
  readonly count: number
  readonly last: bigint
}
export const dropCountXdr: XdrCodec<DropCount> = xdr.struct(() => ({ count: xdr.uint, last: xdr.hyper }))
