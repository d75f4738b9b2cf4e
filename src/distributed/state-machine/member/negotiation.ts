/** A leader keeps asking the members what they can run, puts what all can into the log, and admits calls by it. */
import { pause } from '../../../stack/base/delay.ts'
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'
import { isRefusal, refusalReply } from '../calls.ts'
import { commandRefusal, membersWithout, nextCapabilities, unusableName } from '../capabilities.ts'
import { type CallBatch, type CommandCall, capabilitiesEntry } from '../entries.ts'
import { allReplies, type NegotiationOptions, type Propose, type SurveyResult, survey } from './survey.ts'
import { Upgrader } from './upgrader.ts'

/** Pause between two rounds of questions, in ms: while the members are alike, and while they are not. */
const STEADY_MS = 2_000
const CHANGING_MS = 500
const NO_ARGUMENT = new Uint8Array(0)

type Replies = readonly Uint8Array[]

export class Negotiation {
  /** Whether all members have answered this leader, and the log has the outcome. */
  isSettled = false
  private readonly options: NegotiationOptions
  private readonly propose: Propose
  private readonly upgrader: Upgrader
  /** The last answers, for the running version. */
  private members: SurveyResult[] = []
  private roundAt = 0 as Instant
  private current: Promise<void> = Promise.resolve()
  private next: Promise<void> | null = null
  /** Set until the first round has ended, if this leader lacks an agreed command. A scheduled run of it would halt it. */
  private firstRound: Promise<void> | null = null

  constructor(options: NegotiationOptions, propose: Propose) {
    this.options = options
    this.propose = propose
    this.upgrader = new Upgrader(options, propose)
    const { capabilities, running } = options.applied.applier
    if (capabilities.commands.some(name => !Object.hasOwn(running.commands, name)))
      this.firstRound = this.refresh().then(() => {
        this.firstRound = null
      })
  }

  get holdsCommands(): boolean {
    return this.hold !== null
  }

  /** While this is set, no command may be proposed. It settles within a bounded time. */
  private get hold(): Promise<void> | null {
    return this.upgrader.hold ?? this.firstRound
  }

  /** The voters that did not answer the last round. */
  get silent(): string[] {
    return this.members.flatMap(({ name, answer }) => (answer === 'silent' ? name : []))
  }

  advance(): void {
    if (this.options.runtime.clock.now() >= this.roundAt) void this.refresh()
  }

  /** Resolves after a round that begins now, or after the one in progress. */
  private refresh(): Promise<void> {
    this.roundAt = Number.POSITIVE_INFINITY as Instant
    return (this.next ??= this.current.then(() => {
      this.next = null
      return (this.current = this.round())
    }))
  }

  private async round(): Promise<void> {
    const { runtime, applied } = this.options
    const { applier, log } = applied
    this.roundAt = Number.POSITIVE_INFINITY as Instant
    await this.upgrader.hold
    const running = applier.version
    const members = await survey(this.options, running || log.level, member => {
      this.members = [...this.members.filter(({ id }) => id !== member.id), member]
    })
    const replies = allReplies(members)
    this.members = members
    // A leader with a fault must leave the way back to the former code open.
    if (applier.version === running && applier.fault === null) {
      const next = nextCapabilities(applier.capabilities, members)
      const isLogged = next === null || (await this.propose(capabilitiesEntry(next))) !== null
      this.isSettled ||= isLogged && this.silent.length === 0
      if (replies !== null) await this.upgrader.attemptIfDue(replies)
    }
    if (applier.version !== running) this.members = []
    const isSteady = replies?.every(
      ({ machineVersion, commands }) =>
        machineVersion === running && commands.length === applier.capabilities.commands.length,
    )
    this.roundAt = after(runtime.clock.now(), milliseconds(isSteady ? STEADY_MS : CHANGING_MS))
  }

  /** Whether all members have a command. In format 1, the log does not say, and those of 0.7.0 are trusted to. */
  private admits(command: string): boolean {
    const { applier } = this.options.applied
    if (!Object.hasOwn(applier.running.commands, command)) return false
    return applier.format > 1
      ? applier.capabilities.commands.includes(command)
      : membersWithout(command, this.members).length === 0
  }

  /**
   * Passes a client's calls to `log` as soon as commands may run. A call that not all members can run is logged under a
   * name that none has. It keeps its place in the session: a retry gets its first reply, and a delayed copy never runs.
   */
  submit(batch: CallBatch, log: (batch: CallBatch) => Promise<Replies>): Promise<Replies> {
    const isPlain =
      this.hold === null &&
      batch.calls.every(
        ({ name }, at, calls) => (at > 0 && name === calls[at - 1]!.name) || this.admits(name),
      )
    return isPlain ? log(batch) : this.screen(batch, log)
  }

  private async screen(batch: CallBatch, log: (batch: CallBatch) => Promise<Replies>): Promise<Replies> {
    const { runtime, applied, electionMs } = this.options
    const { applier } = applied
    const isRefused = ({ name }: CommandCall): boolean => !this.admits(name)
    // The last member may just have come back with the command.
    if (batch.calls.some(isRefused)) {
      const controller = new AbortController()
      await Promise.race([this.refresh(), pause(runtime, electionMs, controller.signal)])
      controller.abort()
    }
    while (this.hold !== null) await this.hold
    const isTooNew = batch.version > applier.version
    const calls = batch.calls.map(call =>
      isRefused(call) ? { ...call, name: unusableName(call.name), argument: NO_ARGUMENT } : call,
    )
    const { members } = this
    return (await log({ ...batch, calls })).map((reply, at) =>
      calls[at] === batch.calls[at] || isTooNew || !isRefusal(reply)
        ? reply
        : refusalReply(commandRefusal(applier.running, batch.calls[at]!.name, members)),
    )
  }
}
