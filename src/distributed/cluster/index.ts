/// <reference types="node" preserve="true" />
export { type Assigned, type AssignmentRule, balanced, type Taker } from './assign.ts'
export { Member, type MemberOptions } from './member.ts'
export type { Delegate, Seat, View } from './member-types.ts'
export type { Piece } from './piece.ts'
export type { Program } from './worker.ts'
