/** Puts the packets of several links into the order of time. Each link sends its own in order, but in batches. */

/** Longest time in ms by which one link's batch is expected to follow another's. */
export const HOLD_MS = 200
/** Most bytes that are held. Beyond it, packets leave at once and may be out of order. */
const HELD_MAX = 128 * 1024 * 1024
/** Bytes of memory that a packet needs beside its own. */
const OVERHEAD_BYTES = 256

interface TimedPacket {
  readonly timeUs: number
  readonly isSent: boolean
  readonly bytes: Uint8Array
}

export class TimeOrder<Packet extends TimedPacket> {
  private held: { readonly packet: Packet; readonly addedMs: number }[] = []
  private heldBytes = 0
  /** The last packet of each link that has sent some recently. */
  private readonly last = new Map<string, { readonly timeUs: number; readonly addedMs: number }>()

  add(link: string, packets: readonly Packet[], nowMs: number): void {
    for (const packet of packets) {
      this.held.push({ packet, addedMs: nowMs })
      this.heldBytes += packet.bytes.length + OVERHEAD_BYTES
    }
    if (packets.length > 0) this.last.set(link, { timeUs: packets.at(-1)!.timeUs, addedMs: nowMs })
  }

  /** Removes the packets that no link can precede any more. @param nowMs - infinite for all */
  take(nowMs: number): Packet[] {
    const dueMs = this.heldBytes > HELD_MAX ? Number.POSITIVE_INFINITY : nowMs - HOLD_MS
    for (const [link, { addedMs }] of this.last) if (addedMs <= dueMs) this.last.delete(link)
    // A link that is still sending may have a backlog.
    const untilUs = Math.min(...[...this.last.values()].map(({ timeUs }) => timeUs))
    // Within one microsecond, a packet arrives before it leaves.
    this.held.sort(
      ({ packet: a }, { packet: b }) =>
        a.timeUs - b.timeUs || (a.isSent === b.isSent ? 0 : a.isSent ? 1 : -1),
    )
    const firstPending = this.held.findIndex(
      ({ packet, addedMs }) => addedMs > dueMs || packet.timeUs > untilUs,
    )
    const due = this.held
      .splice(0, firstPending < 0 ? this.held.length : firstPending)
      .map(({ packet }) => packet)
    for (const { bytes } of due) this.heldBytes -= bytes.length + OVERHEAD_BYTES
    return due
  }
}
