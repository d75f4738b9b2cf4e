/**
 * Decodes HPACK headers (RFC 7541). A connection's blocks must be decoded in order, since each may change the dynamic
 * table.
 */
import { fieldSize, type HeaderField, HeaderTable, TABLE_BYTES } from './header-table.ts'
import { readHuffman } from './huffman.ts'
import { faultIf } from './protocol.ts'

/** Most bytes of an integer after its first one: no meaningful value needs more. */
const NUMBER_BYTES = 4

export class HeaderDecoder {
  private readonly table = new HeaderTable()
  private readonly maxBytes: number
  private block: Buffer = Buffer.alloc(0)
  private at = 0

  /** @param maxBytes - maximum size of a header list, counted like dynamic table entries (including their overhead) */
  constructor(maxBytes: number) {
    this.maxBytes = maxBytes
  }

  /** @returns null if the header list is too long @throws Http2Fault on an error that is fatal to the connection */
  decode(block: Buffer): HeaderField[] | null {
    const fields: HeaderField[] = []
    let bytes = 0
    this.block = block
    this.at = 0
    while (this.at < block.length) {
      const field = this.next(bytes > 0)
      if (field === null) continue
      bytes += fieldSize(field)
      // Decode an overlong list to its end anyway, to keep the table in sync with the peer's.
      if (bytes <= this.maxBytes) fields.push(field)
    }
    return bytes <= this.maxBytes ? fields : null
  }

  /** @returns the next field; null for a table size update */
  private next(hasFields: boolean): HeaderField | null {
    const first = this.block[this.at]!
    if (first >= 0x80) return this.indexed(this.number(7))
    if (first >= 0x40) {
      const field = this.literal(6)
      this.table.add(field)
      return field
    }
    if (first < 0x20) return this.literal(4)
    const size = this.number(5)
    // §4.2: a size update is allowed only at the start of a block.
    faultIf(hasFields || size > TABLE_BYTES, 'COMPRESSION_ERROR', 'a table of headers changes its size')
    this.table.resize(size)
    return null
  }

  private indexed(index: number): HeaderField {
    const field = this.table.get(index)
    faultIf(field === undefined, 'COMPRESSION_ERROR', `no header has the index ${index}`)
    return field!
  }

  private literal(bits: number): HeaderField {
    const index = this.number(bits)
    const name = index === 0 ? this.text() : this.indexed(index)[0]
    return [name, this.text()]
  }

  private text(): string {
    const isCoded = (this.block[this.at] ?? 0) >= 0x80
    const size = this.number(7)
    const from = this.at
    this.at += size
    faultIf(this.at > this.block.length, 'COMPRESSION_ERROR', 'a header is cut off')
    if (!isCoded) return this.block.toString('latin1', from, this.at)
    const text = readHuffman(this.block, from, this.at)
    faultIf(text === null, 'COMPRESSION_ERROR', 'a header has a code that means nothing')
    return text!
  }

  /** Reads an integer (§5.1). @param bits - size of its prefix in the first byte */
  private number(bits: number): number {
    const max = (1 << bits) - 1
    faultIf(this.at >= this.block.length, 'COMPRESSION_ERROR', 'a header is cut off')
    let value = this.block[this.at++]! & max
    if (value < max) return value
    for (let i = 0; i < NUMBER_BYTES; i++) {
      const byte = this.block[this.at++]
      faultIf(byte === undefined, 'COMPRESSION_ERROR', 'a header is cut off')
      value += (byte! & 0x7f) << (7 * i)
      if (byte! < 0x80) return value
    }
    faultIf(true, 'COMPRESSION_ERROR', 'a number in a header is too large')
    return value
  }
}
