/** Prints a running capture as text, one line for each packet. */

import { createWriteStream } from 'node:fs'
import { Writable } from 'node:stream'
import { finished } from 'node:stream/promises'
import { counted } from '../../../stack/base/text/quantities.ts'
import { linkOfPacket } from '../../../stack/module/capture/link-comment.ts'
import {
  FLAG_INBOUND,
  FLAG_OUTBOUND,
  LINKTYPE_ETHERNET,
  LINKTYPE_RAW,
} from '../../../stack/module/capture/pcapng.ts'
import {
  type PcapngInterface,
  type PcapngPacket,
  PcapngReader,
} from '../../../stack/module/capture/pcapng-reader.ts'
import { frameLine, packetLine } from '../../timeline/packet/line.ts'
import type { Invocation } from '../command.ts'
import type { CommandHost } from '../output.ts'

/** Most characters that wait for a terminal: about 10,000 lines. Further packets are counted instead of printed. */
const WAITING_MAX = 1024 * 1024

/** Bytes before the IP packet, by link type: raw IP, the loopback of BSD, and Linux's interface "any". */
const LINK_HEADER_SIZES: Readonly<Record<number, number>> = { [LINKTYPE_RAW]: 0, 0: 4, 113: 16 }
const DIRECTIONS: Readonly<Record<number, string>> = { [FLAG_INBOUND]: 'in ', [FLAG_OUTBOUND]: 'out' }

/**
 * Runs a capture that writes pcapng to stdout, and prints lines instead.
 * @param run - calls `flush` before it prints its totals
 */
export async function withPacketLines<T>(
  invocation: Invocation,
  run: (invocation: Invocation, flush: () => Promise<void>) => Promise<T>,
): Promise<T> {
  const { host, out } = invocation
  const lines = new PacketLines(host.stdout)
  const broken = new AbortController()
  const ended = finished(lines)
  ended.catch(() => broken.abort())
  const flush = (): Promise<void> => {
    if (lines.writable) lines.end()
    return ended
  }
  const signal = AbortSignal.any([invocation.signal, broken.signal])
  try {
    return await run({ ...invocation, signal, host: { ...host, stdout: lines } }, flush)
  } finally {
    // The packets before a failure are printed too. The failure matters more than one of the output.
    await flush().catch(() => {})
    if (lines.omitted > 0)
      out.warn(
        `${counted(lines.omitted, 'packet')} not shown, because the terminal was too slow: use --filter or -w FILE`,
      )
  }
}

/**
 * Takes pcapng and prints its packets. A slow pipe slows this stream down, as it would the pcapng itself. A slow
 * terminal must stay current and obey Ctrl-C, so it misses lines, and gets one that says how many.
 */
export class PacketLines extends Writable {
  /** Packets that got no line, because the terminal was too slow. */
  omitted = 0
  private readonly reader = new PcapngReader()
  private readonly output: NodeJS.WritableStream
  private readonly isTerminal: boolean
  private waiting = 0
  /** The part of {@link omitted} that no line has reported yet. */
  private skipped = 0

  constructor(stdout: CommandHost['stdout'] & { readonly fd?: number }) {
    super()
    const { fd, isTTY = false } = stdout
    this.isTerminal = isTTY
    this.output = stdout
    if (!isTTY || fd === undefined) return
    // Node's own stream blocks until the terminal has the text. That would falsify the times of a kernel's capture.
    this.output = createWriteStream('', { fd, autoClose: false }).on('error', error => this.destroy(error))
  }

  override _write(chunk: Uint8Array, _encoding: string, done: (error?: Error | null) => void): void {
    let text = ''
    try {
      for (const packet of this.reader.read(chunk)) text += this.formatPacket(packet, text.length)
    } catch (error) {
      done(error as Error)
      return
    }
    if (text === '') done()
    else if (!this.isTerminal) this.print(text, done)
    else {
      this.print(text, () => this.reportGapIfIdle())
      done()
    }
  }

  override _final(done: (error?: Error | null) => void): void {
    this.print(this.gapLine(), done)
  }

  /** @param unwritten - characters of the lines before it that are not yet counted as waiting */
  private formatPacket(packet: PcapngPacket, unwritten: number): string {
    // Once lines are skipped, let the terminal catch up, so that the gaps are few.
    if (!this.isTerminal || (this.skipped === 0 && this.waiting + unwritten < WAITING_MAX))
      return `${formatLine(packet, this.reader.interfaces[packet.interfaceId])}\n`
    this.skipped++
    this.omitted++
    return ''
  }

  private reportGapIfIdle(): void {
    if (this.waiting === 0 && this.skipped > 0) this.print(this.gapLine(), () => this.reportGapIfIdle())
  }

  private gapLine(): string {
    const { skipped } = this
    this.skipped = 0
    return skipped === 0 ? '' : `... ${counted(skipped, 'packet')} not shown: the terminal is too slow\n`
  }

  private print(text: string, done: (error?: Error | null) => void): void {
    this.waiting += text.length
    this.output.write(text, error => {
      this.waiting -= text.length
      done(error)
    })
  }
}

function formatLine(packet: PcapngPacket, link: PcapngInterface | undefined): string {
  const name = linkOfPacket(packet, link).replace(/[^!-~]/g, '?') || '?'
  const direction = DIRECTIONS[packet.flags & 3] ?? '-  '
  return `${formatTime(packet.time)} ${name} ${direction} ${formatContent(packet, link?.linkType ?? -1)}`
}

function formatContent({ bytes, original }: PcapngPacket, linkType: number): string {
  if (linkType === LINKTYPE_ETHERNET) return frameLine(bytes, original)
  const at = LINK_HEADER_SIZES[linkType]
  if (at === undefined) return `link type ${linkType}, length ${original}`
  return packetLine(bytes.subarray(at), Math.max(0, original - at))
}

/** The local time of day, as in `17:04:05.123456`. */
function formatTime(timeUs: bigint): string {
  const clock = new Date(Number(timeUs / 1_000n)).toTimeString().slice(0, 8)
  return `${clock}.${String(timeUs % 1_000_000n).padStart(6, '0')}`
}
