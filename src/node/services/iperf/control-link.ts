/** A control connection: queues outgoing bytes until there is room, and passes on incoming ones. */
import type { BulkConnection } from './bulk.ts'

const READ_BYTES = 16 * 1024
/** Maximum bytes queued for a peer that does not read. */
const WAITING_BYTES_MAX = 2 * 1024 * 1024

export class ControlLink {
  readonly connection: BulkConnection
  private waiting: Uint8Array[] = []
  private waitingBytes = 0
  private closing = false

  /**
   * @param onBytes - receives a copy of incoming bytes
   * @param onEnd - called once when the peer closes or breaks the connection; not after {@link close}
   */
  constructor(connection: BulkConnection, onBytes: (bytes: Uint8Array) => void, onEnd: () => void) {
    this.connection = connection
    let ended = false
    const end = (): void => {
      if (!ended && !this.closing) onEnd()
      ended = true
    }
    connection.onReadable = () => {
      const into = new Uint8Array(READ_BYTES)
      for (
        let size = connection.fill(into, 0, READ_BYTES);
        size > 0;
        size = connection.fill(into, 0, READ_BYTES)
      ) {
        if (this.closing) continue
        onBytes(into.slice(0, size))
      }
    }
    connection.onWritable = () => this.flush()
    connection.onEnd = end
    connection.onClosed = () => {
      end()
      connection.close()
    }
  }

  send(bytes: Uint8Array): void {
    this.waiting.push(bytes)
    this.waitingBytes += bytes.length
    if (this.waitingBytes > WAITING_BYTES_MAX) return this.connection.abort()
    this.flush()
  }

  private flush(): void {
    try {
      for (let first = this.waiting[0]; first !== undefined; first = this.waiting[0]) {
        const taken = this.connection.write(first)
        this.waitingBytes -= taken
        if (taken < first.length) {
          this.waiting[0] = first.subarray(taken)
          return
        }
        this.waiting.shift()
      }
      if (this.closing) this.connection.close()
    } catch {
      // The connection has ended: `onClosed` reports that.
      this.waiting = []
    }
  }

  /** Closes the connection once all queued bytes are sent. */
  close(): void {
    this.closing = true
    this.flush()
  }
}
