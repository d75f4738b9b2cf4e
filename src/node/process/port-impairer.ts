/**
 * The way between a published port and its node. No packet of such a port crosses a link, so the entrance imitates the
 * faults of the node's links on the port's bytes and datagrams.
 */
import { randomInt } from 'node:crypto'
import { Duplex } from 'node:stream'
import { relay } from '../../stack/socket/relay.ts'
import { PORT_FAULTS_VARIABLE, type PortDirection, type PortFaults, readPortFaults } from './port-faults.ts'

/** Most bytes that are on their way in one direction of a connection, or of all datagrams. */
const WINDOW_BYTES = 1 << 20
/** What an item counts besides its data, so that small ones are bounded too. */
const ITEM_BYTES = 64
const SEGMENT_BYTES = 1_448
/** The wait for a lost segment, besides a round trip: Linux's shortest retransmission timeout. */
const RETRANSMIT_MS = 200
const RETRANSMITS_MAX = 15
/** Longest time for which waiting data does not check the faults. */
const POLL_MS = 20

type Direction = keyof PortFaults

interface Item {
  readonly bytes: number
  readonly deliver: () => void
  dueMs: number
  /** Whether it has had its turn at the rate, and its chance of a loss. */
  isCharged: boolean
}

const chance = (): number => randomInt(2 ** 32) / 2 ** 32

/** One direction of a connection, which loses nothing, or of a port's datagrams. It keeps their order. */
class DelayLine {
  onRoom: (() => void) | null = null
  /** False while the receiver wants no more. */
  isFlowing = true
  private readonly impairer: PortImpairer
  private readonly direction: Direction
  private readonly isReliable: boolean
  private readonly items: Item[] = []
  private bytes = 0
  private timer: NodeJS.Timeout | null = null

  constructor(impairer: PortImpairer, direction: Direction, isReliable: boolean) {
    this.impairer = impairer
    this.direction = direction
    this.isReliable = isReliable
  }

  get isFull(): boolean {
    return this.bytes >= WINDOW_BYTES
  }

  add(bytes: number, deliver: () => void, { delayMs, jitterMs }: PortDirection): void {
    const dueMs = performance.now() + delayMs + (jitterMs && jitterMs * (2 * chance() - 1))
    this.items.push({ bytes: bytes + ITEM_BYTES, deliver, dueMs, isCharged: false })
    this.bytes += bytes + ITEM_BYTES
  }

  clear(): void {
    this.items.length = this.bytes = 0
  }

  /** Delivers what is due. */
  run(faults = this.impairer.faults()): void {
    const impairment = faults[this.direction]
    while (this.timer === null && this.isFlowing && this.items.length > 0) {
      const item = this.items[0]!
      const waitMs = this.isReliable && impairment.loss === 1 ? POLL_MS : this.waitMs(item, faults)
      if (waitMs > 0) this.timer = setTimeout(() => this.wake(), Math.min(waitMs, POLL_MS)).unref()
      else {
        this.items.shift()
        this.bytes -= item.bytes
        item.deliver()
      }
    }
    if (this.isFull || !this.isFlowing) return
    const { onRoom } = this
    this.onRoom = null
    onRoom?.()
  }

  private wake(): void {
    this.timer = null
    this.run()
  }

  private waitMs(item: Item, faults: PortFaults): number {
    const nowMs = performance.now()
    const { loss, bitsPerSecond } = faults[this.direction]
    if (item.isCharged || item.dueMs > nowMs) return item.dueMs - nowMs
    item.isCharged = true
    if (bitsPerSecond > 0)
      item.dueMs = this.impairer.send(this.direction, (item.bytes * 8_000) / bitsPerSecond, nowMs)
    if (this.isReliable && loss > 0)
      for (let tries = 0; tries < RETRANSMITS_MAX && chance() < loss; tries++) {
        // RFC 5681 §3.2: three later segments reveal a first loss within a round trip.
        const timeoutMs = tries === 0 && this.items.length > 3 ? 0 : RETRANSMIT_MS
        item.dueMs = Math.max(item.dueMs, nowMs) + timeoutMs + faults.in.delayMs + faults.out.delayMs
      }
    return item.dueMs - nowMs
  }
}

