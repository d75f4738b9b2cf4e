/**
 * The rings between the processors of a node, and the bells that wake them. Each processor can write to the next one
 * and to the first, and the first to all.
 */
import { KERNEL_PORTS_BYTES } from '../../transport/kernel-ports.ts'
import { makeRingMemory, RecordRing } from './ring.ts'

/** Words from one bell to the next, so that each has a cache line of its own. */
const BELL_WORDS = 32
/** Size of `Sharing.tracked`, a power of two. A collision costs the first packets of a connection a round. */
const TRACKED_WORDS = 2 ** 20
const AWAKE = 0
const ASLEEP = 1

/** The memory of all rings and bells. It stays shared when it is sent to a thread. */
export interface MailMemory {
  /** By writer, then by reader. */
  readonly rings: readonly (readonly (SharedArrayBuffer | null)[])[]
  readonly bells: SharedArrayBuffer
  readonly tracked: SharedArrayBuffer
  /** For the ports that the node keeps from a kernel above it. */
  readonly kernelPorts: SharedArrayBuffer
}

export function makeMailMemory(count: number): MailMemory {
  const all = Array.from({ length: count }, (_, index) => index)
  const isUsed = (from: number, to: number): boolean =>
    from !== to && (from === 0 || to === 0 || to === from + 1)
  return {
    rings: all.map(from => all.map(to => (isUsed(from, to) ? makeRingMemory() : null))),
    bells: new SharedArrayBuffer(4 * BELL_WORDS * count),
    tracked: new SharedArrayBuffer(4 * TRACKED_WORDS),
    kernelPorts: new SharedArrayBuffer(KERNEL_PORTS_BYTES),
  }
}

/** Node has had this function since version 16; the types of ES2023 lack it. */
const { waitAsync } = Atomics as unknown as {
  waitAsync(words: Int32Array, at: number, value: number): { value: Promise<unknown> | string }
}

/** One processor's ends of the rings. */
export class Mail {
  readonly index: number
  readonly count: number
  /** By reader. */
  readonly to: readonly (RecordRing | null)[]
  readonly from: readonly RecordRing[]
  private readonly doorbells: Int32Array

  constructor({ rings, bells }: MailMemory, index: number) {
    this.index = index
    this.count = rings.length
    this.to = rings[index]!.map(memory => memory && new RecordRing(memory))
    this.from = rings.flatMap(row => (row[index] ? [new RecordRing(row[index])] : []))
    this.doorbells = new Int32Array(bells)
  }

  get hasPending(): boolean {
    const { from } = this
    for (let i = 0; i < from.length; i++) if (from[i]!.peek() >= 0) return true
    return false
  }

  /** Shows a processor what was written for it, and wakes it if it sleeps. */
  send(to: number): void {
    this.to[to]!.publish()
    this.ringDoorbell(to)
  }

  /** Ends a processor's {@link sleep}. */
  ringDoorbell(processor: number): void {
    const { doorbells: bells } = this
    const at = BELL_WORDS * processor
    if (Atomics.load(bells, at) === ASLEEP && Atomics.exchange(bells, at, AWAKE) === ASLEEP)
      Atomics.notify(bells, at)
  }

  /** Calls `wake` from the event loop once a record waits. It does not keep the thread alive. */
  sleep(wake: () => void): void {
    const { doorbells: bells } = this
    const at = BELL_WORDS * this.index
    Atomics.store(bells, at, ASLEEP)
    const { value } = waitAsync(bells, at, ASLEEP)
    void Promise.resolve(value).then(wake)
    // A record that was published before the bell was set did not ring it.
    if (this.hasPending) this.ringDoorbell(this.index)
  }
}
