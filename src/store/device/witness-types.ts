// Made from witness.x by putnext rpcgen. Edits are lost when it runs again.
export const HOLDERS = 64

export interface LogEnd {
  readonly term: number
  readonly subterm: number
}

export interface DeviceState {
  readonly cluster: bigint
  /** of all devices that the cluster has had */
  readonly number: number
  /** one more with each change */
  readonly revision: number
  readonly term: number
  /** who has it in this term; 0 for nobody */
  readonly vote: bigint
  /** of the last entry that a leader told of */
  readonly last: LogEnd
  /** half of the members, within these, have all that was acknowledged since */
  readonly holders: readonly bigint[]
}

export const QuestionKind = {
  LOOK: 0,
  VOTE: 1,
  HOLD: 2,
} as const
export type QuestionKind = (typeof QuestionKind)[keyof typeof QuestionKind]

export interface Candidacy {
  readonly term: number
  readonly candidate: bigint
  readonly last: LogEnd
  /** those that it has, its own too */
  readonly votes: readonly bigint[]
  /** whether it would be elected: nothing changes */
  readonly isTrial: boolean
}

export interface Holding {
  readonly leader: bigint
  /** the first entry of this subterm, so of the leader's term */
  readonly last: LogEnd
  readonly holders: readonly bigint[]
  /** every voter has this entry, which is younger than the leader's last look at the device */
  readonly isWhole: boolean
}

export type Question =
  | { readonly kind: typeof QuestionKind.LOOK }
  | { readonly kind: typeof QuestionKind.VOTE; readonly vote: Candidacy }
  | { readonly kind: typeof QuestionKind.HOLD; readonly hold: Holding }

export const Verdict = {
  YES: 0,
  /** it knows nothing that counts any more: a leader whom all follow tells it */
  EMPTY: 1,
  OLD_TERM: 2,
  /** for somebody else, in this term */
  HAS_VOTED: 3,
  /** acknowledged entries may be missing there */
  OLD_LOG: 4,
} as const
export type Verdict = (typeof Verdict)[keyof typeof Verdict]

export interface Ask {
  readonly cluster: bigint
  /** of the device, as in its state */
  readonly number: number
  /** the latest revision that the member knows of */
  readonly seen: number
  readonly question: Question
}

export interface Answer {
  readonly verdict: Verdict
  readonly revision: number
  readonly term: number
}
