/**
 * A listener whose TCP is in another process. The node accepts a few connections ahead of the program, and their data
 * is buffered within their credit.
 */

import type { StackError } from '../base/errors.ts'
import { deserializeStackError, type ErrorSummary } from '../base/serialized-error.ts'
import { freemsg } from '../streams/mblk/alloc.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import type { AnyQueue } from '../streams/module.ts'
import { AcceptQueue } from '../transport/accept-queue.ts'
import type { SocketName } from '../transport/names.ts'
import type { ListeningEnd } from '../transport/primitives.ts'
import { readConnectionSettings } from '../transport/setting-ranges.ts'
import { CONNECTION_SETTINGS, type ConnectionSettings } from '../transport/settings.ts'
import type { CallerUpdate } from './callers.ts'
import type { ClientPort, RemoteStream } from './client-port.ts'
import { ABORT, ACCEPTED, CLOSE, INCOMING, NAMES, SET, STREAM_CLOSED, takeText } from './protocol.ts'
import type { StreamNames } from './remote-connection.ts'

/** A connection that the program has not accepted yet. Its frames are buffered. */
class PendingConnection implements RemoteStream {
  readonly id: number
  readonly names: StreamNames
  readonly frames: { kind: number; detail: number; mp: Mblk | null }[] = []

  constructor(id: number, names: StreamNames) {
    this.id = id
    this.names = names
  }

  frame(kind: number, detail: number, mp: Mblk | null): void {
    this.frames.push({ kind, detail, mp })
  }

  drained(): void {}

  over(): void {
    this.clear()
  }

  clear(): void {
    for (const { mp } of this.frames) if (mp !== null) freemsg(mp)
    this.frames.length = 0
  }
}

export class RemoteListening implements ListeningEnd, RemoteStream {
  readonly q: AnyQueue
  readonly id: number
  readonly port: ClientPort
  local: SocketName
  isOpen = false
  error: StackError | null = null
  private isClosed = false
  private readonly arrivals: AcceptQueue<PendingConnection>

  constructor(q: AnyQueue, port: ClientPort, id: number, local: SocketName) {
    this.q = q
    this.port = port
    this.id = id
    this.local = local
    this.arrivals = new AcceptQueue(q, queue => port.retryLater(queue))
  }

  frame(kind: number, detail: number, mp: Mblk | null): void {
    const text = takeText(mp)
    if (kind === NAMES) {
      this.local = (text as { local: SocketName }).local
      this.isOpen = true
      this.arrivals.opened()
    } else if (kind === INCOMING) {
      const names = text as StreamNames & CallerUpdate
      this.port.callers.apply(names, names)
      const incoming = new PendingConnection(detail, names)
      this.port.add(detail, incoming)
      this.arrivals.add(incoming)
    } else if (kind === STREAM_CLOSED) {
      this.over('aborted', deserializeStackError((text as { error: ErrorSummary }).error))
    }
  }

  drained(): void {}

  over(_reason: 'aborted', error: StackError | null): void {
    if (this.isClosed) return
    this.isClosed = true
    this.error = error
    this.port.remove(this.id)
    this.arrivals.ended()
  }

  change(settings: Partial<ConnectionSettings>): void {
    readConnectionSettings(settings, CONNECTION_SETTINGS, this.port.controls)
    if (!this.isClosed) this.port.sendText(this.id, SET, 0, settings)
  }

  serveRead(): void {
    this.arrivals.serveRead()
  }

  notifyAgain(): void {
    this.arrivals.reportAgain()
  }

  notifyOfNext(): void {
    this.arrivals.notifyOfNext()
  }

  get hasNext(): boolean {
    return this.arrivals.hasNext
  }

  /** Takes the next connection. */
  take(): PendingConnection | null {
    const incoming = this.arrivals.take()
    if (incoming !== null && !this.isClosed) this.port.send(this.id, ACCEPTED, 1, null)
    return incoming
  }

  close(): void {
    for (let incoming = this.arrivals.take(); incoming !== null; incoming = this.arrivals.take()) {
      incoming.clear()
      this.port.send(incoming.id, ABORT, 0, null)
      this.port.remove(incoming.id)
    }
    if (this.isClosed) return
    this.isClosed = true
    this.port.send(this.id, CLOSE, 0, null)
    this.port.remove(this.id)
  }
}
