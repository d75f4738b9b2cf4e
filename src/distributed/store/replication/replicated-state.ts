/**
 * What replication needs to know of the state that it replicates.
 *
 * A new kind of state implements {@link PlainState}, and leaves the rest to `plainKind` (plain-kind.ts):
 *
 * ```ts
 * const kind = plainKind({ words, level, describe, apiOf, identity, restore: async (parts, log) => new Counter() })
 * const supervisor = new ReplicaSupervisor(host, kind, { disk, folder, name, address, port })
 * await supervisor.open()
 * const add = n => supervisor.current().propose(n)
 * supervisor.serve(counterV1Service({ ...groupService(supervisor.membership), add }))
 * await supervisor.listen(port)
 * await supervisor.close()
 * ```
 *
 * The store has formats of its own for a group's id and members, so it implements {@link ReplicatedState} itself.
 */

import type { TimeSource } from '../../../stack/base/delay.ts'
import type { StackError } from '../../../stack/base/errors.ts'
import type { Mark, MarkTarget } from '../../../stack/base/mark.ts'
import type { Random } from '../../../stack/base/prng.ts'
import type { Duration } from '../../../stack/base/time.ts'
import type { Disk } from '../../../stack/machine/disk.ts'
import type { RpcCaller } from '../../rpc/stub-types.ts'
import type { Finding } from '../journal/cases.ts'
import type { CommandLog } from '../journal/command-log.ts'
import type { Journal } from '../journal/journal.ts'
import type { OnLogged } from '../raft/recent-log.ts'
import type { GroupApiOf } from './group-api.ts'
import type { Pause } from './scrubber.ts'
import type { SnapshotterOptions } from './snapshots.ts'

/** How messages and log events speak of a state. */
export interface StateWording {
  /** As in "the store goes on". */
  readonly noun: string
  /** As in the event `store.leads`. */
  readonly eventPrefix: string
  /** Precedes the text of each event, if a node can have several such states. */
  readonly name?: string
  /** The key of its settings in a node file, such as `services.store`. */
  readonly configKey?: string
  /** Says how to begin in a folder that exists already. Default: name another one. */
  readonly initHint?: (folder: string) => string
}

/** What all members of a group run. */
export interface GroupKind {
  readonly wording: StateWording
  /** The highest level that this member supports, from 1. The leader raises the log's level to what all support. */
  readonly level: () => number
  /** The error for a log whose level is above {@link level}. The default speaks of versions of Putnext. */
  readonly tooOld?: (used: number) => StackError
  /** Words for a command on the timeline. Never throws. */
  readonly describe: (command: Uint8Array) => Pick<Mark, 'text' | 'key'>
  readonly apiOf: GroupApiOf
  /** Least time between two batches that a follower applies. For a state whose batches have a fixed cost. */
  readonly applyInterval?: Duration
  /** Whether a leader's entries carry a heartbeat that is nearly due. Default: false. */
  readonly hasEarlyHeartbeats?: boolean
  /**
   * Asks a node that is to be added whether it runs the same thing, before any other question.
   * @returns the reason for a `StoreRefusal`; null if it does. A rejection counts as no answer
   */
  readonly checkCompatible?: (rpc: RpcCaller) => Promise<string | null>
}

export interface StateOptions extends SnapshotterOptions, TimeSource {
  readonly disk: Disk
  readonly folder: string
  /** Name of the journal's owner. It cannot be opened under another name. */
  readonly name: string
  /** Whether to create a new journal if the folder has none. */
  readonly found?: boolean
  /** Must be unpredictable: ids come from it. */
  readonly random: Random
  /** Called once if the journal fails. Reopening shows what is durable. */
  readonly onEnded?: (error: StackError) => void
  /** Gives the error for the commands that were pending then. Default: the journal's, with `mayHaveRun`. */
  readonly refusalFor?: (error: StackError) => StackError
  readonly marks?: MarkTarget
  /** As in `JournalOptions`. */
  readonly segmentBytes?: number | undefined
}

/** A state on its log, which it owns. `Proposals` and `Snapshots` do most of the work. */
export interface ReplicatedState {
  /** The group's id; 0 until the state has applied it. */
  readonly cluster: bigint
  readonly findings: readonly Finding[]
  /** The last applied entry. */
  readonly applied: { readonly index: number }
  /** Whether this member answers clients. */
  readonly isLeading: boolean
  /** Number of times this member has become the leader. */
  readonly leadership: number
  /**
   * Why the state is not trusted until it is restored again; null if it is. Its member then sends no snapshot, and hands
   * leadership on. It still votes and keeps the log.
   */
  readonly distrust?: string | null
  /** Applies newly committed entries. @returns the last applied index */
  apply(): number
  /** Proposes an id for the group, if it has none. */
  lead(): Promise<void>
  follow(): void
  /** Rereads the files, and saves the state again if they are corrupt. */
  scrub(pause: Pause): Promise<void>
  close(): Promise<void>
  /** Stops as if the process had died. */
  abandon(): Promise<void>
}

