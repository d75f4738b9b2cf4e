/** Sends a node's echo requests through one "icmp" endpoint, each with a unique sequence number. */

import {
  formatAddress,
  fromWords,
  parseAddress,
  resolveDestination,
} from '../../stack/base/address/address.ts'
import { StackError } from '../../stack/base/errors.ts'
import { after, milliseconds, requireTime } from '../../stack/base/time.ts'
import { Timer } from '../../stack/base/timers.ts'
import { freemsg } from '../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../stack/streams/mblk/mblk.ts'
import { messageBytes } from '../../stack/streams/mblk/message.ts'
import { messageFrom } from '../../stack/streams/mblk/pullup.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { Stream } from '../../stack/streams/stream.ts'
import { takeQueued } from '../../stack/streams/stream-head.ts'
import { describePathError } from '../../stack/transport/path-errors.ts'
import {
  allocUnitdata,
  ERROR_CODE,
  ERROR_IND,
  FAMILY,
  HOP_LIMIT,
  KIND,
  REMOTE,
  REMOTE_PORT,
  UNITDATA_REQ,
} from '../../stack/transport/unitdata.ts'
import { LATE_MS_MAX } from './late-replies.ts'
import type { EchoRequest, EchoResult } from './network.ts'

const SEQUENCES = 65_536
/** Maximum pending echo requests per node. */
const PENDING_MAX = 1_024

interface Pending {
  readonly request: EchoRequest
  readonly sentAt: number
  readonly settle: (result: EchoResult) => void
}

export class EchoClient {
  private readonly stream: Stream
  private readonly pending = new Map<number, Pending>()
  /** Requests whose timeout has passed, and whose reply is still of interest. Each stays until its number is reused. */
  private readonly overdue = new Map<number, { readonly sentAt: number; onLate(ms: number): void }>()
  private next = 1

  constructor(runtime: Runtime) {
    this.stream = Stream.open(runtime, 'icmp', { name: 'echo' })
    this.stream.onReadable = () => this.receive()
  }

  /**
   * Sends one echo request and waits for its result.
   * @throws StackError `ERR_BAD_ADDRESS`, `ERR_NO_BUFFERS`, `ERR_WOULD_BLOCK` if the outgoing queue is full
   */
  ping(request: EchoRequest): Promise<EchoResult> {
    const sequence = this.freeSequence()
    const { runtime } = this.stream
    return new Promise((resolve, reject) => {
      requireTime('ping(): timeoutMs', request.timeoutMs, 'ms')
      const ended = (): void => this.settle(sequence, { kind: 'timeout', sequence: request.sequence })
      const timer = new Timer(() => {
        const { onLate } = request
        if (onLate) this.overdue.set(sequence, { sentAt: this.pending.get(sequence)!.sentAt, onLate })
        ended()
      })
      runtime.timers.arm(timer, after(runtime.clock.now(), milliseconds(request.timeoutMs)))
      // Keep the program running until the result arrives.
      runtime.keepalive?.ref()
      const end = (): void => {
        runtime.timers.cancel(timer)
        runtime.keepalive?.unref()
        request.signal?.removeEventListener('abort', ended)
      }
      const settle = (result: EchoResult): void => {
        end()
        resolve(result)
      }
      request.signal?.addEventListener('abort', ended, { once: true })
      this.pending.set(sequence, { request, sentAt: this.stream.runtime.clock.now(), settle })
      try {
        this.send(request, sequence)
      } catch (error) {
        this.pending.delete(sequence)
        end()
        reject(error)
      }
    })
  }

  /** Closes the client and settles all pending requests as timeouts. */
  close(): void {
    for (const [sequence, { request }] of [...this.pending])
      this.settle(sequence, { kind: 'timeout', sequence: request.sequence })
    this.stream.close()
  }

  private freeSequence(): number {
    if (this.pending.size >= PENDING_MAX)
      throw new StackError('ERR_BUSY', `${PENDING_MAX} echo requests wait for their replies`)
    while (this.pending.has(this.next)) this.next = (this.next + 1) % SEQUENCES
    const sequence = this.next
    this.overdue.delete(sequence)
    this.next = (this.next + 1) % SEQUENCES
    return sequence
  }

  private send(request: EchoRequest, sequence: number): void {
    const { arena } = this.stream.runtime
    const given = parseAddress(request.address)
    if (given === null) throw new StackError('ERR_BAD_ADDRESS', `"${request.address}" is not an IP address`)
    const address = resolveDestination(given, null)
    const payload = Uint8Array.from({ length: request.bytes }, (_, i) => i)
    const mp = allocUnitdata(arena, UNITDATA_REQ)
    const data = mp === null ? null : messageFrom(arena, payload, 0, payload.length, 'edge')
    if (mp === null || data === null) {
      if (mp !== null) freemsg(mp)
      throw new StackError('ERR_NO_BUFFERS', 'no block left for an echo request')
    }
    const at = mp.rptr >> 2
    arena.words[at + FAMILY] = address.family
    for (const [i, word] of address.words.entries()) arena.words[at + REMOTE + i] = word
    arena.words[at + REMOTE_PORT] = sequence
    arena.words[at + HOP_LIMIT] = request.ttl ?? 0
    mp.cont = data
    if (this.stream.putmsg(mp)) return
    freemsg(mp)
    throw new StackError('ERR_WOULD_BLOCK', 'the way out is full')
  }

  private receive(): void {
    const { stream } = this
    for (let mp = takeQueued(stream.topNow); mp !== null; mp = takeQueued(stream.topNow)) {
      this.handleMessage(mp)
      freemsg(mp)
    }
  }

  /** @param mp - borrowed: an indication or an error */
  private handleMessage(mp: Mblk): void {
    const { runtime } = this.stream
    const { words } = runtime.arena
    const at = mp.rptr >> 2
    const key = words[at + REMOTE_PORT]!
    const waiting = this.pending.get(key)
    if (waiting === undefined) {
      if (words[at + KIND] !== ERROR_IND) this.handleLateReply(key)
      return
    }
    const { sequence } = waiting.request
    if (words[at + KIND] === ERROR_IND) {
      this.settle(key, { kind: 'error', sequence, reason: describePathError(words[at + ERROR_CODE]!).text })
      return
    }
    const [a, b, c, d] = [0, 1, 2, 3].map(i => words[at + REMOTE + i]!)
    const from = formatAddress(fromWords(words[at + FAMILY] === 4 ? 4 : 6, a!, b!, c!, d!))
    const bytes = mp.cont === null ? 0 : messageBytes(mp.cont)
    const milliseconds = (runtime.clock.now() - waiting.sentAt) / 1_000
    this.settle(key, { kind: 'reply', sequence, from, bytes, ttl: words[at + HOP_LIMIT]!, milliseconds })
  }

  private handleLateReply(key: number): void {
    const overdue = this.overdue.get(key)
    if (overdue === undefined) return
    this.overdue.delete(key)
    const milliseconds = (this.stream.runtime.clock.now() - overdue.sentAt) / 1_000
    if (milliseconds <= LATE_MS_MAX) overdue.onLate(milliseconds)
  }

  private settle(key: number, result: EchoResult): void {
    const waiting = this.pending.get(key)
    this.pending.delete(key)
    waiting?.settle(result)
  }
}
