/// <reference types="node" preserve="true" />
/**
 * `putnext/member` lets the members of a cluster share work. One member is the master, which assigns the pieces of work
 * to the members. See docs/distributed/cluster-services.md#share-work-among-members.
 */

export { type Assigned, type AssignmentRule, balanced, type Taker } from './assign.ts'
export { Member, type MemberOptions } from './member.ts'
export type { Delegate, Seat, View } from './member-types.ts'
export type { Piece } from './piece.ts'
export type { Program } from './worker.ts'
