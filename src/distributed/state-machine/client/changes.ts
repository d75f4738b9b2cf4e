/** The queries with `changedFrom`. Each has a request of its own at the leader, so it holds up no other call. */
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { readReply } from '../calls.ts'
import type { StateMachine } from '../definition.ts'
import { WAITS_PER_ADDRESS_MAX } from '../limits.ts'
import { CallQueue, type QueuedCall, type SendBatch } from './call-queue.ts'
import { CLOSED, callError, timedOut } from './failure.ts'
import type { CallLink } from './link.ts'

/** Makes one attempt. @returns the first reply that is not `known`; undefined if the leader has ended the wait */
export type RequestChange = (
  call: QueuedCall,
  known: Uint8Array,
  signal: AbortSignal,
) => Promise<Uint8Array | undefined>

/** Compares two decoded plain values. The order of a map or set counts, and that of an object's keys does not. */
function isSameResult(one: unknown, other: unknown): boolean {
  if (typeof one !== 'object' || typeof other !== 'object' || one === null || other === null)
    return Object.is(one, other)
  if (one instanceof Uint8Array && other instanceof Uint8Array) return Buffer.compare(one, other) === 0
  if (Object.getPrototypeOf(one) !== Object.getPrototypeOf(other)) return false
  if (one instanceof Date) return Object.is(Number(one), Number(other))
  if (one instanceof Map || one instanceof Set)
    return isSameResult([...one], [...(other as Iterable<unknown>)])
  const fields = Object.entries(one)
  return (
    fields.length === Object.keys(other).length &&
    fields.every(([key, value]) => Object.hasOwn(other, key) && isSameResult(value, Reflect.get(other, key)))
  )
}

export class AwaitedChanges {
  private readonly runtime: Runtime
  private readonly link: CallLink
  private readonly machine: StateMachine
  private readonly requestChange: RequestChange
  private readonly queues = new Set<CallQueue>()
  private isClosed = false

  constructor(runtime: Runtime, link: CallLink, machine: StateMachine, requestChange: RequestChange) {
    this.runtime = runtime
    this.link = link
    this.machine = machine
    this.requestChange = requestChange
  }

  /** @param former - the caller's `changedFrom`, as a reply @returns the encoded reply @throws RpcError */
  async add(
    name: string,
    argument: Uint8Array,
    former: Uint8Array,
    timeoutMs: number,
    signal?: AbortSignal,
  ): Promise<Uint8Array> {
    const { machine, queues } = this
    if (this.isClosed) throw callError(`${machine.name}.${name}`, CLOSED, false)
    if (queues.size >= WAITS_PER_ADDRESS_MAX) {
      const reason = `this client waits for ${WAITS_PER_ADDRESS_MAX} changes already; let one query watch several things`
      throw callError(`${machine.name}.${name}`, { code: 'ERR_BUSY', reason }, false)
    }
    const ended = new AbortController()
    let known = former
    const send: SendBatch = async ([call], queue) => {
      const reply = await this.requestChange(call!, known, ended.signal)
      if (reply === undefined) return
      if (this.isEqual(reply, former)) known = reply
      else queue.answer(call!, reply)
    }
    // An attempt that failed long ago says nothing about the present one.
    const queue = new CallQueue(this.runtime, this.link, machine.name, send, (ms, lastError) =>
      this.link.leaderlessReason === null
        ? { code: 'ERR_TIMED_OUT', reason: `no other answer than changedFrom within ${ms} ms` }
        : timedOut(ms, lastError),
    )
    queues.add(queue)
    try {
      return await queue.add(name, argument, timeoutMs, signal)
    } finally {
      queues.delete(queue)
      queue.close()
      ended.abort()
    }
  }

  /** The leader compares bytes, which also differ if only the order of keys does. */
  private isEqual(reply: Uint8Array, former: Uint8Array): boolean {
    const { machine } = this
    if (machine.codec !== undefined) return false
    try {
      return isSameResult(readReply(machine, reply), readReply(machine, former))
    } catch {
      // The query has failed, and its caller gets that error.
      return false
    }
  }

  close(): void {
    this.isClosed = true
    for (const queue of this.queues) queue.close()
  }
}
