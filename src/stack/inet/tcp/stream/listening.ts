/** The stream of a listener: the state of the driver's queue pair. */

import type { AnyQueue } from '../../../streams/module.ts'
import { putnext } from '../../../streams/putnext.ts'
import type { SocketName } from '../../../transport/names.ts'
import { CONN_IND, type ListeningEnd, makePrimitive } from '../../../transport/primitives.ts'
import type { ConnectionSettings } from '../../../transport/settings.ts'
import { listenerName } from '../names.ts'
import { acceptNext, closeListener, listen } from '../open/listen.ts'
import type { Listener, ListenRequest } from '../open/listener.ts'
import type { Tcb } from '../tcb.ts'
import type { TcpTransport } from './transport.ts'

export class Listening implements ListeningEnd {
  /** Read queue of the driver's end of its stream. */
  readonly q: AnyQueue
  readonly transport: TcpTransport
  readonly listener: Listener
  readonly isOpen = true
  readonly error = null
  /** Whether the program chose a congestion control. */
  hasOwnControl: boolean
  /** Whether the program has been notified of pending connections. */
  private reported = false

  /** @throws StackError as {@link listen} */
  constructor(q: AnyQueue, transport: TcpTransport, request: ListenRequest, hasOwnControl: boolean) {
    this.hasOwnControl = hasOwnControl
    this.q = q
    this.transport = transport
    transport.updateClock()
    this.listener = listen(transport.tcp, { ...request, user: this })
    transport.listening.add(this)
  }

  get local(): SocketName {
    return listenerName(this.listener)
  }

  change(settings: Partial<ConnectionSettings>): void {
    const { listener, transport } = this
    listener.settings = transport.readSettings(settings, listener.settings)
    this.hasOwnControl ||= settings.congestion !== undefined
  }

  /** Notifies the program of pending connections. */
  notify(): void {
    if (this.reported) return
    const mp = makePrimitive(this.transport.runtime.arena, CONN_IND)
    if (mp === null) return this.transport.retryLater(this.q)
    this.reported = true
    putnext(this.q, mp)
  }

  /** The read queue's service procedure. Retries the notification, since a block may be free now. */
  serveRead(): void {
    if (this.listener.waiting > 0) this.notify()
  }

  /** Repeats the notification, for a program that was not listening the first time. */
  notifyAgain(): void {
    if (this.listener.waiting === 0) return
    this.reported = false
    this.notify()
  }

  notifyOfNext(): void {
    this.reported = false
  }

  /** Whether a connection is waiting; if not, the program will be notified when one is. */
  get hasNext(): boolean {
    if (this.listener.waiting === 0) this.reported = false
    return this.listener.waiting > 0
  }

  accept(): Tcb | null {
    return acceptNext(this.transport.tcp, this.listener)
  }

  close(): void {
    this.transport.updateClock()
    closeListener(this.transport.tcp, this.listener)
    this.transport.listening.delete(this)
  }
}