/** One end of a connection through an entrance. Its data, its end and its reset reach the other end in order. */
class ImpairedEnd extends Duplex {
  other!: ImpairedEnd
  readonly line: DelayLine
  private readonly impairer: PortImpairer
  private readonly direction: Direction

  /** @param direction - of what is written to it */
  constructor(impairer: PortImpairer, direction: Direction) {
    super()
    this.impairer = impairer
    this.direction = direction
    this.line = new DelayLine(impairer, direction, true)
    // The inner end may be reset before it is in a relay.
    this.on('error', () => {})
  }

  override _write(data: Buffer, _encoding: string, done: () => void): void {
    const faults = this.impairer.faults()
    const impairment = faults[this.direction]
    const step =
      (impairment.loss > 0 && impairment.loss < 1) || impairment.bitsPerSecond > 0
        ? SEGMENT_BYTES
        : data.length
    for (let at = 0; at < data.length; at += step) {
      const chunk = data.subarray(at, at + step)
      this.line.add(chunk.length, () => this.other.receive(chunk), impairment)
    }
    this.line.onRoom = done
    this.line.run(faults)
  }

  override _final(done: () => void): void {
    this.signal(() => this.other.receive(null))
    done()
  }

  override _read(): void {
    const { line } = this.other
    if (line.isFlowing) return
    line.isFlowing = true
    line.run()
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.other.line.clear()
    if (!this.other.destroyed && !(this.readableEnded && this.writableFinished)) {
      this.line.isFlowing = true
      this.signal(() => this.other.destroy(Object.assign(new Error('reset'), { code: 'ECONNRESET' })))
    }
    done(error)
  }

  private receive(data: Buffer | null): void {
    // What was sent before a reset does not wait for the receiver, who may never read.
    if (!this.destroyed && !this.push(data) && data !== null && !this.other.destroyed)
      this.other.line.isFlowing = false
  }

  private signal(deliver: () => void): void {
    const faults = this.impairer.faults()
    this.line.add(0, deliver, faults[this.direction])
    this.line.run(faults)
  }
}

export class PortImpairer {
  readonly faults: () => PortFaults
  /** When each direction has sent all that it was given, at its rate. */
  private readonly idleAtMs = { in: 0, out: 0 }
  private readonly datagrams = {
    in: new DelayLine(this, 'in', false),
    out: new DelayLine(this, 'out', false),
  }

  constructor(faults: () => PortFaults) {
    this.faults = faults
  }

  /** @returns the time at which data that takes this long has been sent */
  send(direction: Direction, durationMs: number, nowMs: number): number {
    // Timers fire late, so a busy line may catch up.
    this.idleAtMs[direction] = Math.max(this.idleAtMs[direction], nowMs - POLL_MS) + durationMs
    return this.idleAtMs[direction]
  }

  /** @param arrive - gets the stream that stands for the client, once the node can be reached */
  admit(client: Duplex, arrive: (client: Duplex) => void): void {
    const [outer, inner] = [new ImpairedEnd(this, 'in'), new ImpairedEnd(this, 'out')]
    ;[outer.other, inner.other] = [inner, outer]
    const tryToArrive = (): void => {
      const faults = this.faults()
      if (faults.in.loss < 1 && faults.out.loss < 1) arrive(inner)
      else if (outer.destroyed) inner.destroy()
      else setTimeout(tryToArrive, POLL_MS).unref()
    }
    tryToArrive()
    void relay(client, outer)
  }

  /** Calls `deliver` when a datagram arrives, unless it is lost. */
  pass(direction: Direction, bytes: number, deliver: () => void): void {
    const faults = this.faults()
    const [impairment, line] = [faults[direction], this.datagrams[direction]]
    if (line.isFull || (impairment.loss > 0 && chance() < impairment.loss)) return
    line.add(bytes, deliver, impairment)
    line.run(faults)
  }
}

const impairers = new Map<number, PortImpairer>()

/** The entrance to a port of this process's node. @returns undefined unless a lab has started the process */
export function processPortImpairer(port: number): PortImpairer | undefined {
  const file = process.env[PORT_FAULTS_VARIABLE]
  if (file !== undefined && !impairers.has(port))
    impairers.set(port, new PortImpairer(() => readPortFaults(file, port)))
  return impairers.get(port)
}
