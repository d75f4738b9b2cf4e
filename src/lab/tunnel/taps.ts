/** Reads and writes any number of TAP devices. They share an epoll set, and so one port of the native addon. */
import { orThrow } from '../../stack/host/host-error.ts'
import { DESC_WORDS, POLL_READABLE, type PortId, type Shim } from '../../stack/host/shim.ts'
import type { SocketCalls } from '../../stack/host/socket-calls.ts'

const EPOLLIN = 1
/** Words that `epollTake` writes for each device, and the position of the tag among them. */
const [EVENT_WORDS, EVENT_TAG] = [3, 2]
const EVENTS_MAX = 64
const [REGION, OFFSET, LENGTH] = [DESC_WORDS, DESC_WORDS + 1, DESC_WORDS + 2]

export class TapSet {
  readonly arenaId: number
  private readonly shim: Shim & SocketCalls
  private readonly epoll: number
  private readonly port: PortId
  private readonly desc = new Int32Array(LENGTH + 1)
  private readonly events = new Int32Array(EVENTS_MAX * EVENT_WORDS)
  private isPaused = false

  /** @param into - receives each frame that is read, at its start */
  constructor(shim: Shim, into: Uint8Array, onReadable: () => void) {
    const action = 'poll the TAP devices'
    this.shim = shim as Shim & SocketCalls
    this.arenaId = orThrow(shim.bindArena(into), action)
    this.epoll = orThrow(this.shim.epollOpen(), action)
    this.port = orThrow(
      shim.attach(this.epoll, this.arenaId, this.desc, new Float64Array(1), onReadable),
      action,
    )
    shim.pollStart(this.port, POLL_READABLE)
  }

  add(fd: number, tag: number): void {
    orThrow(this.shim.epollAdd(this.epoll, fd, EPOLLIN, tag), 'poll a TAP device')
  }

  setPaused(isPaused: boolean): void {
    if (isPaused === this.isPaused) return
    this.isPaused = isPaused
    if (isPaused) this.shim.pollStop(this.port)
    else this.shim.pollStart(this.port, POLL_READABLE)
  }

  /** @returns the number of devices that have frames; {@link tagOf} identifies them */
  findReadable(): number {
    return this.shim.epollTake(this.epoll, this.events)
  }

  tagOf(index: number): number {
    return this.events[index * EVENT_WORDS + EVENT_TAG]!
  }

  /** @returns the frame's length, or -errno */
  read(fd: number, capacity: number): number {
    this.describe(0, 0, capacity)
    return this.shim.streamRead(this.port, REGION, 1, fd)
  }

  /** @returns the frame's length, or -errno */
  write(fd: number, from: Uint8Array, at: number, length: number): number {
    this.shim.pin(this.port, 1, from)
    this.describe(1, at, length)
    return this.shim.streamWrite(this.port, REGION, 1, fd)
  }

  private describe(region: number, at: number, length: number): void {
    this.desc[REGION] = region
    this.desc[OFFSET] = at
    this.desc[LENGTH] = length
  }
}
