/** A mark: a step of a protocol, such as a vote, that a node reports for the timeline of `putnext view`. */

export const MARK_KINDS = [
  'election',
  'vote',
  'member',
  'entry',
  'lease',
  'transaction',
  'job',
  'call',
  'trust',
  'service',
  'link',
  'log',
] as const

/** The subject of a mark on the timeline of `putnext view`. */
export type MarkKind = (typeof MARK_KINDS)[number]

/**
 * First word of the name of a mark with which a link holds back the packet that its node has just sent. That packet
 * waits for the MAC address of the mark's `key`, until the next mark of the kind `link` with that key and another name.
 */
export const HELD_NAME = 'held'

/** First words of the names of an RPC's marks: the client sends the call, and the server runs and answers it. */
export type CallStep = 'call' | 'run' | 'answer'

/** Name of the mark of a step, which is the same on both sides and in recordings. @param call - identifies the call */
export const callMarkName = (step: CallStep, call: string): string => `${step} ${call}`

export const isCallStep = (name: Mark['name'], step: CallStep): boolean =>
  name?.startsWith(callMarkName(step, '')) === true

/** Role of a node while a link of it has an `impair` that was pushed by hand. The role's part is the link's name. */
export const IMPAIRED_ROLE = 'impaired'

/** A step of a protocol that a node reports for a lab's timeline, such as a vote in an election. */
export interface Mark {
  readonly kind: MarkKind
  /** The step, without the node as its subject: "votes for 10.0.0.2 in term 3". The timeline shows addresses as names. */
  readonly text: string
  /** The key, lease, transaction or job that the step concerns. */
  readonly key?: string
  /** A name by which later marks, on any node, refer to this one. */
  readonly name?: string
  /**
   * Names of the marks that caused this one. Each means the latest mark of that name whose news can have arrived.
   * At most one is of another node, and only if a message brought its news.
   */
  readonly because?: readonly string[]
  /** Address of the peer whose silence caused this step. */
  readonly misses?: string
  /** The node's role from now on, as the map shows it: `['store', 'leader']`. Null ends the role. */
  readonly role?: readonly [part: string, role: string | null]
  /** The term for which the node has that role. If two nodes lead, the one with the lower term is outdated. */
  readonly term?: number
  /** The name of the event in the node's log, if the mark repeats one. @internal */
  readonly event?: string
  /** The event or failure that the mark reports, without the words with which `text` begins. @internal */
  readonly detail?: string
}

/** The end of the text of a mark that is repeated for a new watcher. */
export const BEFORE_WATCH = ' (before the watch began)'

/** Repeats the mark of a present role. Its causes are not on the timeline, and a later mark of the same name is none. */
export const earlierMark = ({ because: _, misses: __, ...mark }: Mark): Mark => ({
  ...mark,
  text: mark.text + BEFORE_WATCH,
})

export interface MarkWatcher {
  mark(mark: Mark): void
}

/** The part of a node's `runtime` that takes marks. */
export interface MarkTarget {
  /** Null unless the node is watched. `watcher?.mark({ … })` costs nothing then. */
  readonly watcher: MarkWatcher | null
  /** Reports a mark that changes the node's role, and keeps it for a later watcher. */
  markRole(mark: Mark & Required<Pick<Mark, 'role'>>): void
}
