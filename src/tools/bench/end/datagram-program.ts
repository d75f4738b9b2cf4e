/** The program of a benchmark over datagram sockets. It has both ends, which are two stacks in this process. */
import { StackError } from '../../../stack/base/errors.ts'
import { takeSnapshot } from '../../../stack/packet/verify/snapshot.ts'
import { destination, UdpEndpoint } from '../../../stack/socket/endpoint.ts'
import { dupb, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { msgdsize } from '../../../stack/streams/mblk/message.ts'
import { messageFrom } from '../../../stack/streams/mblk/pullup.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import type { CopiesCheck } from '../copies/copies-result.ts'
import { DATAGRAM_BYTES } from '../copies/user-code-kind.ts'
import { type LoadSeconds, RoundTrips, type RoundTripTimes } from '../harness/loads.ts'
import { FAR, NEAR } from '../harness/peers.ts'
import type { MeasuredProgram, MessageSender } from './message-program.ts'
import { Digest, patternBytes } from './pattern.ts'
import { PORT_DISCARD } from './services.ts'

/** Datagrams under way. All queues have room for them, so none is lost. */
const WINDOW = 32
const MOVED_DATAGRAMS = 1_024
/** Time without an arrival after which a datagram counts as lost, in ms. */
const LOST_MS = 10_000

export class DatagramProgram implements MeasuredProgram {
  private readonly runtime: Runtime
  private readonly sockets: readonly UdpEndpoint[]
  private readonly peers = [NEAR, FAR].map(address => destination(address, PORT_DISCARD))
  private readonly payload = patternBytes(DATAGRAM_BYTES)
  private readonly block: Mblk
  /** Payload that has left the sending socket, and that has reached the receiving one. */
  private sentBytes = 0
  private arrivedBytes = 0

  /** @param runtimes - the measured stack and its peer, which share an arena */
  constructor(runtimes: readonly [Runtime, Runtime], protocol: string) {
    this.runtime = runtimes[0]
    this.sockets = runtimes.map(one => UdpEndpoint.open(one, { protocol, bind: { port: PORT_DISCARD } }))
    this.block = messageFrom(this.runtime.arena, this.payload, 0, DATAGRAM_BYTES, 'edge')!
  }

  /** Sends from one end while `shouldContinue` says so. Resolves when nothing is under way. @param inspect - borrows each arrival */
  private flow(from: number, shouldContinue: () => boolean, inspect?: (data: Mblk) => void): Promise<void> {
    return new Promise((resolve, reject) => {
      let seenBytes = -1
      const watch = setInterval(() => {
        const lost = this.sentBytes - this.arrivedBytes
        if (seenBytes === this.arrivedBytes)
          reject(new StackError('ERR_PROTOCOL', `${lost} bytes did not arrive`))
        seenBytes = this.arrivedBytes
      }, LOST_MS / 2)
      const more = (): void => {
        while (this.sentBytes - this.arrivedBytes < WINDOW * DATAGRAM_BYTES && shouldContinue()) {
          this.sentBytes += DATAGRAM_BYTES
          const data = dupb(this.block)!
          if (!this.sockets[from]!.sendTo(data, this.peers[from]!)) freemsg(data)
        }
        if (this.sentBytes > this.arrivedBytes) return
        clearInterval(watch)
        resolve()
      }
      this.sockets[1 - from]!.onMessage = mp => {
        this.arrivedBytes += msgdsize(mp)
        if (mp.cont !== null) inspect?.(mp.cont)
        freemsg(mp)
        more()
      }
      more()
    })
  }

  async send(): Promise<MessageSender> {
    let isStopped = false
    let failure: unknown = null
    this.flow(0, () => !isStopped).catch(error => (failure = error))
    const pendingBytes = (): number => {
      if (failure !== null) throw failure
      return this.sentBytes - this.arrivedBytes
    }
    return { bytes: () => [this.arrivedBytes], pendingBytes, stop: () => (isStopped = true) }
  }

  async check(): Promise<CopiesCheck> {
    const [sent, arrived] = [new Digest(), new Digest()]
    for (let i = 0; i < MOVED_DATAGRAMS; i++) sent.add(this.payload, 0, DATAGRAM_BYTES)
    await this.move(0, data => arrived.add(takeSnapshot(data).bytes, 0, msgdsize(data)))
    return { bytes: sent.bytes, sent: sent.text(), arrived: arrived.text() }
  }

  async pingpong(times: LoadSeconds): Promise<RoundTripTimes> {
    const trips = new RoundTrips(times)
    do for (const from of [0, 1]) await this.flow(from, countdown(1))
    while (trips.next())
    return trips.result()
  }

  /** @param from - 0 to send, and 1 to receive @returns the bytes that arrived */
  async move(from: number, inspect?: (data: Mblk) => void): Promise<number> {
    const before = this.arrivedBytes
    await this.flow(from, countdown(MOVED_DATAGRAMS), inspect)
    return this.arrivedBytes - before
  }

  /** The figures of `WorkProgram.measure`. */
  async measure(from: number, { seconds, warmupSeconds }: LoadSeconds): Promise<Record<string, number>> {
    const run = async (duration: number): Promise<number> => {
      const endAt = performance.now() + duration * 1_000
      let bytes = 0
      do bytes += await this.move(from)
      while (performance.now() < endAt)
      return bytes
    }
    await run(warmupSeconds)
    const { stack, edge } = this.runtime.arena.copies
    const before = { copied: stack.bytes + edge.bytes, cpu: process.cpuUsage(), at: performance.now() }
    const bytes = await run(seconds)
    const { user, system } = process.cpuUsage(before.cpu)
    return {
      gbitPerSecond: (bytes * 8e-6) / (performance.now() - before.at),
      cpuNsPerByte: ((user + system) * 1e3) / bytes,
      copiedUser: Number(((stack.bytes + edge.bytes - before.copied) / bytes).toFixed(2)),
      copiedKernel: 0,
    }
  }
}

function countdown(count: number): () => boolean {
  let left = count
  return () => left-- > 0
}
