/** Sends a client's batches. Commands are numbered within a session, so that a retry does not run them again. */
import { StackError } from '../../../stack/base/errors.ts'
import { RpcError } from '../../rpc/index.ts'
import { isExpired } from '../calls.ts'
import { WAIT_MS } from '../limits.ts'
import type {
  CallsReply,
  CommandsRequest,
  MachineLabel,
  MachineV1Client,
  TimedQueriesRequest,
} from '../machine-types.ts'
import { refusalToError } from '../refusal.ts'
import type { CallQueue, QueuedCall } from './call-queue.ts'
import type { CallFailure } from './failure.ts'
import type { CallLink } from './link.ts'

/** Time after which an attempt is repeated although the leader has not changed. */
const ATTEMPT_OPTIONS = { timeoutMs: 10_000 }
/** Longest wait to end a session. One that is not ended expires. */
const CLOSE_OPTIONS = { timeoutMs: 1_000 }

const SESSION_LOST: CallFailure = {
  code: 'ERR_TIMED_OUT',
  reason: "its reply was lost, and the group has forgotten this client's session since",
}

const SLOW_QUERY_LOST = 'the query took long, and its member did not answer; it is not repeated on another'

export class ClientSession {
  private readonly link: CallLink
  private readonly label: MachineLabel
  /** 0 while there is no session. */
  private id = 0
  private lastNumber = 0
  private lastWait = 0

  constructor(link: CallLink, label: MachineLabel) {
    this.link = link
    this.label = label
  }

  /** Makes sure that no command that ended as unknown can still run, so that a query shows whether it did. */
  private async fenceInDoubt(commands: CallQueue): Promise<void> {
    const { inDoubt, oldest } = commands
    if (inDoubt?.session === this.id) {
      if (oldest?.session === this.id && oldest.number < inDoubt.number)
        throw new StackError('ERR_BUSY', 'an earlier command of this client has no answer yet')
      const request = this.requestFor([], inDoubt.number + 1)
      unwrapReplies(await this.link.call('answer', api => api.commands(request, ATTEMPT_OPTIONS)))
    }
    if (commands.inDoubt === inDoubt) commands.inDoubt = null
  }

  async sendQueries(calls: readonly QueuedCall[], queue: CallQueue, commands: CallQueue): Promise<void> {
    if (commands.inDoubt !== null) await this.fenceInDoubt(commands)
    const request = { label: this.label, calls, isSlow: false }
    const replies = unwrapReplies(
      await this.link.call('answer', api => callQueries(api, request, ATTEMPT_OPTIONS)),
    )
    for (const [at, reply] of replies.entries()) queue.answer(calls[at]!, reply)
    if (replies.length === 0 && calls[0]!.isOpen) await this.sendSlowQuery(calls[0]!, queue)
  }

  /** A slow query may cost its member the leadership, or crash it. It must not go on to the next one. */
  private async sendSlowQuery(call: QueuedCall, queue: CallQueue): Promise<void> {
    const request = { label: this.label, calls: [call], isSlow: true }
    const { timeoutMs, signal } = call
    try {
      const [reply] = unwrapReplies(
        await this.link.callPinned(api =>
          callQueries(api, request, { timeoutMs, ...(signal && { signal }) }),
        ),
      )
      if (reply !== undefined) queue.answer(call, reply)
    } catch (error) {
      if (!(error instanceof RpcError) || error.outcome !== 'unknown') throw error
      queue.fail(call, { code: error.code, reason: SLOW_QUERY_LOST, cause: error })
    }
  }

  /** @returns the first reply to the query that is not `known`; undefined if the leader has ended the wait */
  async awaitChange(
    call: QueuedCall,
    known: Uint8Array,
    signal: AbortSignal,
    commands: CallQueue,
  ): Promise<Uint8Array | undefined> {
    if (commands.inDoubt !== null) await this.fenceInDoubt(commands)
    const request = { label: this.label, number: ++this.lastWait, call, known }
    const options = { timeoutMs: WAIT_MS + ATTEMPT_OPTIONS.timeoutMs, signal, stepsAside: true }
    const reply = await this.link.call('change', api =>
      api.awaitChange(request, options).catch(error => {
        if (signal.aborted) api.cancelWait(request.number, ATTEMPT_OPTIONS).catch(() => {})
        throw error
      }),
    )
    return unwrapReplies(reply)[0]
  }

  async sendCommands(batch: readonly QueuedCall[], queue: CallQueue): Promise<void> {
    if (this.id === 0) await this.open()
    for (const call of batch) if (call.session !== this.id) this.assignNumber(call, queue)
    const calls = batch.filter(call => call.isOpen)
    if (calls.length === 0) return
    const replies = await this.attempt(calls)
    for (const [at, call] of calls.entries()) {
      const reply = replies[at]
      // The command ran, but its reply did not fit.
      if (reply === undefined) call.mayHaveRun = true
      else if (isExpired(reply)) this.id = 0
      else queue.answer(call, reply)
    }
  }

  /** A command moves to a new session only if it cannot have run in its last one. */
  private assignNumber(call: QueuedCall, queue: CallQueue): void {
    if (call.mayHaveRun) queue.fail(call, SESSION_LOST)
    if (!call.isOpen) return
    call.session = this.id
    call.number = ++this.lastNumber
  }

  private requestFor(calls: readonly QueuedCall[], firstOpen: number): CommandsRequest {
    return {
      label: this.label,
      session: this.id,
      firstOpen,
      calls: calls.map(({ number, name, argument }) => ({ number, name, argumentBytes: argument.length })),
      allArguments: Buffer.concat(calls.map(({ argument }) => argument)),
    }
  }

  private async attempt(calls: readonly QueuedCall[]): Promise<readonly Uint8Array[]> {
    const request = this.requestFor(calls, calls[0]!.number)
    for (const call of calls) call.isSent = true
    try {
      return unwrapReplies(await this.link.call('answer', api => api.commands(request, ATTEMPT_OPTIONS)))
    } catch (error) {
      if (!(error instanceof StackError) || error.mayHaveRun) for (const call of calls) call.mayHaveRun = true
      throw error
    } finally {
      for (const call of calls) call.isSent = false
    }
  }

  private async open(): Promise<void> {
    const reply = await this.link.call('answer', api => api.openSession(this.label, ATTEMPT_OPTIONS))
    if (!reply.isDone) throw refusalToError(reply.refusal)
    this.id = reply.session
    this.lastNumber = 0
  }

  async close(): Promise<void> {
    const request = { label: this.label, session: this.id }
    if (this.id !== 0)
      await this.link.call('answer', api => api.closeSession(request, CLOSE_OPTIONS)).catch(() => {})
  }
}

/** A member of 0.7.0 has only the procedure without a time limit. */
const callQueries = (
  api: MachineV1Client,
  request: TimedQueriesRequest,
  options: Parameters<MachineV1Client['queries']>[1],
): Promise<CallsReply> =>
  api.timedQueries(request, options).catch(error => {
    if (error instanceof RpcError && error.status === 'PROC_UNAVAIL') return api.queries(request, options)
    throw error
  })

function unwrapReplies(reply: CallsReply): readonly Uint8Array[] {
  if (!reply.isDone) throw refusalToError(reply.refusal)
  return reply.replies
}
