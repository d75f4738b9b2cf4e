/**
 * A leader takes its group to the version that all members have.
 *
 * It holds back all commands, and proposes a trial: each member migrates a copy of its state. Only if that has worked
 * on all does it propose the upgrade, at which the copies take the place of the states. An upgrade that a command has
 * overtaken has no effect. So the former code can replay whatever a failed attempt leaves in the log. The level of
 * Raft's log, which keeps that code from starting, follows the upgrade.
 */
import { delay, pause } from '../../../stack/base/delay.ts'
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'
import { commonCommands } from '../capabilities.ts'
import { trialEntry, upgradeEntry } from '../entries.ts'
import { type CapabilitiesReply, TrialOutcome } from '../machine-types.ts'
import { allReplies, type NegotiationOptions, type Propose, survey } from './survey.ts'

/** How long commands wait for the others' trials after this member's own, in ms. */
const TRIAL_MS = 3_000
/** Pause before a member that has not finished its trial is asked again, in ms. */
const RETRY_MS = 10
/** Pause after a trial that has failed, in ms. Commands may have repaired the state by then. */
const FAILED_BACKOFF_MS = 60_000
/** Pause after a trial that a member has not finished, in ms. */
const UNFINISHED_BACKOFF_MS = 10_000

export class Upgrader {
  /** While this is set, no command may be proposed. It settles within a bounded time, and never rejects. */
  hold: Promise<void> | null = null
  private readonly options: NegotiationOptions
  private readonly propose: Propose
  private failedUntil: Instant
  private unfinishedUntil = 0 as Instant
  /** The commit index at the last check. */
  private committed: number

  constructor(options: NegotiationOptions, propose: Propose) {
    this.options = options
    this.propose = propose
    this.failedUntil = this.afterMs(FAILED_BACKOFF_MS)
    this.committed = options.raft.core.commitIndex
    // The migration of a large state may cost the leader its place. Its successor must not need another one.
    const { trial } = options.applied.applier
    if (trial?.state !== undefined) this.attempt(trial.version)
  }

  /** Begins an attempt if one is due. @param replies - of all members, for the running version */
  async attemptIfDue(replies: readonly CapabilitiesReply[]): Promise<void> {
    const { runtime, applied, raft } = this.options
    const { applier } = applied
    const hasCaughtUp = ({ member }: CapabilitiesReply): boolean =>
      member === raft.core.id || raft.core.matchOf(member) >= this.committed
    const isReady = replies.every(hasCaughtUp) && runtime.clock.now() >= this.unfinishedUntil
    this.committed = raft.core.commitIndex
    const version = Math.min(...replies.map(({ machineVersion }) => machineVersion))
    if (!isReady || applier.format < 2 || applier.version === 0 || version <= applier.version) return
    const eligible = allReplies(await survey(this.options, version))
    if (eligible === null || this.hold !== null) return
    const failed = eligible.find(({ trial }) => trial === TrialOutcome.FAILED)
    const isPointless =
      failed !== undefined &&
      (failed.triedAfter === applier.commandCount || runtime.clock.now() < this.failedUntil)
    if (!isPointless) this.attempt(version)
    await this.hold
  }

  private attempt(version: number): void {
    this.hold = this.upgradeTo(version).then(() => {
      this.hold = null
    })
  }

  private async upgradeTo(version: number): Promise<void> {
    const { applier, log } = this.options.applied
    if (applier.fault !== null || (await this.propose(trialEntry(version))) === null) return
    log.announceCommit()
    const { commandCount } = applier
    const controller = new AbortController()
    const replies = await Promise.race([
      this.awaitTrials(version, commandCount, controller.signal),
      pause(this.options.runtime, TRIAL_MS, controller.signal).then(() => null),
    ])
    controller.abort()
    if (replies === null) this.unfinishedUntil = this.afterMs(UNFINISHED_BACKOFF_MS)
    else if (replies.some(({ trial }) => trial === TrialOutcome.FAILED))
      this.failedUntil = this.afterMs(FAILED_BACKOFF_MS)
    else {
      const commands = commonCommands(replies[0]!.commands, replies)
      await this.propose(upgradeEntry({ version, commandCount, commands }))
      log.announceCommit()
    }
  }

  /** @returns null unless all members have tried the version after that many commands */
  private async awaitTrials(
    version: number,
    commandCount: number,
    signal: AbortSignal,
  ): Promise<CapabilitiesReply[] | null> {
    const hasTried = ({ trial, triedAfter }: CapabilitiesReply): boolean =>
      trial !== TrialOutcome.UNTRIED && triedAfter === commandCount
    for (; !signal.aborted; await delay(this.options.runtime, RETRY_MS)) {
      const replies = allReplies(await survey(this.options, version))
      if (replies === null || replies.every(hasTried)) return replies
    }
    return null
  }

  private afterMs(ms: number): Instant {
    return after(this.options.runtime.clock.now(), milliseconds(ms))
  }
}
