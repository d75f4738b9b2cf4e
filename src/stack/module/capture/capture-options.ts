/** Options of a capture: which packets it records, and how much of each. */

import { StackError } from '../../base/errors.ts'
import { checkKnownKeys } from '../../base/text/did-you-mean.ts'
import { type PacketFilter, parseCaptureFilter } from './capture-filter.ts'

/** @sealed */
export interface CaptureOptions {
  /** Path of the file to write, opened by the `openFile` that was passed to `makeCaptureModule`. */
  readonly file: string | null
  /** A sink given in code, instead of a file. */
  readonly sink: CaptureSink | null
  /** Maximum bytes recorded per packet. */
  readonly snaplen: number
  /** The capture ends after this many packets, or this many packet bytes. 0 means no limit. */
  readonly packets: number
  readonly bytes: number
  /** Keep only this many most recent packets and write them at the end. 0 writes all packets as they arrive. */
  readonly ring: number
  /** Size in bytes of the buffer for packets not yet written. */
  readonly bufferBytes: number
  readonly direction: 'in' | 'out' | 'both'
  /** Filter in pcap-filter(7) syntax; see {@link parseCaptureFilter}. Empty captures everything. */
  readonly filterText: string
  readonly filter: PacketFilter | null
  /** Comment stored in the file. */
  readonly comment: string
  /** Whether Ethernet frames pass instead of IP packets. */
  readonly frames: boolean
  /** True if `frames` was not given. The link then decides it, and `filter` is provisional. @internal */
  readonly followsLink: boolean
  /** Whether packets carry a comment that describes their offload fields. */
  readonly comments: boolean
}

const NUMBERS: Readonly<Record<string, readonly [least: number, most: number, fallback: number]>> = {
  snaplen: [1, 262_144, 262_144],
  packets: [0, 2 ** 40, 0],
  bytes: [0, 2 ** 50, 0],
  ring: [0, 1_000_000, 0],
  bufferBytes: [4_096, 1024 * 1024 * 1024, 4 * 1024 * 1024],
}
const OTHER_KEYS = ['file', 'sink', 'direction', 'filter', 'comment', 'comments', 'frames'] as const
const COMMENT_MAX = 1_000

const optionError = (key: string, value: unknown, expected: string): StackError =>
  new StackError('ERR_BAD_CONFIG', `capture: ${key}: ${JSON.stringify(value)} is not ${expected}`)

function number(record: Readonly<Record<string, unknown>>, key: string): number {
  const [least, most, fallback] = NUMBERS[key]!
  const given = record[key] ?? fallback
  const value = typeof given === 'string' && /^\d+$/.test(given) ? Number(given) : given
  if (typeof value === 'number' && Number.isInteger(value) && value >= least && value <= most) return value
  throw optionError(key, given, `a whole number from ${least} to ${most}`)
}

function text(record: Readonly<Record<string, unknown>>, key: string): string {
  const value = record[key] ?? ''
  if (typeof value === 'string' && value.length <= COMMENT_MAX) return value
  throw optionError(key, value, `text of at most ${COMMENT_MAX} characters`)
}

function isSink(value: unknown): value is CaptureSink {
  const { write, startedAtUs } = (value ?? {}) as Partial<CaptureSink>
  return typeof write === 'function' && Number.isFinite(startedAtUs)
}

/**
 * Validates the options of the `capture` module, and fills in the defaults.
 * @throws StackError `ERR_BAD_CONFIG`, naming the key
 */
export function parseCaptureOptions(value: unknown): CaptureOptions {
  if (value !== undefined && value !== null && (typeof value !== 'object' || Array.isArray(value)))
    throw optionError('options', value, 'a set of options')
  const record = (value ?? {}) as Readonly<Record<string, unknown>>
  checkKnownKeys('capture', record, [...OTHER_KEYS, ...Object.keys(NUMBERS)], 'ERR_BAD_CONFIG', 'key')
  const direction = record['direction'] ?? 'both'
  if (direction !== 'in' && direction !== 'out' && direction !== 'both')
    throw optionError('direction', direction, 'in, out or both')
  const flag = (key: 'comments' | 'frames'): boolean => {
    const given = record[key] ?? false
    if (typeof given === 'boolean') return given
    throw optionError(key, given, 'true or false')
  }
  const sink = record['sink'] ?? null
  if (sink !== null && !isSink(sink))
    throw optionError('sink', typeof sink, 'an object with write and startedAtUs')
  const filterText = text(record, 'filter')
  const followsLink = record['frames'] === undefined
  return {
    file: text(record, 'file') || null,
    sink,
    snaplen: number(record, 'snaplen'),
    packets: number(record, 'packets'),
    bytes: number(record, 'bytes'),
    ring: number(record, 'ring'),
    bufferBytes: number(record, 'bufferBytes'),
    direction,
    filterText,
    filter: compileOptionalFilter(filterText, followsLink || flag('frames')),
    comment: text(record, 'comment'),
    frames: flag('frames'),
    followsLink,
    comments: flag('comments'),
  }
}

/** Settles options that follow their link. @throws StackError `ERR_BAD_CONFIG` for `vlan` without frames */
export function withFraming(options: CaptureOptions, frames: boolean): CaptureOptions {
  return { ...options, frames, followsLink: false, filter: compileOptionalFilter(options.filterText, frames) }
}

const compileOptionalFilter = (text: string, frames: boolean): PacketFilter | null =>
  text.trim() === '' ? null : parseCaptureFilter(text, { frames })

/** A running capture, as a sink that merges it with others sees it. @sealed */
export interface MergedCapture {
  readonly options: Pick<CaptureOptions, 'packets' | 'bytes' | 'ring'>
  readonly totals: { readonly seen: number; readonly notRecorded: number }
  /** Writes the packets that wait, unless the capture is a ring. */
  flush(): void
  stop(): unknown
}

/** Where a capture goes. */
export interface CaptureSink {
  /** Wall-clock time when the sink was created, in microseconds since 1970-01-01 UTC. Packet times are based on it. */
  readonly startedAtUs: number
  /**
   * Current wall-clock time in the same unit. It corrects packet times after a suspend or a clock change. Without it,
   * times continue from `startedAtUs`.
   */
  wallClockUs?(): number
  /**
   * For a sink that merges several captures; called before the first write. Packets then have the time of the runtime's
   * clock, which the captures share.
   */
  merges?(capture: MergedCapture): void
  /** Writes bytes of a pcapng file, which are valid only during the call. Called outside the data path. */
  write(bytes: Uint8Array): void
  close?(): void
}
