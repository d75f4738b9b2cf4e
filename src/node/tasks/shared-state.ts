/** Numbers and memory that the processors of a node share by name. Whichever asks first makes them, and none waits. */
import { BroadcastChannel, type MessagePort, receiveMessageOnPort } from 'node:worker_threads'
import type { SharedNumber } from '../../stack/base/shared-number.ts'
import { sharedNumber } from './shared-numbers.ts'

/** Bits of an offer's number that hold its maker. The others count the offers under its name. */
const CREATOR_MASK = 0xff

/** Null takes an offer back. */
type Offer = readonly [key: string, memory: SharedArrayBuffer | null]

export class SharedState {
  readonly numbers: SharedArrayBuffer
  private readonly index: number
  private readonly channel: BroadcastChannel
  /** The last offer of each other processor under each name, until it is taken. */
  private readonly offers = new Map<string, SharedArrayBuffer>()
  /** By name, the number of the offer that this processor took last. */
  private readonly acceptedOffers = new Map<string, number>()

  /** All processors must have made theirs before one calls {@link memory}. @param numbers - the node's table */
  constructor(numbers: SharedArrayBuffer, index: number) {
    this.numbers = numbers
    this.index = index
    const id = this.number('channel').value
    id[0] ||= Math.random()
    this.channel = new BroadcastChannel(`putnext ${id[0]}`)
    this.channel.onmessage = event => this.recordOffer((event as { data: Offer }).data)
    this.channel.unref()
  }

  number(name: string): SharedNumber {
    return sharedNumber(this.numbers, name)
  }

  memory(purpose: string, bytes: number): SharedArrayBuffer {
    const name = `${purpose} ${bytes}`
    const { buffer, byteOffset } = this.number(name).value
    const latest = new Int32Array(buffer, byteOffset, 1)
    const old = this.acceptedOffers.get(name) ?? 0
    const made = new SharedArrayBuffer(bytes)
    const own = (old | CREATOR_MASK) + 1 + this.index
    // An offer is sent before it can win, so the others find it in their queues.
    this.channel.postMessage([`${this.index} ${name}`, made])
    const found = Atomics.compareExchange(latest, 0, old, own)
    this.acceptedOffers.set(name, found === old ? own : found)
    if (found === old) return made
    this.channel.postMessage([`${this.index} ${name}`, null])
    const port = this.channel as unknown as MessagePort
    for (let one = receiveMessageOnPort(port); one !== undefined; one = receiveMessageOnPort(port))
      this.recordOffer(one.message)
    const key = `${found & CREATOR_MASK} ${name}`
    const memory = this.offers.get(key) ?? made
    this.offers.delete(key)
    return memory
  }

  close(): void {
    this.channel.close()
  }

  private recordOffer([key, memory]: Offer): void {
    if (memory === null) this.offers.delete(key)
    else this.offers.set(key, memory)
  }
}
