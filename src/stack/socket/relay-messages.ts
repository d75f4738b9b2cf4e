/** The zero-copy half of `relay`. It needs only the types of the stack, so a relay of other streams does not load it. */
import type { Duplex } from 'node:stream'
import type { Socket } from './net/socket.ts'

const runtimeOf = (stream: Duplex): object | undefined => (stream as Socket)._handle?.plainRuntime

/** Whether both streams are sockets of one node. A program that listens for `data` must still get its chunks. */
export function sharesMessages(one: Duplex, other: Duplex): boolean {
  if (one.listenerCount('data') + other.listenerCount('data') > 0) return false
  return runtimeOf(one) !== undefined && runtimeOf(one) === runtimeOf(other)
}

/** Undoes `takeMessages`, by which a program may have read a handshake. A pipe would get no data otherwise. */
export function stopMessages(stream: Duplex): void {
  const handle = (stream as Socket)._handle
  if (!handle?.onMessages) return
  handle.onMessages = null
  handle.tcp?.retryRead()
}

/** Passes the data of two piped sockets as messages. The pipes only carry what the sockets had already buffered. */
export function passMessages(one: Socket, other: Socket): void {
  const there = new Direction(one, other)
  const back = new Direction(other, one)
  there.start(back)
  back.start(there)
}

/** It holds no message: a refused one goes back to `from`, where it closes the window, and precedes an end or reset. */
class Direction {
  private readonly from: Socket
  private readonly to: Socket
  private awaitsDrain = false

  constructor(from: Socket, to: Socket) {
    this.from = from
    this.to = to
  }

  start(opposite: Direction): void {
    const { from, to } = this
    const resume = (): void => {
      // Sending to a dead socket destroys it, so first pass on what it has received.
      if (to._handle?.tcp?.connection.isDead) opposite.pass()
      this.pass()
    }
    to.on('drain', () => {
      this.awaitsDrain = false
      resume()
    })
    from.takeMessages(resume)
  }

  private pass(): void {
    const { from, to } = this
    if (this.awaitsDrain || !to.writable) return
    while (from.readableLength > 0 && from.read() !== null);
    for (let mp = from.getmsg(); mp !== null; mp = from.getmsg()) {
      if (to.putmsg(mp)) continue
      this.awaitsDrain = true
      return from._handle!.tcp!.connection.unread(mp)
    }
  }
}
