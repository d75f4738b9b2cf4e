/**
 * The host's sockets of one node, which read and write the arena's blocks. All are in one epoll set, which is a single
 * port of the addon. So watching costs one system call in a socket's lifetime, and the node polls them all with one.
 */
import { StackError } from '../../../stack/base/errors.ts'
import {
  DESC_WORDS,
  POLL_READABLE,
  REGION_COUNT,
  type Shim,
  STREAM_FRAGMENT_MAX,
} from '../../../stack/host/shim.ts'
import type { SocketCalls } from '../../../stack/host/socket-calls.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import type { NodeLoop } from '../../loop/loop.ts'

// Events of epoll(7).
export const READABLE = 0x1
export const URGENT = 0x2
export const WRITABLE = 0x4
export const FAILED = 0x8
export const PEER_CLOSED = 0x2000
export const EDGE_TRIGGERED = 1 << 31

export interface SocketWatcher {
  /** A turn of the node follows this call. */
  ready(events: number): void
}

const shared = new WeakMap<NodeLoop, HostSockets>()

export class HostSockets {
  readonly calls: Shim & SocketCalls
  private readonly loop: NodeLoop
  private readonly set: number
  private readonly port: number
  private readonly fragments = new Int32Array(DESC_WORDS + 3 * STREAM_FRAGMENT_MAX)
  private readonly events = new Int32Array(3 * 64)
  private readonly watchers: (SocketWatcher | null)[] = []
  /** Uses of each descriptor's number so far: a closed socket's event must not reach the next one. */
  private readonly generations: number[] = []
  private users = 0

  /** Returns the loop's set. Each call needs a {@link release}. */
  static acquire(loop: NodeLoop): HostSockets {
    const sockets = shared.get(loop) ?? new HostSockets(loop)
    shared.set(loop, sockets)
    sockets.users++
    return sockets
  }

  private constructor(loop: NodeLoop) {
    this.loop = loop
    this.calls = loop.shim as Shim & SocketCalls
    this.set = this.calls.epollOpen()
    this.port = this.calls.attach(this.set, loop.arenaId, this.fragments, loop.runtime.recent, () =>
      loop.runAfter(this.poll),
    )
    if (this.port < 0) {
      this.calls.fdClose(this.set)
      throw new StackError('ERR_NO_BUFFERS', 'no file descriptor is left', { hint: 'raise ulimit -n' })
    }
    this.calls.pollStart(this.port, POLL_READABLE)
    this.calls.portRef(this.port, 0)
    loop.pollers.add(this.poll)
  }

  release(): void {
    if (--this.users !== 0) return
    shared.delete(this.loop)
    this.loop.pollers.delete(this.poll)
    this.calls.detach(this.port)
  }

  private readonly poll = (): boolean => {
    const { events } = this
    const count = this.calls.epollTake(this.set, events)
    for (let at = 0; at < 3 * count; at += 3) {
      const fd = events[at]!
      if (this.generations[fd] === events[at + 2]) this.watchers[fd]?.ready(events[at + 1]!)
    }
    return count > 0
  }

  /** Reports `events` and {@link FAILED} until the socket is closed. @returns 0 or `-errno` */
  watch(fd: number, watcher: SocketWatcher, events: number): number {
    this.watchers[fd] = watcher
    this.generations[fd] = ((this.generations[fd] ?? 0) + 1) & 0xffff
    return this.calls.epollAdd(this.set, fd, events, this.generations[fd])
  }

  close(fd: number): void {
    this.watchers[fd] = null
    this.calls.fdClose(fd)
  }

  /** Calls writev(2) once. @param mp - stays the caller's @returns bytes written, or `-errno` */
  write(fd: number, mp: Mblk): number {
    let count = 0
    let pinned = 0
    for (let bp: Mblk | null = mp; bp !== null && count < STREAM_FRAGMENT_MAX; bp = bp.cont) {
      const isOutside = bp.dblk.bytes !== this.loop.runtime.arena.bytes
      if (isOutside && ++pinned === REGION_COUNT) break
      if (isOutside) this.calls.pin(this.port, pinned, bp.dblk.bytes)
      this.setFragment(count++, isOutside ? pinned : 0, bp.rptr, bp.wptr - bp.rptr)
    }
    return this.calls.streamWrite(this.port, DESC_WORDS, count, fd)
  }

  /** Offers `bytes` from the block's `wptr` on as fragment `index` of the next {@link read}. */
  offer(index: number, mp: Mblk, bytes: number): void {
    this.setFragment(index, 0, mp.wptr, bytes)
  }

  /** Calls readv(2) once. The caller advances `wptr`. @returns bytes read, or `-errno` */
  read(fd: number, count: number): number {
    return this.calls.streamRead(this.port, DESC_WORDS, count, fd)
  }

  private setFragment(index: number, region: number, offset: number, bytes: number): void {
    const at = DESC_WORDS + 3 * index
    this.fragments[at] = region
    this.fragments[at + 1] = offset
    this.fragments[at + 2] = bytes
  }
}
