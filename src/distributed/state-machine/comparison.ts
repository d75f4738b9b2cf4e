/**
 * Compares a member with the others.
 *
 * Each member notes a hash of every result. It also digests its state after a command as often as a budget allows: a
 * small state after every command, a large one rarely. The budget depends only on the log and the state, so equal
 * members digest at the same commands. At a checkpoint, the notes become the member's report. The leader puts the
 * majority's report into the log as the verdict, and each member looks for the first note in which it differs.
 *
 * A member that is behind skips the digests of a large state up to the last checkpoint that a majority has agreed on.
 */
import { i32, putI32 } from '../../stack/base/bytes.ts'
import type { StateMachine } from './definition.ts'
import type { Checkpoint, StateVerdict } from './entries.ts'
import {
  differenceFault,
  formatCommand,
  type LoggedCommand,
  type MachineFault,
  type StateDifference,
} from './faults.ts'
import { NAME_LENGTH_MAX } from './limits.ts'
import type { StateDigest } from './values/state-writers.ts'

/** Bytes of state that may be digested for each checkpoint, each command, and each ms between checkpoints. */
const CHECKPOINT_BUDGET_BYTES = 32 * 1024
const COMMAND_BUDGET_BYTES = 16
const MS_BUDGET_BYTES = 500
/** A large command earns this share of its size. Snapshots wait for a digest, and the log grows until then. */
const ARGUMENT_BUDGET_SHARE = 1 / 16
/** A checkpoint is due after this long, or after this many commands. */
const CHECKPOINT_MS = 500
const CHECKPOINT_COMMANDS = 8_192
/** Running a simple command takes about as long as restoring this many bytes. */
const COMMAND_COST_BYTES = 16
/** The same for writing a row of a table. */
const WRITE_COST_BYTES = 32
/** The same for a checkpoint with its verdict. A quiet machine has one for each command, and replays them unoptimized. */
const CHECKPOINT_COST_BYTES = 2_048
/** Without verdicts, further commands share the last note. */
const NOTES_MAX = 65_536

/** In place of a state's hash. */
const NOT_DIGESTED = 0
const UNSAVEABLE = 1
/** It is no 32-bit number, and never leaves this member. */
const SKIPPED = 2 ** 32

/** A report has the checkpoint's index and the state's hash, and then the two hashes of each note. */
const INDEX_BYTES = 8
const NOTES_OFFSET = 12
const NOTE_BYTES = 8

interface CommandHashes extends LoggedCommand {
  result: number
  state: number
}

/** The last checkpoint, until its verdict. */
interface PendingCheckpoint {
  readonly index: number
  readonly noteCount: number
  readonly state: number
}

export interface SavedComparison {
  readonly notes: CommandHashes[]
  readonly pending: PendingCheckpoint | null
  readonly budgetBytes: number
  readonly sizeBytes: number
}

const reportIndex = (report: Uint8Array): number => i32(report, 0) * 2 ** 32 + (i32(report, 4) >>> 0)
const isDigest = (state: number): boolean => state !== NOT_DIGESTED && state !== SKIPPED
const bytesEqual = (one: Uint8Array, other: Uint8Array): boolean => Buffer.compare(one, other) === 0

/** @returns null if the reports agree, but are too few */
export function computeVerdict(reports: readonly Uint8Array[], voterCount: number): StateVerdict | null {
  const [first] = reports
  if (first === undefined) return null
  const checkpoint = reportIndex(first)
  const common = reports.find(one => 2 * reports.filter(other => bytesEqual(one, other)).length > voterCount)
  if (common !== undefined) return { checkpoint, reports: [common] }
  const other = reports.find(one => !bytesEqual(one, first))
  return other === undefined ? null : { checkpoint, reports: [first, other] }
}

export type ComparisonProgress = Pick<StateComparison, 'ownEngine' | 'skipDigestsBefore'> &
  Readonly<Pick<StateComparison, 'lastCommandIndex' | 'replayCost' | 'isSkipping'>>

export class StateComparison {
  fault: MachineFault | null = null
  /** This member's Node.js, and that of the last leader in the log; null if unknown. */
  ownEngine: string | null = null
  loggedEngine: string | null = null
  /** The entry of the last command that ran here. */
  lastCommandIndex = 0
  /** What a replay of the commands and digests so far would cost, in bytes of state that take as long to restore. */
  replayCost = 0
  private readonly name: string
  private readonly acceptedUpTo: number
  private readonly digest: (last: () => string) => StateDigest | null
  /** The commands that no majority has agreed on yet. */
  private notes: CommandHashes[] = []
  private pending: PendingCheckpoint | null = null
  private budgetBytes = CHECKPOINT_BUDGET_BYTES
  private sizeBytes = 0

  // The remaining fields are this member's own, and not replicated.

