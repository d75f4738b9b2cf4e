/**
 * Runs the leader's queries within their time limit. A query blocks its member, and a client that gets no answer takes
 * its query to the next leader. So a query first runs only briefly. If it needs longer, its client gets no reply to
 * it, and asks this member again, on a connection that outlasts a change of the leader. Then it gets its whole time.
 */
import { crc32c } from '../../../stack/base/crc32c.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { refusalReply } from '../calls.ts'
import type { StateMachine } from '../definition.ts'
import { endlessQueryError } from '../faults.ts'
import { REPLIES_BYTES } from '../limits.ts'
import { EndlessCall, timeLimitOf, unlessEndless } from '../time-limit.ts'

/** Most queries that are expected to come again. */
const SLOW_MAX = 256

interface Query {
  readonly name: string
  readonly argument: Uint8Array
}

const keyOf = ({ name, argument }: Query): string => `${name} ${crc32c(argument)}`

function remember(keys: Set<string>, call: Query): void {
  if (keys.size === SLOW_MAX) keys.delete(keys.values().next().value!)
  keys.add(keyOf(call))
}

export class QueryRunner {
  private readonly machine: StateMachine
  private readonly limitMs: number
  private readonly brieflyMs: number
  private readonly onEndless: (error: StackError) => void
  /** The queries that needed longer. */
  private readonly slow = new Set<string>()
  /** The waiting queries whose last run was stopped. */
  private readonly stalled = new Set<string>()

  constructor(
    runtime: Runtime,
    machine: StateMachine,
    electionMs: number,
    onEndless: (error: StackError) => void,
  ) {
    this.onEndless = onEndless
    this.machine = machine
    this.limitMs = timeLimitOf(machine, 'query')
    // In virtual time a slow query holds up nobody, and must not change the run.
    this.brieflyMs = runtime.processorUsage === null ? this.limitMs : Math.min(this.limitMs, electionMs / 2)
  }

  /**
   * For a query that waits for a change. It runs after every batch of commands, so it never gets longer.
   * @returns null if its client should ask again: one slow run may be due to the garbage collector
   */
  briefReply(call: Query, replyTo: (limitMs: number) => Uint8Array): Uint8Array | null {
    const { stalled } = this
    const reply = unlessEndless(() => replyTo(this.brieflyMs))
    if (!(reply instanceof EndlessCall)) {
      if (stalled.size > 0) stalled.delete(keyOf(call))
      return reply
    }
    reply.transaction?.rollBack()
    if (!stalled.has(keyOf(call))) {
      remember(stalled, call)
      return null
    }
    const text = `the query ${this.machine.name}.${reply.name} needs more than ${reply.limitMs} ms, which is too slow for changedFrom`
    const hint = 'wait with a cheap query, such as a count of changes, and then call this one'
    return refusalReply(new StackError('ERR_TIMED_OUT', text, { hint }))
  }

  /** @returns the replies to the first queries; none if the very first needs longer */
  replies<Call extends Query>(
    calls: readonly Call[],
    replyTo: (call: Call, limitMs: number) => Uint8Array,
  ): Uint8Array[] {
    const { slow } = this
    const replies: Uint8Array[] = []
    const isRepeated = slow.size > 0 && calls.length > 0 && slow.delete(keyOf(calls[0]!))
    const stopped = unlessEndless(() => {
      for (let bytes = 0; replies.length < calls.length && bytes < REPLIES_BYTES;) {
        const call = calls[replies.length]!
        const limitMs = isRepeated && replies.length === 0 ? this.limitMs : this.brieflyMs
        const reply = replyTo(call, limitMs)
        replies.push(reply)
        bytes += reply.length
      }
    })
    if (!(stopped instanceof EndlessCall)) return replies
    stopped.transaction?.rollBack()
    if (stopped.limitMs === this.limitMs) {
      const error = endlessQueryError(this.machine, stopped)
      this.onEndless(error)
      replies.push(refusalReply(error))
    } else if (replies.length === 0) remember(slow, calls[0]!)
    return replies
  }
}
