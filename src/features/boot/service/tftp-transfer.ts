/** Sends one file to one TFTP client, from a port of its own. */

import type { WebFile } from '../../../node/services/http1/server.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { after, seconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { type BootPath, DatagramPort } from './datagrams.ts'
import { emitData, readTftp, type TftpOptions, WINDOW_BYTES_MAX } from './tftp-message.ts'

/** Times that a window is sent before the client counts as gone. */
const TRIES_MAX = 6
/** Bytes read from the disk at once. */
const CHUNK_BYTES = 2 * WINDOW_BYTES_MAX

export class TftpTransfer {
  private readonly runtime: Runtime
  private readonly path: BootPath
  private readonly port: DatagramPort
  private readonly counters: { repeats: number }
  private readonly timer = new Timer(() => this.inFlight?.settle(null))
  /** The blocks in flight, and the receiver of the number of the last one that the client acknowledges. */
  private inFlight: {
    readonly first: number
    readonly count: number
    settle(block: number | null): void
  } | null = null
  private lastBlock = -1
  /** True from the last acknowledgment on: the client's next request may come in the same turn. */
  isFinished = false

  /** @throws StackError if no port can be opened */
  constructor(runtime: Runtime, path: BootPath, counters: { repeats: number }) {
    this.runtime = runtime
    this.path = path
    this.counters = counters
    this.port = new DatagramPort(runtime, path, bytes => this.receive(bytes))
    this.port.endpoint.onError = ({ hard }) => hard && this.close()
  }

  /** @returns false if the client gave up or is gone @throws if the file cannot be read */
  async run(
    file: WebFile,
    { blockBytes, windowBlocks, timeoutSeconds, confirmation }: TftpOptions,
  ): Promise<boolean> {
    if (confirmation !== null && (await this.deliver(0, [confirmation], timeoutSeconds)) === null)
      return false
    // The last block is shorter than the others, so it may be empty.
    const blocks = Math.floor(file.bytes / blockBytes) + 1
    this.lastBlock = blocks
    let [chunk, chunkAt] = [Buffer.alloc(0), 0]
    for (let done: number | null = 0; done !== blocks;) {
      const first: number = done + 1
      const count = Math.min(windowBlocks, blocks - done)
      const at = done * blockBytes
      if (Math.min(at + count * blockBytes, file.bytes) > chunkAt + chunk.length) {
        chunk = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, file.bytes - at))
        chunkAt = at
        if ((await file.read(chunk, at)) < chunk.length)
          throw new StackError('ERR_DAMAGED', 'the file has become shorter')
      }
      const rest = chunk.subarray(at - chunkAt)
      const window = Array.from({ length: count }, (_, i) =>
        emitData(first + i, rest.subarray(i * blockBytes, (i + 1) * blockBytes)),
      )
      done = await this.deliver(first, window, timeoutSeconds)
      if (done === null) return false
    }
    return true
  }

  /** Sends blocks until the client acknowledges one of them. @returns its number; null if the transfer has ended */
  private async deliver(
    first: number,
    window: readonly Buffer[],
    timeoutSeconds: number,
  ): Promise<number | null> {
    const { timers, clock } = this.runtime
    for (let tries = 0; tries < TRIES_MAX && !this.isFinished; tries++) {
      if (tries > 0) this.counters.repeats++
      const block = await new Promise<number | null>(settle => {
        this.inFlight = { first, count: window.length, settle }
        timers.arm(this.timer, after(clock.now(), seconds(timeoutSeconds)))
        for (const message of window) this.send(message)
      })
      if (block !== null) return block
    }
    return null
  }

  private receive(bytes: Buffer): void {
    const message = readTftp(bytes)
    if (message.kind === 'error') return this.close()
    if (message.kind !== 'ack' || this.inFlight === null) return
    const { first, count, settle } = this.inFlight
    // RFC 1123 §4.2.3.1: a repeated acknowledgment causes no data, or each block would be sent twice from then on.
    const ahead = (message.block - first) & 0xffff
    if (ahead >= count) return
    this.isFinished ||= first + ahead === this.lastBlock
    settle(first + ahead)
  }

  send(message: Buffer): void {
    this.port.send(message, this.path)
  }

  close(): void {
    this.isFinished = true
    this.runtime.timers.cancel(this.timer)
    this.port.close()
    this.inFlight?.settle(null)
  }
}
