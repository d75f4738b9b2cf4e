/**
 * Decides when a polling node leaves its device unread for a moment, as a network card moderates its interrupts. Reading
 * a fast stream on the heels of its sender slows that sender down, with shared locks and an acknowledgment for each packet.
 */

/** Bytes that must arrive before the first pause, while nothing but acknowledgments leaves. */
const STREAM_BYTES = 32 * 1024 * 1024
/** A pause pays if more bytes than this pile up. A sender with fewer is slow, or was waiting for its window. */
const BURST_BYTES = 256 * 1024

export class ReadPause {
  /** Bytes received, up to twice {@link STREAM_BYTES}. A pause that does not pay costs a quarter of that. */
  private credit = 0
  /** `burst`: the next read takes what piled up. `ack`: the next write acknowledges it, and must not read. */
  private phase: 'off' | 'pause' | 'burst' | 'ack' = 'off'

  /** Begins a pause if one is worthwhile. @returns true if it did */
  begin(): boolean {
    if (this.credit < STREAM_BYTES) return false
    this.phase = 'pause'
    return true
  }

  end(): void {
    this.phase = 'burst'
  }

  /** Asked once before each exchange. @param writes - the exchange has packets to write */
  allowsRead(writes: boolean): boolean {
    if (this.phase !== 'ack') return this.phase !== 'pause'
    this.phase = 'off'
    return !writes
  }

  /** @param isEmpty - the read left nothing in the device */
  recordRead(bytes: number, isEmpty: boolean): void {
    this.credit = Math.min(this.credit + bytes, 2 * STREAM_BYTES)
    if (this.phase !== 'burst') return
    this.phase = bytes > BURST_BYTES && isEmpty ? 'ack' : 'off'
    if (bytes <= BURST_BYTES) this.credit -= STREAM_BYTES / 2
  }

  /** The node sends data, so a peer may be waiting for more of it. */
  recordDataSent(): void {
    this.credit = 0
  }
}
