/** Reads the files that {@link pcapng.ts} writes, and the same subset of other pcapng files in either byte order. */
import { StackError } from '../../base/errors.ts'
import {
  APPLICATION,
  PCAPNG_INTERFACE,
  PCAPNG_MAGIC,
  PCAPNG_PACKET,
  PCAPNG_SECTION,
  PCAPNG_STATISTICS,
  padded,
} from './pcapng.ts'

export interface PcapngInterface {
  readonly linkType: number
  readonly snaplen: number
  readonly name: string
  readonly description: string
}

export interface PcapngPacket {
  readonly interfaceId: number
  /** Timestamp in units of the interface's resolution. */
  readonly time: bigint
  readonly original: number
  readonly bytes: Uint8Array
  /** Bits of epb_flags, 0 if there are none. */
  readonly flags: number
  readonly comment: string
}

export interface PcapngStatistics {
  readonly interfaceId: number
  readonly received: number
  readonly dropped: number
}

/** The parsed content of a pcapng file. */
export interface PcapngFile {
  readonly comment: string
  readonly interfaces: readonly PcapngInterface[]
  readonly packets: readonly PcapngPacket[]
  readonly statistics: readonly PcapngStatistics[]
  /** The file ends in the middle of a block, which is left out. */
  readonly isTruncated: boolean
  /** Putnext wrote the file, and it lacks the closing statistics block: the capture broke off, or still runs. */
  readonly isUnfinished: boolean
}

/** Returns true if the bytes begin with the block type of a pcapng section header. The rest is not validated. */
export function isPcapng(bytes: Uint8Array): boolean {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  // The section block's type is the same in both byte orders.
  return bytes.length >= 4 && view.getUint32(0) === PCAPNG_SECTION
}

/** Maximum block size in bytes. No tool writes more, so a larger size means corruption. */
const BLOCK_BYTES_MAX = 16 * 1024 * 1024
const BLOCK_HEADER = 12
const SECTION_FIXED = 16
const INTERFACE_FIXED = 8
const PACKET_FIXED = 20
const STATISTICS_FIXED = 12
const decoder = new TextDecoder()

/**
 * Parses a pcapng file in either byte order.
 * @throws StackError `ERR_PROTOCOL` if it is not a pcapng file or is corrupt
 */
export function readPcapng(bytes: Uint8Array): PcapngFile {
  check(isPcapng(bytes), 0)
  const file = emptyFile()
  const { end } = readBlocks(file, bytes, true)
  return { ...file, isTruncated: end < bytes.length }
}

/** Parses a capture chunk by chunk, while it runs. It keeps no packet, and at most one incomplete block. */
export class PcapngReader {
  private readonly file = emptyFile()
  private rest: Uint8Array = new Uint8Array()
  private little = true

  get interfaces(): readonly PcapngInterface[] {
    return this.file.interfaces
  }

  /**
   * @returns the packets that this chunk completes
   * @throws StackError `ERR_PROTOCOL` if the capture is corrupt
   */
  read(chunk: Uint8Array): PcapngPacket[] {
    const bytes = new Uint8Array(this.rest.length + chunk.length)
    bytes.set(this.rest)
    bytes.set(chunk, this.rest.length)
    const { end, little } = readBlocks(this.file, bytes, this.little)
    this.rest = bytes.subarray(end)
    this.little = little
    return this.file.packets.splice(0)
  }
}

interface PartialFile {
  comment: string
  isUnfinished: boolean
  readonly interfaces: PcapngInterface[]
  readonly packets: PcapngPacket[]
  readonly statistics: PcapngStatistics[]
}

function emptyFile(): PartialFile {
  return { comment: '', isUnfinished: false, interfaces: [], packets: [], statistics: [] }
}

