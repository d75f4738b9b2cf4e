/** Forwards a stream's ioctl requests to the modules and stack in the node, and delivers the replies. */

import { StackError } from '../base/errors.ts'
import { deserializeStackError, type ErrorSummary } from '../base/serialized-error.ts'
import { ackIoctl, nakIoctl, readIoctl } from '../streams/ioctl.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import type { AnyQueue } from '../streams/module.ts'
import type { ClientPort } from './client-port.ts'
import { REPLY, REQUEST, readText } from './protocol.ts'

export class RemoteRequests {
  private readonly port: ClientPort
  private readonly id: number
  /** Write queue of the driver's end. */
  private readonly wq: AnyQueue
  /** M_IOCTLs that wait for their answers, by number. */
  private readonly pending = new Map<number, Mblk>()
  private next = 1

  constructor(port: ClientPort, id: number, wq: AnyQueue) {
    this.port = port
    this.id = id
    this.wq = wq
  }

  /** @param mp - consumed: an M_IOCTL */
  send(mp: Mblk): void {
    const { command, argument } = readIoctl(mp)
    const number = this.next++ | 0
    try {
      this.port.sendText(this.id, REQUEST, number, { command, argument })
    } catch (error) {
      return nakIoctl(this.wq, mp, error as StackError)
    }
    this.pending.set(number, mp)
  }

  /** @param body - borrowed */
  answer(kind: number, number: number, body: Mblk | null): void {
    const mp = this.pending.get(number)
    if (mp === undefined) return
    this.pending.delete(number)
    const text = readText(body)
    if (kind === REPLY) ackIoctl(this.wq, mp, text)
    else nakIoctl(this.wq, mp, deserializeStackError(text as ErrorSummary))
  }

  /** Fails all pending requests. */
  fail(error: StackError): void {
    for (const mp of this.pending.values()) nakIoctl(this.wq, mp, error)
    this.pending.clear()
  }
}

export const streamClosedError = (): StackError => new StackError('ERR_STREAM_CLOSED', 'the stream is over')
