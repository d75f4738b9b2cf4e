/**
 * A node in another process refuses a datagram only after `send` has returned. So the callback of `send` waits for the
 * answer to a later request, which arrives after any refusal. One request covers all datagrams sent before it.
 */
import { after, type Instant, milliseconds } from '../../base/time.ts'
import type { Stream } from '../../streams/stream.ts'
import { BARRIER_REQUEST } from '../../transport/datagram-end.ts'
import type { UdpError } from '../endpoint.ts'

/** How long after the node accepted a datagram further ones to the same address are assumed to be accepted. */
const ACCEPTED_FOR = milliseconds(1_000)

interface PendingDatagram {
  /** Destination address; null for the connected peer. */
  readonly to: string | null
  readonly done: (refusal: string | null) => void
  /** Errno name. */
  refusal: string | null
}

export class DgramVerdicts {
  private readonly stream: Stream
  /** Pending datagrams by tag, in sending order. The stream's flow control bounds their number. */
  private readonly pending = new Map<number, PendingDatagram>()
  private accepted: { readonly to: string | null; readonly until: Instant } | null = null

  constructor(stream: Stream) {
    this.stream = stream
  }

  /**
   * Whether a send's callback must wait for the node. Not if the node just accepted this address and no send is
   * pending.
   */
  mustWait(to: string | null): boolean {
    const { accepted } = this
    return this.pending.size > 0 || accepted?.to !== to || this.stream.runtime.clock.now() >= accepted.until
  }

  /** @param done - gets the errno name of the refusal, or null */
  wait(tag: number, to: string | null, done: PendingDatagram['done']): void {
    this.pending.set(tag, { to, done, refusal: null })
    if (this.pending.size === 1) void this.queryNode()
  }

  onRefused({ tag, error }: UdpError): void {
    this.reset()
    const datagram = this.pending.get(tag)
    if (datagram !== undefined) datagram.refusal = error.errnoName
  }

  /** Forces a check of the next datagram, whatever its address. */
  reset(): void {
    this.accepted = null
  }

  /** Called when the socket closes. Datagrams not refused so far count as sent. */
  close(): void {
    this.settle([...this.pending.keys()])
  }

  private async queryNode(): Promise<void> {
    const { keepalive } = this.stream.runtime
    keepalive?.ref()
    while (this.pending.size > 0) {
      const tags = [...this.pending.keys()]
      // The socket itself reports a broken stream.
      await this.stream.ioctl(BARRIER_REQUEST).catch(() => {})
      this.settle(tags)
    }
    keepalive?.unref()
  }

  private settle(tags: readonly number[]): void {
    const until = after(this.stream.runtime.clock.now(), ACCEPTED_FOR)
    for (const tag of tags) {
      const datagram = this.pending.get(tag)
      if (datagram === undefined) continue
      this.pending.delete(tag)
      this.accepted = datagram.refusal === null ? { to: datagram.to, until } : null
      datagram.done(datagram.refusal)
    }
  }
}