/** Adds the complete blocks to `file`. @returns the offset after them, and the byte order there */
function readBlocks(
  file: PartialFile,
  bytes: Uint8Array,
  startsLittleEndian: boolean,
): { end: number; little: boolean } {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  let little = startsLittleEndian
  let at = 0
  while (at + BLOCK_HEADER <= bytes.length) {
    const type = view.getUint32(at, little)
    if (type === PCAPNG_SECTION) {
      little = view.getUint32(at + 8, true) === PCAPNG_MAGIC
      check(little || view.getUint32(at + 8) === PCAPNG_MAGIC, at)
    }
    const size = view.getUint32(at + 4, little)
    check(size >= BLOCK_HEADER && size % 4 === 0 && size <= BLOCK_BYTES_MAX, at)
    if (at + size > bytes.length) break
    check(view.getUint32(at + size - 4, little) === size, at)
    const body = new DataView(bytes.buffer, bytes.byteOffset + at + 8, size - BLOCK_HEADER)
    readBlock(file, type, body, little)
    at += size
  }
  return { end: at, little }
}

function check(good: boolean, at: number): void {
  if (!good) throw new StackError('ERR_PROTOCOL', `pcapng: no block at byte ${at}`)
}

function readBlock(file: PartialFile, type: number, body: DataView, little: boolean): void {
  const u32 = (at: number): number => body.getUint32(at, little)
  switch (type) {
    case PCAPNG_SECTION: {
      check(body.byteLength >= SECTION_FIXED, body.byteOffset)
      const found = options(body, SECTION_FIXED, little)
      file.comment = text(found.get(1))
      file.isUnfinished = text(found.get(4)) === APPLICATION
      return
    }
    case PCAPNG_INTERFACE: {
      check(body.byteLength >= INTERFACE_FIXED, body.byteOffset)
      const found = options(body, INTERFACE_FIXED, little)
      const linkType = body.getUint16(0, little)
      file.interfaces.push({
        linkType,
        snaplen: u32(4),
        name: text(found.get(2)),
        description: text(found.get(3)),
      })
      return
    }
    case PCAPNG_PACKET: {
      check(body.byteLength >= PACKET_FIXED, body.byteOffset)
      const captured = u32(12)
      // The first comparison guards the second, whose 32-bit arithmetic would overflow for a length near 2^32.
      check(
        captured <= body.byteLength && PACKET_FIXED + padded(captured) <= body.byteLength,
        body.byteOffset,
      )
      const found = options(body, PACKET_FIXED + padded(captured), little)
      const flags = atLeast(found.get(2), 4)
      file.packets.push({
        interfaceId: u32(0),
        time: (BigInt(u32(4)) << 32n) | BigInt(u32(8)),
        original: u32(16),
        bytes: new Uint8Array(body.buffer, body.byteOffset + PACKET_FIXED, captured).slice(),
        flags: flags === undefined ? 0 : flags.getUint32(0, little),
        comment: text(found.get(1)),
      })
      return
    }
    case PCAPNG_STATISTICS: {
      check(body.byteLength >= STATISTICS_FIXED, body.byteOffset)
      const found = options(body, STATISTICS_FIXED, little)
      const count = (code: number): number =>
        Number(atLeast(found.get(code), 8)?.getBigUint64(0, little) ?? 0n)
      file.statistics.push({ interfaceId: u32(0), received: count(4), dropped: count(5) })
      file.isUnfinished = false
      return
    }
    default:
  }
}

function atLeast(option: DataView | undefined, bytes: number): DataView | undefined {
  if (option !== undefined) check(option.byteLength >= bytes, option.byteOffset)
  return option
}

/** Parses options by code. If a code repeats, the last one wins. */
function options(body: DataView, start: number, little: boolean): Map<number, DataView> {
  const found = new Map<number, DataView>()
  for (let at = start; at + 4 <= body.byteLength;) {
    const code = body.getUint16(at, little)
    const length = body.getUint16(at + 2, little)
    if (code === 0) break
    check(at + 4 + length <= body.byteLength, body.byteOffset + at)
    found.set(code, new DataView(body.buffer, body.byteOffset + at + 4, length))
    at += 4 + padded(length)
  }
  return found
}

function text(value: DataView | undefined): string {
  return value === undefined ? '' : decoder.decode(value)
}
