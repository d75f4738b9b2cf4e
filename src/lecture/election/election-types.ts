// Made from election.x by putnext rpcgen. Edits are lost when it runs again.
export const MEMBERS = 30
export const STEPS = 256

export const VoteKind = {
  NOMINATE: 0,
  ACKNOWLEDGE: 1,
  ANNOUNCE: 2,
  AGREE: 3,
  ELECTED: 4,
} as const
export type VoteKind = (typeof VoteKind)[keyof typeof VoteKind]

export interface Vote {
  /** checksum of the members and their rule: others do not belong together */
  readonly group: number
  /** elections are numbered from 1 */
  readonly election: number
  readonly from: number
  readonly to: number
  /** of all that its sender knows of; see `step` */
  readonly time: number
  readonly kind: VoteKind
  readonly round: number
  /** nominated, announced, elected, or agreed to before; -1 for nobody */
  readonly who: number
  /** of an acknowledgment: when its sender agreed to that; 0 for never */
  readonly agreedRound: number
  /** of a nomination: whom its sender hears, a bit each */
  readonly hears: number
  /** of a nomination: its sender waits for nothing in this round */
  readonly isOver: boolean
}

export const StepKind = {
  ENTERS: 0,
  NOMINATES: 1,
  JUDGES: 2,
  HAS_MAJORITY: 3,
  ANNOUNCES: 4,
  AGREES: 5,
  HAS_QUORUM: 6,
  HEARS_WINNER: 7,
  GIVES_UP: 8,
  GOES_ON: 9,
} as const
export type StepKind = (typeof StepKind)[keyof typeof StepKind]

/** Something that a member did. */
export interface Step {
  /** a Lamport clock: causes have smaller numbers than what they cause */
  readonly time: number
  readonly election: number
  readonly round: number
  readonly member: number
  readonly kind: StepKind
  /** who is nominated, judged best, announced, or elected; -1 for nobody */
  readonly who: number
  /** whose nomination or announcement it is; -1 for nobody's */
  readonly by: number
  /** who acknowledged, or who agrees: a bit each */
  readonly members: number
}

export interface Question {
  /** whatever happens after the answer has a larger one */
  readonly time: number
  /** steps with larger numbers are wanted */
  readonly after: number
}

export type MemberName = string

export interface Progress {
  readonly names: readonly MemberName[]
  readonly self: number
  readonly rule: string
  /** the last one that it knows of; 0 for none */
  readonly election: number
  readonly round: number
  /** -1 while there is none */
  readonly winner: number
  /** in order; the oldest are forgotten */
  readonly steps: readonly Step[]
}

export const Heard = {
  HEARD: 0,
  OTHER_GROUP: 1,
  NOT_READY: 2,
} as const
export type Heard = (typeof Heard)[keyof typeof Heard]