  /** Counts whatever may have changed the state. */
  private step = 0
  /** The step of the last command or query. */
  private changedStep = 0
  private agreedStep = 0
  /** Digests before this checkpoint may be skipped. */
  private skipBefore = 0
  /** Set from the first skipped digest to the verdict on {@link skipBefore}. */
  isSkipping = false
  private pendingStep = 0
  private isPendingReported = false
  /**
   * Set once this member has contradicted a majority. It then reports nothing until it is restarted. Otherwise members
   * with edited code would agree with each other, and replace results that clients have received.
   */
  private isFaultFinal = false
  /** The first command of each name since the states were last equal. */
  private readonly suspects = new Map<string, LoggedCommand>()
  /** The step at which each query last ran. */
  private readonly queries = new Map<string, number>()
  /** It stays set: what a snapshot lacks is not digested either, so it may show long after an agreement. */
  private isRestored = false
  private last: LoggedCommand | null = null
  private costBytes = 0
  private proposedMs = Number.NEGATIVE_INFINITY
  private commandsSinceCheckpoint = 0
  /** When a checkpoint last digested the state, and the budget that commands have earned since. */
  private digestedMs = 0
  private earnedBytes = 0

  /** @param digest - returns null if the state cannot be saved; its argument describes the last command */
  constructor(
    { name, acceptReplayUpTo = 0 }: StateMachine,
    digest: (last: () => string) => StateDigest | null,
  ) {
    this.name = name
    this.acceptedUpTo = acceptReplayUpTo
    this.digest = digest
  }

  recordCommand(command: LoggedCommand, resultHash: number, argumentBytes: number, writeCount: number): void {
    this.commandsSinceCheckpoint++
    this.lastCommandIndex = command.index
    this.replayCost += COMMAND_COST_BYTES + writeCount * WRITE_COST_BYTES
    this.earnedBytes += Math.max(COMMAND_BUDGET_BYTES, argumentBytes * ARGUMENT_BUDGET_SHARE)
    this.budgetBytes += COMMAND_BUDGET_BYTES
    this.note(command, resultHash, this.budgetBytes >= this.sizeBytes)
  }

  /** Notes that the state was made or migrated. */
  recordReplacement(command: LoggedCommand): void {
    this.note(command, 0, true)
  }

  recordQuery(name: string): void {
    this.changedStep = ++this.step
    this.queries.set(name, this.step)
  }

  /** Makes a checkpoint due, although no command ran. */
  requestCheck(): void {
    this.step++
  }

  private note({ name, index }: LoggedCommand, result: number, hasState: boolean): void {
    this.changedStep = ++this.step
    const note = { name: name.slice(0, NAME_LENGTH_MAX), index, result, state: NOT_DIGESTED }
    this.last = note
    if (hasState) {
      note.state = this.hashState(index)
      this.budgetBytes -= this.sizeBytes
    }
    if (this.notes.length < NOTES_MAX) this.notes.push(note)
    else {
      const shared = this.notes[NOTES_MAX - 1]!
      shared.result = Math.imul(shared.result, 31) ^ result
    }
  }

  /** @param checkpoint - is committed, has the state, and so has a majority's verdict on it */
  skipDigestsBefore(checkpoint: number): void {
    this.skipBefore = Math.max(this.skipBefore, checkpoint)
  }

  private hashState(index: number): number {
    // A small state is digested all the same, so that a difference is traced to its command.
    const isLarge = this.sizeBytes > CHECKPOINT_BUDGET_BYTES
    this.replayCost += Math.min(this.sizeBytes, CHECKPOINT_BUDGET_BYTES)
    if (index < this.skipBefore && (this.isSkipping || (isLarge && this.fault === null))) {
      this.isSkipping = true
      return SKIPPED
    }
    const digest = this.digest(() => (this.last ? formatCommand(this.last) : 'a restart'))
    if (digest === null) {
      // The failed attempt has an unknown cost, so do not repeat it for each command.
      this.sizeBytes = Math.max(this.sizeBytes, CHECKPOINT_BUDGET_BYTES)
      return UNSAVEABLE
    }
    this.sizeBytes = digest.sizeBytes
    this.costBytes = digest.costBytes
    return digest.hash === NOT_DIGESTED ? UNSAVEABLE : digest.hash
  }

  /** For the leader. @returns the checkpoint to propose now, if any */
  dueCheckpoint(nowMs: number): Checkpoint | null {
    if (this.step === this.agreedStep && this.fault === null) return null
    const isRecent = Math.abs(nowMs - this.proposedMs) < CHECKPOINT_MS
    if (isRecent && this.commandsSinceCheckpoint < CHECKPOINT_COMMANDS) return null
    const earnedBytes = this.earnedBytes + Math.abs(nowMs - this.digestedMs) * MS_BUDGET_BYTES
    const hasState = CHECKPOINT_BUDGET_BYTES + earnedBytes >= this.costBytes
    return !hasState && this.notes.length === 0 ? null : this.begin(nowMs, hasState)
  }

