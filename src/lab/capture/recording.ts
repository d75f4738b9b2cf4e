/** Writes the packets of several links as one pcapng file, within the limits of a capture. */
import type { Writable } from 'node:stream'
import { anyAborted } from '../../stack/base/delay.ts'
import { StackError } from '../../stack/base/errors.ts'
import { TAPPED_BYTES_MAX } from '../../stack/host/packet-tap.ts'
import type { CaptureTotals } from '../../stack/module/capture/capture-recording.ts'
import { commentWithLink } from '../../stack/module/capture/link-comment.ts'
import * as pcapng from '../../stack/module/capture/pcapng.ts'

/** The options of `putnext capture`. */
export interface RecordingOptions {
  /** A stack's `LINK[/LABEL]`, or a kernel host's interfaces joined by commas. Default: the whole node. */
  readonly at?: string | undefined
  readonly count?: number | undefined
  readonly seconds?: number | undefined
  readonly snaplen?: number | undefined
  readonly filter?: string | undefined
}

/**
 * Writes a capture to `sink`, which it leaves open, until it ends or `signal` is aborted. Calls `onStart` once packets
 * are recorded, and `warn` if it may have missed some that it cannot count.
 */
export type PacketRecorder = (
  sink: Writable,
  signal: AbortSignal,
  onStart: () => void,
  warn?: (text: string) => void,
) => Promise<CaptureTotals>

export interface RecordedLink {
  readonly name: string
  readonly description: string
  readonly linkType: number
}

export interface RecordedPacket {
  /** In µs since 1970. */
  readonly timeUs: number
  readonly bytes: Uint8Array
  /** Bytes of the whole packet. */
  readonly original: number
  readonly isSent: boolean
  /** Empty for none. */
  readonly comment: string
}

/** Most bytes that wait for their reader. */
export const UNWRITTEN_MAX = 256 * 1024 * 1024
const CHUNK_BYTES = 2 * TAPPED_BYTES_MAX
/** Longest wait of a packet before it is written, in ms. */
const WRITE_EVERY_MS = 20

export const captureAborted = (reason: string, cause?: unknown): StackError =>
  new StackError('ERR_HOST', `the capture was interrupted: ${reason}`, {
    cause,
    hint: 'the output is incomplete, and has no closing statistics block',
  })

export class PcapngRecording {
  private readonly sink: Writable
  private readonly options: RecordingOptions
  private readonly snaplen: number
  private readonly totals: CaptureTotals = { seen: 0, recorded: 0, bytes: 0, notRecorded: 0 }
  private readonly rawName: string
  /** The number in the file of each interface, by its type and name. */
  private readonly interfaces = new Map<string, number>()
  /** By the number that {@link linkId} gave it. `name` is null if it is the interface's. */
  private readonly links: { readonly interfaceId: number; readonly name: string | null }[] = []
  private readonly linkIds = new Map<string, number>()
  private readonly chunk = new Uint8Array(CHUNK_BYTES)
  private used = 0
  private readonly controller = new AbortController()
  private failure: unknown = null

  /**
   * libpcap cannot read a file with two interfaces of raw IP. So all such links share one, and the comment of a packet
   * names its link.
   * @param rawName - the name of that interface
   */
  constructor(sink: Writable, options: RecordingOptions, rawName = 'any') {
    this.rawName = rawName
    this.sink = sink
    this.options = options
    this.snaplen = Math.min(options.snaplen ?? TAPPED_BYTES_MAX, TAPPED_BYTES_MAX)
    this.put(pcapng.sectionBlock())
  }

  private get isFull(): boolean {
    return this.totals.recorded >= (this.options.count ?? Number.POSITIVE_INFINITY)
  }

  /** @returns the link's number, for {@link add} */
  linkId({ name, description, linkType }: RecordedLink): number {
    const own = linkType === pcapng.LINKTYPE_RAW ? this.rawName : name
    const [key, linkKey] = [`${linkType} ${own}`, `${linkType} ${name}`]
    if (!this.interfaces.has(key)) {
      this.interfaces.set(key, this.interfaces.size)
      this.put(pcapng.interfaceBlock(own, this.snaplen, description, linkType))
    }
    if (!this.linkIds.has(linkKey)) {
      this.linkIds.set(linkKey, this.links.length)
      this.links.push({ interfaceId: this.interfaces.get(key)!, name: own === name ? null : name })
    }
    return this.linkIds.get(linkKey)!
  }

  /** @param packet - its bytes are copied */
  add(linkId: number, { timeUs, bytes, original, isSent, comment: note }: RecordedPacket): void {
    if (this.isFull) return
    const captured = Math.min(bytes.length, this.snaplen)
    const { interfaceId, name } = this.links[linkId]!
    const text = name === null ? note : commentWithLink(name, note)
    const comment = text === '' ? null : Buffer.from(text)
    const flags = isSent ? pcapng.FLAG_OUTBOUND : pcapng.FLAG_INBOUND
    const at = this.reserve(pcapng.packetBlockBytes(captured, comment?.length))
    pcapng.putPacketBlock(this.chunk, at, { interfaceId, timeUs, captured, original, flags, comment })
    this.chunk.set(bytes.subarray(0, captured), at + pcapng.PACKET_HEADER_BYTES)
    this.totals.recorded++
    this.totals.bytes += captured
    if (this.isFull) this.end()
  }

  /** Counts packets that found a buffer full. */
  countDropped(count: number): void {
    this.totals.notRecorded += count
  }

  end(): void {
    this.controller.abort()
  }

  /** Ends the capture without its closing statistics. {@link run} then throws the first such error. */
  fail(error: unknown): void {
    this.failure ??= error
    this.end()
  }

  /** Writes until the capture ends. @param close - stops the source, which may still add the packets that it holds */
  async run(signal: AbortSignal, close: () => void | Promise<void>): Promise<CaptureTotals> {
    const { sink, totals, options } = this
    const end = (): void => this.end()
    const fail = (error: Error): void => this.fail(captureAborted(error.message, error))
    sink.on('error', fail)
    signal.addEventListener('abort', end)
    if (signal.aborted) end()
    const writer = setInterval(() => this.flush(), WRITE_EVERY_MS)
    const limit = options.seconds === undefined ? undefined : setTimeout(end, options.seconds * 1_000)
    this.flush()
    const ended = this.controller.signal
    await anyAborted(ended)
    clearTimeout(limit)
    try {
      await close()
    } finally {
      clearInterval(writer)
      signal.removeEventListener('abort', end)
    }
    totals.seen = totals.recorded + totals.notRecorded
    // The kernel does not report on which interface it has dropped a frame, so the first one gets all counts.
    if (this.failure === null && this.interfaces.size > 0)
      this.put(pcapng.statisticsBlock(0, Date.now() * 1_000, totals.seen, totals.notRecorded))
    this.flush()
    if (this.failure !== null) throw this.failure
    sink.off('error', fail)
    return totals
  }

  private put(block: Uint8Array): void {
    this.chunk.set(block, this.reserve(block.length))
  }

  private reserve(size: number): number {
    if (this.used + size > CHUNK_BYTES) this.flush()
    this.used += size
    return this.used - size
  }

  private flush(): void {
    const { sink, used } = this
    this.used = 0
    if (used === 0 || !sink.writable) return
    if (sink.writableLength > UNWRITTEN_MAX) this.fail(captureAborted('its reader is too slow'))
    else sink.write(this.chunk.slice(0, used))
  }
}