/** A state as the last snapshot has it. */
export interface RestoredState<State extends ReplicatedState> {
  /** The members in the snapshot, as `writeMembers` gives them; null without a snapshot. */
  readonly members: Uint8Array | null
  /** The group's id, from the snapshot or from an entry that may not be committed; 0 if the files do not have it. */
  readonly cluster: bigint
  /** Called for each entry of the log, committed or not, before {@link join}. */
  readonly onLogged?: OnLogged
  /** @param onDistrust - to be called when {@link ReplicatedState.distrust} is set */
  join(log: CommandLog, onDistrust: (reason: string) => void): State
}

export interface ReplicatedKind<State extends ReplicatedState> extends GroupKind {
  readonly restore: (journal: Journal, options: StateOptions) => Promise<RestoredState<State>>
  /** @returns the members, if this part of a snapshot has them */
  readonly membersIn: (part: Uint8Array) => Uint8Array | null
}

/** A state that changes only by commands, and knows nothing of members. */
export interface PlainState<Result> {
  /**
   * Applies a committed command, on every member. If it throws, the member applies nothing more, and stops serving.
   * @param command - never changes. A state that keeps a part of it must copy that part
   * @returns what `propose` resolves with, on the member that proposed the command
   */
  apply(command: Uint8Array, index: number): Result
  /** True if the last {@link apply} has done only a part of its command. It is called again in a later turn. */
  readonly isPaused?: boolean
  /**
   * Runs `work`, which applies commands whose results no caller awaits. It may end `work` within an {@link apply}; that
   * command then counts as applied.
   */
  batch?(work: () => void): void
  /**
   * The parts of a snapshot of the state as it is now. They are read later, while further commands are applied. A
   * promise holds the snapshot back; with null it is given up.
   */
  save(): Iterable<Uint8Array> | Promise<Iterable<Uint8Array> | null>
  /**
   * When this index rises, a snapshot is made. Other members then get that in place of the entries up to the index. If a
   * state has this field, the snapshot that it was restored from replaces its entries too: other code may have run them.
   */
  readonly supersededUpTo?: number
  /** The last entry that a restart should not replay; see `PlainReplica.saveChanges`. */
  readonly changedAt?: number
  /** The work of all {@link apply} so far, in bytes of a snapshot that take as long to restore. It makes snapshots due. */
  readonly replayCost?: number
  /** While it is true, no snapshot is begun. */
  readonly isCatchingUp?: boolean
  /** Called before the state is closed, which waits for {@link save}. From now on, that must hold nothing back. */
  stopSaving?(): void
  /** This member answers clients from now on, and may propose. */
  lead?(): void
  follow?(): void
  /** Called after each batch of entries, also of entries that are no commands. */
  onApplied?(): void
  /** Called when the state is closed. A reopened replica restores a new one. */
  end?(): void
}

/** The log, as a {@link PlainState} and its service use it. */
export interface PlainLog<Result> {
  /** The group's id; 0 until the first entry is applied. */
  readonly cluster: bigint
  /** The level that all members support. */
  readonly level: number
  readonly isLeading: boolean
  readonly committedIndex: number
  /** A committed entry that is not applied yet, or is being applied; null if it is no command. */
  readonly commandAt: (index: number) => Uint8Array | null
  /**
   * @param command - never changes; is not empty, and begins with a byte below 254
   * @throws StoreRefusal `not-leader` or `txn-too-long`, synchronously; `leader-lost` as a rejection
   */
  propose(command: Uint8Array): Promise<Result>
  /**
   * Resolves when a read of the state is linearizable.
   * @returns null if that is so already
   * @throws StoreRefusal `not-leader`, as a rejection
   */
  confirm(): Promise<void> | null
  /** Sends the commit index to the followers now. */
  announceCommit(): void
}

export interface PlainKindOptions<State extends PlainState<unknown>> extends GroupKind {
  /** Such as "the state machine tickets". It is written into the files, and files with another one are refused. */
  readonly identity: string
  /**
   * @param parts - what `save` gave; null if there is no snapshot
   * @param log - to be kept; it can be used from the first call of a method of the state on
   */
  readonly restore: (
    parts: AsyncIterable<Uint8Array> | null,
    log: PlainLog<ReturnType<State['apply']>>,
  ) => Promise<State>
}
