/**
 * Many byte streams between the launcher and one agent, over the agent's standard streams. Everything travels as lines
 * of text, which every engine passes on unchanged. Each stream has one write in flight, so a slow reader stops only its
 * own stream, and the memory is bounded.
 */
import { Duplex, type Readable, type Writable } from 'node:stream'
import { readLines } from './messages.ts'

/** Least number of heartbeats in the time of silence that counts as death. */
const HEARTBEATS_MIN = 10
/** Longest time between two heartbeats, in ms. Proxies and API servers close a stream that is idle for a minute. */
const HEARTBEAT_MS_MAX = 10_000
/** Begins a message, and gives its length. A background job of the login may print anything before it. */
const MESSAGE_START = /putnext-message (\d+) /
/** Longest output of a login before the greeting, in lines. */
const BANNER_LINES_MAX = 10_000
/** Begins the agent's first line. It is the same in all versions, so that they can report their difference. */
const GREETING_PREFIX = 'putnext-agent '

/** A heartbeat has no field. */
interface ChannelMessage {
  readonly id?: number
  /** Opens a stream to the service with this name. */
  readonly open?: string
  /** Bytes, in base64. */
  readonly data?: string
  /** `more` asks for the next bytes, `end` follows the last ones, and `close` ends both directions. */
  readonly event?: 'more' | 'end' | 'close'
}

class ChannelStream extends Duplex {
  private readonly post: (message: ChannelMessage) => void
  private onWritten: (() => void) | null = null
  private owesCredit = false
  private isPeerClosed = false

  constructor(post: (message: ChannelMessage) => void) {
    super()
    this.post = post
  }

  receive({ data, event }: ChannelMessage): void {
    if (data !== undefined) {
      this.owesCredit = true
      if (this.push(Buffer.from(data, 'base64'))) this._read()
    }
    if (event === 'close') {
      this.isPeerClosed = true
      if (this.readableEnded) this.destroy()
      else this.once('end', () => this.destroy())
    }
    if (event === 'end' || event === 'close') this.push(null)
    if (event === 'more' || event === 'close') {
      const { onWritten } = this
      this.onWritten = null
      onWritten?.()
    }
  }

  override _read(): void {
    if (this.owesCredit) this.post({ event: 'more' })
    this.owesCredit = false
  }

  override _writev(chunks: { chunk: Buffer }[], done: () => void): void {
    const bytes = Buffer.concat(chunks.map(({ chunk }) => chunk))
    if (this.isPeerClosed || bytes.length === 0) {
      done()
      return
    }
    this.onWritten = done
    this.post({ data: bytes.toString('base64') })
  }

  override _final(done: () => void): void {
    this.post({ event: 'end' })
    done()
  }

  override _destroy(_: Error | null, done: () => void): void {
    this.post({ event: 'close' })
    done()
  }
}

export type AgentChannelEnd = 'closed' | 'silent'

export class AgentChannel {
  private readonly output: Writable
  private readonly lines: AsyncGenerator<string, void>
  private readonly streams = new Map<number, ChannelStream>()
  private lastId = 0
  private missedHeartbeats = 0
  private heartbeats = HEARTBEATS_MIN
  private isClosed = false

  constructor(input: Readable, output: Writable) {
    // A broken output shows as the end of the input, or as silence.
    this.output = output.on('error', () => {})
    this.lines = readLines(input, () => {
      this.missedHeartbeats = 0
    })
  }

  /** True if nothing has come for half of the silence. */
  get isQuiet(): boolean {
    return this.missedHeartbeats > this.heartbeats / 2
  }

  /** Sends the agent's first line. A login's banner may lack its last newline. */
  greet<T>(greeting: T): void {
    this.output.write(`\n${GREETING_PREFIX}${JSON.stringify(greeting)}\n`)
  }

  /** Reads the agent's first line, and skips what a login prints before it. @returns undefined if there is none */
  async greeting<T>(): Promise<T | undefined> {
    for (let skipped = 0; skipped < BANNER_LINES_MAX; skipped++) {
      const { value: line } = await this.lines.next()
      if (line === undefined) break
      if (line.startsWith(GREETING_PREFIX)) return JSON.parse(line.slice(GREETING_PREFIX.length))
    }
    return undefined
  }

  /**
   * Carries the streams until the other side closes or falls silent, and then closes them.
   * @param silenceMs - null for a process of this machine, whose death closes the channel
   * @param accept - receives the streams that the other side opens
   */
  async run(
    silenceMs: number | null,
    accept?: (service: string, stream: Duplex) => void,
  ): Promise<AgentChannelEnd> {
    let timer: NodeJS.Timeout | undefined
    // Beats are counted instead of time, so that a stall of this process does not look like silence of the other.
    const timeout = new Promise<AgentChannelEnd>(resolve => {
      if (silenceMs === null) return
      this.heartbeats = Math.max(HEARTBEATS_MIN, Math.ceil(silenceMs / HEARTBEAT_MS_MAX))
      timer = setInterval(() => {
        if (++this.missedHeartbeats > this.heartbeats) resolve('silent')
        else this.post({})
      }, silenceMs / this.heartbeats)
    })
    try {
      return await Promise.race([this.dispatch(accept), timeout])
    } finally {
      clearInterval(timer)
      this.isClosed = true
      for (const stream of this.streams.values()) stream.receive({ event: 'close' })
    }
  }

  /** Opens a stream. Only the launcher does that, so the numbers of the two sides cannot collide. */
  open(service: string): Duplex {
    const id = ++this.lastId
    this.post({ id, open: service })
    const stream = this.add(id)
    if (this.isClosed) stream.receive({ event: 'close' })
    return stream
  }

  private post(message: ChannelMessage): void {
    const text = JSON.stringify(message)
    if (this.output.writable) this.output.write(`putnext-message ${text.length} ${text}\n`)
  }

  private add(id: number): ChannelStream {
    const stream = new ChannelStream(message => this.post({ id, ...message }))
    this.streams.set(id, stream)
    return stream.on('close', () => this.streams.delete(id))
  }

  private async dispatch(accept?: (service: string, stream: Duplex) => void): Promise<AgentChannelEnd> {
    for await (const line of this.lines) {
      if (this.isClosed) break
      const start = MESSAGE_START.exec(line)
      if (start === null) continue
      const text = line.slice(start.index + start[0].length)
      if (text.length !== Number(start[1]))
        throw new Error(
          'a program of the login has printed into a message; silence the background jobs of its rc files',
        )
      const message = JSON.parse(text) as ChannelMessage
      if (message.id === undefined) continue
      if (message.open === undefined) this.streams.get(message.id)?.receive(message)
      else accept?.(message.open, this.add(message.id))
    }
    return 'closed'
  }
}

/** Passes bytes both ways. When one stream closes, the other closes after its last write. */
export function joinStreams(a: Duplex, b: Duplex): void {
  for (const [from, to] of [
    [a, b],
    [b, a],
  ] as const) {
    from.on('error', () => {}).on('close', () => to.end(() => to.destroy()))
    from.pipe(to)
  }
}
