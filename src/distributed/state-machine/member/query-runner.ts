/**
 * Runs the leader's queries within their time limit. A query blocks its member, so it first runs only briefly. If it
 * needs longer, it gets no reply, and its client asks once for a long run. After either kind of delay, the member takes
 * no such risk for a while, so that commands get their turn.
 */
import { crc32c } from '../../../stack/base/crc32c.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { refusalReply } from '../calls.ts'
import type { StateMachine } from '../definition.ts'
import { endlessQueryError } from '../faults.ts'
import { REPLIES_BYTES } from '../limits.ts'
import { catchTimeout, TimedOutCall, timeLimitOf } from '../time-limit.ts'

/** Most queries of each kind that are remembered. */
const TRACKED_MAX = 256
/** The rest after a brief run that was stopped, as a multiple of that run. */
const COOLDOWN_FACTOR = 4
/** For how many time limits a query that was stopped is remembered by its name, and gets no second long run. */
const PENALTY_TIME_LIMITS = 6

export interface Query {
  readonly name: string
  readonly argument: Uint8Array
}

type ReplyTo = (call: Query, limitMs: number) => Uint8Array

const keyOf = ({ name, argument }: Query): string => `${name} ${crc32c(argument)}`

function setBounded<Value>(known: Map<string, Value>, key: string, value: Value): void {
  known.delete(key)
  if (known.size === TRACKED_MAX) known.delete(known.keys().next().value!)
  known.set(key, value)
}

export class QueryRunner {
  readonly limitMs: number
  private readonly runtime: Runtime
  private readonly machine: StateMachine
  private readonly briefLimitMs: number
  private readonly onEndless: (error: StackError) => void
  /** Until when a query skips its brief run. */
  private readonly slow = new Map<string, number>()
  /** Until when a query gets this reply in place of a long run. */
  private readonly endless = new Map<string, { readonly untilMs: number; readonly reply: Uint8Array }>()
  /** By name: until when a query waits while the member rests. */
  private readonly suspects = new Map<string, number>()
  /** The waiting queries whose last run was stopped. */
  private readonly stalled = new Map<string, true>()
  private briefCooldownEndMs = Number.NEGATIVE_INFINITY
  private longCooldownEndMs = Number.NEGATIVE_INFINITY

  constructor(
    runtime: Runtime,
    machine: StateMachine,
    electionMs: number,
    onEndless: (error: StackError) => void,
  ) {
    this.runtime = runtime
    this.onEndless = onEndless
    this.machine = machine
    this.limitMs = timeLimitOf(machine, 'query')
    this.briefLimitMs = this.isVirtual ? this.limitMs : Math.min(this.limitMs, electionMs / 2)
  }

  /** In virtual time a slow query delays nothing else, and must not change the run. */
  private get isVirtual(): boolean {
    return this.runtime.processorUsage === null
  }

  private get nowMs(): number {
    return this.runtime.clock.now() / 1_000
  }

  private isBefore(untilMs: number | undefined): boolean {
    return untilMs !== undefined && this.nowMs < untilMs
  }

  /** Whether the query gets no brief run now, because the member rests, and one of that name was stopped lately. */
  mustWait({ name }: Query): boolean {
    return this.isBefore(this.suspects.get(name)) && this.isBefore(this.briefCooldownEndMs)
  }

  isSlow(call: Query): boolean {
    return this.suspects.has(call.name) && this.isBefore(this.slow.get(keyOf(call)))
  }

  /** @returns the error of a query that was endless a moment ago */
  cachedReply(call: Query): Uint8Array | null {
    const known = this.endless.get(keyOf(call))
    return known !== undefined && this.isBefore(known.untilMs) ? known.reply : null
  }

  get mayRunLong(): boolean {
    return !this.isBefore(this.longCooldownEndMs)
  }

  /**
   * For queries that wait for a change. They run after every batch of commands, so they never get longer.
   * @returns the replies to the first queries, at least one. A reply is null if its client should ask again: one slow
   * run may be due to the garbage collector
   */
  waitingReplies<Call extends Query>(
    calls: readonly Call[],
    replyTo: (call: Call, limitMs: number) => Uint8Array,
  ): (Uint8Array | null)[] {
    const { stalled } = this
    const replies: (Uint8Array | null)[] = []
    const stopped = catchTimeout(() => {
      let bytes = 0
      for (const call of calls) {
        if (bytes >= REPLIES_BYTES) return
        const reply = this.mustWait(call) ? null : replyTo(call, this.briefLimitMs)
        if (reply !== null && stalled.size > 0) stalled.delete(keyOf(call))
        replies.push(reply)
        bytes += reply?.length ?? 0
      }
    })
    if (stopped instanceof TimedOutCall) replies.push(this.stalledReply(calls[replies.length]!, stopped))
    return replies
  }

  private stalledReply(call: Query, stopped: TimedOutCall): Uint8Array | null {
    const { stalled } = this
    this.startCooldown(call, stopped)
    if (!stalled.has(keyOf(call))) {
      setBounded(stalled, keyOf(call), true)
      return null
    }
    const text = `the query ${this.machine.name}.${stopped.name} needs more than ${stopped.limitMs} ms, which is too slow for changedFrom`
    const hint = 'wait with a cheap query, such as a count of changes, and then call this one'
    return refusalReply(new StackError('ERR_TIMED_OUT', text, { hint }))
  }

  /** @returns the replies to the first queries; none if the very first {@link isSlow} or {@link mustWait} */
  briefReplies(calls: readonly Query[], replyTo: ReplyTo): Uint8Array[] {
    const replies: Uint8Array[] = []
    const stopped = catchTimeout(() => {
      let bytes = 0
      for (const call of calls) {
        if (bytes >= REPLIES_BYTES || this.isSlow(call) || this.mustWait(call)) return
        const reply = replyTo(call, this.briefLimitMs)
        replies.push(reply)
        bytes += reply.length
      }
    })
    if (!(stopped instanceof TimedOutCall)) return replies
    const call = calls[replies.length]!
    this.startCooldown(call, stopped)
    if (this.briefLimitMs === this.limitMs) replies.push(this.endlessReply(stopped))
    else setBounded(this.slow, keyOf(call), this.nowMs + this.limitMs)
    return replies
  }

  /** Call it only if {@link mayRunLong}. The member then rests as long as the query took. */
  longReply(call: Query, replyTo: ReplyTo): Uint8Array {
    const startMs = this.nowMs
    const result = catchTimeout(() => replyTo(call, this.limitMs))
    const isEndless = result instanceof TimedOutCall
    const elapsedMs = Math.max(this.nowMs - startMs, isEndless ? this.limitMs : 0)
    this.longCooldownEndMs = this.nowMs + elapsedMs
    if (elapsedMs < this.briefLimitMs) this.slow.delete(keyOf(call))
    if (!isEndless) return result
    this.startCooldown(call, result)
    const reply = this.endlessReply(result)
    setBounded(this.endless, keyOf(call), { untilMs: this.nowMs + PENALTY_TIME_LIMITS * this.limitMs, reply })
    return reply
  }

  private startCooldown({ name }: Query, stopped: TimedOutCall): void {
    stopped.transaction?.rollBack()
    if (this.isVirtual) return
    this.briefCooldownEndMs = this.nowMs + COOLDOWN_FACTOR * this.briefLimitMs
    setBounded(this.suspects, name, this.briefCooldownEndMs + PENALTY_TIME_LIMITS * this.limitMs)
  }

  private endlessReply(stopped: TimedOutCall): Uint8Array {
    const error = endlessQueryError(this.machine, stopped)
    this.onEndless(error)
    return refusalReply(error)
  }
}
