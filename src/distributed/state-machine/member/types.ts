/** What a program sees of a member of a state machine. */

/** Options of `startStateMachine`. */
export interface StateMachineMemberOptions {
  /**
   * Directory for this member's log and snapshots. It is created if it is missing. An empty one is refused, since it may
   * be the mount point of a missing disk.
   */
  readonly directory: string
  /**
   * Names or addresses of the members, this one included, each perhaps with a port. Give all members the same list.
   * Without it, the member waits for `putnext cluster found` or `putnext cluster add`.
   */
  readonly members?: readonly string[] | undefined
  /** TCP port of this member, and of the members that are listed without one. Default: 7386. */
  readonly port?: number | undefined
  /** Name or address at which the others reach this member. Default: its entry in `members`, or the node's address. */
  readonly address?: string | undefined
  /**
   * Hosts that may call this member, besides its own node and the other members: addresses and prefixes, or `'anyone'`.
   * Default: the node's `from`, or with `trust` all that its rules admit. A program on `attach()` does not see the
   * node's `from`, so it needs this list, also in a lab. It takes callers at a published port for its own node.
   */
  readonly from?: readonly string[] | 'anyone' | undefined
  /** Election timeout in ms, from 10 to 60,000. Default: 500. */
  readonly electionMs?: number | undefined
  /**
   * Size of the log that triggers a snapshot, at least 1,024. Default: 64 MiB. A member also makes one at a clean stop,
   * and when a replay would take longer than reading the last one.
   */
  readonly snapshotBytes?: number | undefined
}

/** What a member knows of itself. @sealed */
export interface StateMachineStatus {
  readonly name: string
  /** The version of this member's definition. */
  readonly version: number
  /** The version that the group runs; 0 until it is founded. It is lower than `version` during an upgrade. */
  readonly runningVersion: number
  /** Whether this member still needs the definition's `upgrade`: until it has migrated, and saved the new state. */
  readonly needsUpgrade: boolean
  /** `waiting`: it belongs to no group yet. `closed`: it has stopped, or reopens its files. */
  readonly role: 'waiting' | 'leader' | 'follower' | 'closed'
  readonly hasLeader: boolean
  /** Index of the last entry of the log that this member has applied. */
  readonly applied: number
  /** Number of clients whose sessions the state keeps. */
  readonly sessions: number
  /** Set while this member does not serve because of its state, its version or an endless command. `health()` has the details. */
  readonly fault: 'differs' | 'no-majority' | 'version' | 'endless' | null
}

/** A running member. @sealed */
export interface StateMachineMember extends AsyncDisposable {
  status(): StateMachineStatus
  /** Returns why this member does not do its job, and what to do; null if it does. */
  health(): string | null
  /**
   * Hands the leadership to another member, saves the state, and stops. The member stays in its group. It saves only
   * a state that a majority agrees with, and waits up to four election timeouts for that, or longer during slow
   * commands.
   */
  close(): Promise<void>
}
