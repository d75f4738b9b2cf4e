/**
 * Holds other members' calls open until there is a Raft reply for them, so that the reply needs no call of its own.
 * That halves the packets per commit.
 */
import type { TimeSource } from '../../../stack/base/delay.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import { type BatchReply, RaftKind, type RaftMessage, ReceiveStatus } from './raft-types.ts'

/** Maximum time that a call is held, in ms. Shorter than the caller's patience. */
export const HELD_MS = 100
/** Message kinds that may travel in the reply to a held call: only Raft responses, never requests. */
const RESPONSE_KINDS: ReadonlySet<RaftKind> = new Set([
  RaftKind.RAFT_PRE_VOTED,
  RaftKind.RAFT_VOTED,
  RaftKind.RAFT_APPENDED,
])

type Reply = (reply: BatchReply) => void

export const batchReply = (status: ReceiveStatus, messages: readonly RaftMessage[] = []): BatchReply => ({
  status,
  messages,
})

export class HeldCalls {
  private readonly runtime: TimeSource
  /** Held calls, by calling member. */
  private held = new Map<bigint, Reply[]>()
  private readonly timer = new Timer(() => this.replyToAll())

  constructor(runtime: TimeSource) {
    this.runtime = runtime
  }

  hold(member: bigint): Promise<BatchReply> {
    const { clock, timers } = this.runtime
    if (!this.timer.armed) timers.arm(this.timer, after(clock.now(), milliseconds(HELD_MS)))
    return new Promise(resolve => {
      const calls = this.held.get(member)
      if (calls === undefined) this.held.set(member, [resolve])
      else calls.push(resolve)
    })
  }

  /** @returns whether the messages were sent as the reply to a held call */
  reply(member: bigint, messages: readonly RaftMessage[]): boolean {
    const calls = this.held.get(member)
    if (calls === undefined || !messages.every(({ body }) => RESPONSE_KINDS.has(body.kind))) return false
    this.held.delete(member)
    for (const [i, reply] of calls.entries())
      reply(batchReply(ReceiveStatus.RECEIVED, i === 0 ? messages : []))
    return true
  }

  /** Answers all held calls with empty replies, on timeout or shutdown. */
  replyToAll(): void {
    this.runtime.timers.cancel(this.timer)
    const { held } = this
    this.held = new Map()
    for (const calls of held.values()) for (const reply of calls) reply(batchReply(ReceiveStatus.RECEIVED))
  }
}
