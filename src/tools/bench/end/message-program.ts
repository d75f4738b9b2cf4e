/** The sending program of a benchmark. Works with any connection that has the `TcpConnection` interface. */
import { setTimeout as delay } from 'node:timers/promises'
import { StackError } from '../../../stack/base/errors.ts'
import type { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import { allocb, dupb, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Arena } from '../../../stack/streams/mblk/arena.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import type { CopiesCheck } from '../copies/copies-result.ts'
import { type LoadSeconds, RoundTrips, type RoundTripTimes } from '../harness/loads.ts'
import { CHECK_ROUNDS, CHECK_SIZES, Digest, MessagePool, patternBytes } from './pattern.ts'
import { PORT_DIGEST, PORT_DISCARD, PORT_ECHO } from './services.ts'

/** The part of a connection that the program uses. */
type ProgramConnection = Pick<
  TcpConnection,
  | 'putmsg'
  | 'getmsg'
  | 'write'
  | 'sendOwned'
  | 'shutdown'
  | 'close'
  | 'bytesWritten'
  | 'info'
  | 'stream'
  | 'onConnect'
  | 'onWritable'
  | 'onReadable'
  | 'onEnd'
  | 'onClosed'
>

interface Undelivered {
  undelivered?(): { readonly unackedBytes: number; readonly notSentBytes: number } | null
}

/** How the program sends: as messages, by a copying write, or by handing over its own memory. */
export type SendMode = 'messages' | 'write' | 'owned'

export interface MessageSender {
  /** Bytes that the other end of each connection has received so far. */
  readonly bytes: () => readonly number[]
  /** Bytes that were written, and have not arrived yet. @throws StackError `ERR_HOST` if a connection has ended */
  readonly pendingBytes: () => number
  readonly stop: () => void
}

/** Operations that a measurement needs from a program. */
export interface MeasuredProgram {
  /** Sends messages of one size on `connections` connections until stopped. */
  send(bytes: number, way: SendMode, connections: number): Promise<MessageSender>
  /** Transfers known bytes and has the other end report their digest. */
  check(): Promise<CopiesCheck>
  /** Bounces one byte back and forth. */
  pingpong(times: LoadSeconds): Promise<RoundTripTimes>
}

/** Timeout in ms for the check before the first measurement, so that a stuck arm fails with an error. */
const CHECK_TIMEOUT_MS = 20_000
/** Connect timeout in ms. The fourth SYN is sent after 7 seconds; a path that drops all four is dead. */
const CONNECT_TIMEOUT_MS = 10_000
/** Size in bytes of the program's own buffer, which is sent in rotation. */
const PATTERN_BYTES = 4 * 1024 * 1024

export class SendingProgram implements MeasuredProgram {
  private readonly arena: Arena
  private readonly connect: (port: number) => ProgramConnection
  private readonly partBytes: number | undefined
  private readonly pattern = patternBytes(PATTERN_BYTES)
  private readonly messagesMax: number | undefined
  private readonly bulk: ProgramConnection[] = []
  /** Reason why one of the connections in `bulk` has ended, or null. */
  private closeReason: string | null = null

  /**
   * @param connect - opens a connection to a port on the peer; writes are queued until it is established
   * @param partBytes - maximum message bytes per block
   * @param messagesMax - number of messages sent in rotation; by default more than fit in the CPU caches
   */
  constructor(
    arena: Arena,
    connect: (port: number) => ProgramConnection,
    partBytes?: number,
    messagesMax?: number,
  ) {
    this.arena = arena
    this.connect = connect
    this.partBytes = partBytes
    this.messagesMax = messagesMax
  }

  async send(bytes: number, mode: SendMode, connections = 1): Promise<MessageSender> {
    while (this.bulk.length < connections) {
      const connection = await this.open(PORT_DISCARD)
      connection.onClosed = (reason, error) => {
        this.closeReason = error?.message ?? reason
      }
      this.bulk.push(connection)
    }
    const used = this.bulk.slice(0, connections)
    const sources: { close(): void }[] = []
    for (const connection of used) {
      const source =
        mode === 'messages' ? await this.messages(connection, bytes) : this.memory(connection, bytes, mode)
      sources.push(source)
      connection.onWritable = source.fill
      source.fill()
    }
    const stop = (): void => {
      for (const connection of used) connection.onWritable = null
      for (const source of sources) source.close()
    }
    // Exclude buffered bytes: the send buffer grows during the load and differs between streams.
    const arrived = (connection: ProgramConnection): number => {
      // A user's transport has no TCP_INFO.
      const info = connection.info() ?? (connection.stream.driverState as Undelivered).undelivered?.() ?? null
      return connection.bytesWritten - (info === null ? 0 : info.unackedBytes + info.notSentBytes)
    }
    const pendingBytes = (): number => {
      if (this.closeReason !== null)
        throw new StackError('ERR_HOST', `a connection ended during the measurement: ${this.closeReason}`)
      return used.reduce((sum, connection) => sum + connection.bytesWritten - arrived(connection), 0)
    }
    return { bytes: () => used.map(arrived), pendingBytes, stop }
  }

  private async messages(
    connection: ProgramConnection,
    bytes: number,
  ): Promise<{ fill: () => void; close: () => void }> {
    const pool = await this.pool(bytes)
    let held: Mblk | null = null
    const fill = (): void => {
      for (;;) {
        held ??= pool.message()
        if (held === null || !connection.putmsg(held)) return
        held = null
      }
    }
    const close = (): void => {
      if (held !== null) freemsg(held)
      pool.close()
    }
    return { fill, close }
  }

  /** Builds a message pool, waiting if earlier messages still hold the blocks. */
  private async pool(bytes: number): Promise<MessagePool> {
    for (const end = performance.now() + CHECK_TIMEOUT_MS; ;) {
      const pool = MessagePool.fill(this.arena, bytes, this.pattern, this.partBytes, this.messagesMax)
      if (pool !== null) return pool
      if (performance.now() > end) throw new StackError('ERR_NO_BUFFERS', `no blocks for ${bytes} bytes`)
      await delay(1)
    }
  }

  private memory(
    connection: ProgramConnection,
    bytes: number,
    mode: SendMode,
  ): { fill: () => void; close: () => void } {
    const parts = Math.max(1, Math.min(1_024, Math.floor(PATTERN_BYTES / bytes)))
    const all = Array.from({ length: parts }, (_, i) => this.pattern.subarray(i * bytes, (i + 1) * bytes))
    const released = (): void => {}
    let next = 0
    let rest: Uint8Array | null = null
    const own = (): void => {
      while (connection.sendOwned(all[next]!, released)) if (++next === parts) next = 0
    }
    const copy = (): void => {
      for (;;) {
        const data: Uint8Array = rest ?? all[next]!
        const done = connection.write(data)
        if (done < data.length) {
          rest = done === 0 ? data : data.subarray(done)
          return
        }
        rest = null
        if (++next === parts) next = 0
      }
    }
    return { fill: mode === 'owned' ? own : copy, close: () => {} }
  }

  async check(): Promise<CopiesCheck> {
    const connection = await this.open(PORT_DIGEST)
    const digest = new Digest()
    const sizes = Array.from({ length: CHECK_ROUNDS }, () => CHECK_SIZES).flat()
    const reply: number[] = []
    const arrived = new Promise<string>(resolve => {
      connection.onReadable = () => {
        for (let mp = connection.getmsg(); mp !== null; mp = connection.getmsg()) {
          for (let bp: Mblk | null = mp; bp !== null; bp = bp.cont)
            for (let i = bp.rptr; i < bp.wptr; i++) reply.push(bp.bytes[i]!)
          freemsg(mp)
        }
      }
      connection.onEnd = () => resolve(String.fromCharCode(...reply))
      connection.onClosed = () => resolve(String.fromCharCode(...reply))
    })
    let held: Mblk | null = null
    const more = (): void => {
      while (sizes.length > 0) {
        held ??= this.checkedMessage(sizes, digest)
        if (held === null) setTimeout(more, 1)
        if (held === null || !connection.putmsg(held)) return
        held = null
        sizes.shift()
      }
      connection.onWritable = null
      connection.shutdown()
    }
    connection.onWritable = more
    more()
    const text = await withTimeout(arrived, 'the digest of the checked transfer does not come')
    connection.close()
    return { bytes: digest.bytes, sent: digest.text(), arrived: text }
  }

  /** Builds a message of size `sizes[0]` and adds it to the digest. @returns null if no blocks are free */
  private checkedMessage(sizes: readonly number[], digest: Digest): Mblk | null {
    // Start each message at a different offset, so that swapped messages are detected.
    const from = this.pattern.subarray((sizes.length * 997) & ~3)
    const pool = MessagePool.fill(this.arena, sizes[0]!, from, this.partBytes, 1)
    if (pool === null) return null
    const mp = pool.message()
    pool.close()
    for (let bp = mp; bp !== null; bp = bp.cont) digest.add(bp.bytes, bp.rptr, bp.wptr)
    return mp
  }

  async pingpong(times: LoadSeconds): Promise<RoundTripTimes> {
    const connection = await this.open(PORT_ECHO)
    const byte = allocb(this.arena, 1)!
    byte.dblk.bytes[byte.wptr++] = 0x78
    const trips = new RoundTrips(times)
    await new Promise<void>((resolve, reject) => {
      connection.onReadable = () => {
        for (let mp = connection.getmsg(); mp !== null; mp = connection.getmsg()) freemsg(mp)
        if (trips.next()) connection.putmsg(dupb(byte)!)
        else resolve()
      }
      connection.onClosed = () => reject(new StackError('ERR_HOST', 'the echo connection ended'))
      connection.putmsg(dupb(byte)!)
    })
    connection.close()
    freemsg(byte)
    return trips.result()
  }

  private async open(port: number): Promise<ProgramConnection> {
    const connection = this.connect(port)
    const open = new Promise<void>((resolve, reject) => {
      connection.onConnect = resolve
      connection.onClosed = (reason, error) =>
        reject(error ?? new StackError('ERR_HOST', `the connection to port ${port} ended: ${reason}`))
    })
    await withTimeout(open, `no connection to port ${port}`, CONNECT_TIMEOUT_MS)
    connection.onClosed = null
    return connection
  }
}

async function withTimeout<T>(
  wanted: Promise<T>,
  otherwise: string,
  timeoutMs = CHECK_TIMEOUT_MS,
): Promise<T> {
  let timer: NodeJS.Timeout | undefined
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new StackError('ERR_TIMED_OUT', otherwise)), timeoutMs)
  })
  try {
    return await Promise.race([wanted, late])
  } finally {
    clearTimeout(timer)
  }
}