  /** For the leader. @returns a checkpoint, whether one is due or not */
  begin(nowMs: number, hasState: boolean): Checkpoint {
    this.proposedMs = nowMs
    this.commandsSinceCheckpoint = 0
    return { hasState, sizeBytes: this.sizeBytes }
  }

  checkpoint(index: number, { hasState, sizeBytes }: Checkpoint, nowMs: number): void {
    this.replayCost += CHECKPOINT_COST_BYTES
    // Members that once differed must return to one schedule of digests.
    this.sizeBytes = sizeBytes
    this.budgetBytes = CHECKPOINT_BUDGET_BYTES
    const state = hasState ? this.hashState(index) : NOT_DIGESTED
    this.pending = { index, state, noteCount: Math.min(this.notes.length, NOTES_MAX - 1) }
    this.pendingStep = this.step
    this.isPendingReported = false
    if (hasState) [this.digestedMs, this.earnedBytes] = [nowMs, 0]
  }

  report(index: number): Uint8Array | null {
    if (this.pending?.index !== index || this.isFaultFinal || this.isSkipping) return null
    this.isPendingReported = true
    const { state, noteCount } = this.pending
    const report = new Uint8Array(NOTES_OFFSET + noteCount * NOTE_BYTES)
    putI32(report, 0, Math.floor(index / 2 ** 32))
    putI32(report, 4, index | 0)
    putI32(report, INDEX_BYTES, state)
    for (let i = 0, at = NOTES_OFFSET; i < noteCount; i++, at += NOTE_BYTES) {
      putI32(report, at, this.notes[i]!.result)
      putI32(report, at + 4, this.notes[i]!.state)
    }
    return report
  }

  applyVerdict({ checkpoint, reports }: StateVerdict): void {
    const { pending } = this
    if (pending?.index !== checkpoint) return
    this.pending = null
    const hasMajority = reports.length === 1
    const difference = this.firstDifference(pending, reports)
    if (checkpoint >= this.skipBefore) this.isSkipping = false
    // Without a majority the notes stay, and are compared again: an absent member may return, or the code be fixed.
    if (hasMajority) this.notes = this.notes.slice(pending.noteCount)
    if (difference !== null) {
      const isFinal = hasMajority && (this.isPendingReported || checkpoint > this.acceptedUpTo)
      // A replay has its own remedy, which an earlier fault would hide.
      if (isFinal && !this.isFaultFinal && difference.isReplay) this.fault = null
      this.isFaultFinal ||= isFinal
      this.fault ??= differenceFault(this.name, hasMajority, difference)
    } else if (isDigest(pending.state) && !this.isFaultFinal) {
      this.fault = null
      this.agreedStep = this.pendingStep
      this.suspects.clear()
    }
  }

  private firstDifference(
    pending: PendingCheckpoint,
    reports: readonly Uint8Array[],
  ): StateDifference | null {
    const differs = (offset: number, hash: number): boolean => reports.some(one => i32(one, offset) !== hash)
    for (let i = 0, at = NOTES_OFFSET; i < pending.noteCount; i++, at += NOTE_BYTES) {
      const note = this.notes[i]!
      if (!this.suspects.has(note.name)) this.suspects.set(note.name, note)
      const isResult = differs(at, note.result)
      // A skipped digest also leaves the state's size unknown, and with it which commands are digested.
      if (isResult || (!this.isSkipping && differs(at + 4, note.state)))
        return this.difference(note, isResult)
      if (!this.isSkipping && isDigest(note.state)) this.suspects.clear()
    }
    const length = NOTES_OFFSET + pending.noteCount * NOTE_BYTES
    const isEqual =
      (pending.state === SKIPPED || !differs(INDEX_BYTES, pending.state)) &&
      reports.every(one => one.length === length)
    return isEqual ? null : this.difference(null, false)
  }

  private difference(at: LoggedCommand | null, isResult: boolean): StateDifference {
    const queries = [...this.queries].flatMap(([name, step]) => (step > this.agreedStep ? name : []))
    const { isRestored, isPendingReported } = this
    const engines = { own: this.ownEngine, logged: this.loggedEngine }
    const suspects = [...this.suspects.values()]
    return { suspects, at, isResult, queries, isRestored, isReplay: !isPendingReported, engines }
  }

  /** @returns a function that says whether a majority has agreed with the present state, or with a later one */
  agreementFromNow(): () => boolean {
    const step = this.changedStep
    return () => this.fault === null && this.agreedStep >= step
  }

  /** The result is valid until the next change. */
  save(): SavedComparison {
    const { notes, pending, budgetBytes, sizeBytes } = this
    return { notes, pending, budgetBytes, sizeBytes }
  }

  restore({ notes, pending, budgetBytes, sizeBytes }: SavedComparison): void {
    this.notes = notes
    this.pending = pending
    this.budgetBytes = budgetBytes
    this.sizeBytes = this.costBytes = sizeBytes
    this.isRestored = true
  }
}
