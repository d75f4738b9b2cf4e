/** Reads a bucket of a bbolt file; see bolt-file.ts. The file may be corrupt, or not bbolt at all. */
import {
  type BoltEntry,
  BRANCH,
  ELEMENT_BYTES,
  fnv1a,
  LEAF,
  MAGIC,
  PAGE_HEAD_BYTES,
  VERSION,
} from './bolt-file.ts'

export interface ReadableFile {
  readonly size: number
  /** @returns exactly these bytes, which lie within the file */
  read(position: number, length: number): Buffer
}

export class BoltFault extends Error {}

/** Bytes of a meta page, up to the end of its checksum. */
const META_BYTES = PAGE_HEAD_BYTES + 64
/** Possible page sizes. bbolt uses the memory page size of the machine that wrote the file. */
const PAGE_SIZES = [4_096, 8_192, 16_384, 32_768, 65_536]
/** Size of the header before an inline bucket, in bytes. */
const BUCKET_HEAD_BYTES = 16
const DEPTH_MAX = 64

function ensure(condition: boolean, fault: string): void {
  if (!condition) throw new BoltFault(fault)
}

export class BoltReader {
  private readonly file: ReadableFile
  private readonly pageBytes: number
  private readonly root: bigint

  /** @throws BoltFault */
  constructor(file: ReadableFile) {
    this.file = file
    // The later of the two meta pages counts, unless it is damaged.
    const metas = [0, ...PAGE_SIZES].flatMap(position => this.metaAt(position) ?? [])
    const [latest] = metas.sort((a, b) => Number(b.readBigUInt64LE(48) - a.readBigUInt64LE(48)))
    ensure(latest !== undefined, 'it does not begin as one')
    this.pageBytes = latest!.readUInt32LE(8)
    this.root = latest!.readBigUInt64LE(16)
  }

  private metaAt(position: number): Buffer | null {
    if (position + META_BYTES > this.file.size) return null
    const meta = this.file.read(position, META_BYTES).subarray(PAGE_HEAD_BYTES)
    const isMeta = meta.readUInt32LE(0) === MAGIC && meta.readUInt32LE(4) === VERSION
    const isComplete = meta.readBigUInt64LE(56) === fnv1a(meta.subarray(0, 56))
    return isMeta && isComplete && PAGE_SIZES.includes(meta.readUInt32LE(8)) ? meta : null
  }

  /** The entries of a bucket, in the order of their keys. @throws BoltFault */
  *bucket(name: string, isOptional = false): Generator<BoltEntry> {
    const seen = new Set<bigint>()
    for (const { key, value } of this.entries(this.page(this.root, seen), seen, DEPTH_MAX)) {
      if (!Buffer.from(name).equals(key)) continue
      ensure(value.length >= BUCKET_HEAD_BYTES, 'a bucket is cut off')
      const root = value.readBigUInt64LE(0)
      return yield* this.entries(
        root === 0n ? value.subarray(BUCKET_HEAD_BYTES) : this.page(root, seen),
        seen,
        DEPTH_MAX,
      )
    }
    if (!isOptional) throw new BoltFault(`it has no bucket "${name}"`)
  }

  private page(number: bigint, seen: Set<bigint>): Buffer {
    const { file, pageBytes } = this
    const position = Number(number) * pageBytes
    ensure(!seen.has(number), `page ${number} is used twice`)
    seen.add(number)
    ensure(position + pageBytes <= file.size, 'it is cut off')
    const first = file.read(position, pageBytes)
    const length = (first.readUInt32LE(12) + 1) * pageBytes
    ensure(first.readBigUInt64LE(0) === number, `page ${number} is damaged`)
    ensure(position + length <= file.size, 'it is cut off')
    return length === pageBytes ? first : file.read(position, length)
  }

  private *entries(
    page: Buffer,
    seen: Set<bigint>,
    depth: number,
  ): Generator<{ key: Buffer; value: Buffer }> {
    ensure(depth > 0 && page.length >= PAGE_HEAD_BYTES, 'a page is damaged')
    const type = page.readUInt16LE(8)
    const end = PAGE_HEAD_BYTES + page.readUInt16LE(10) * ELEMENT_BYTES
    ensure((type === BRANCH || type === LEAF) && end <= page.length, 'a page is damaged')
    for (let at = PAGE_HEAD_BYTES; at < end; at += ELEMENT_BYTES) {
      if (type === BRANCH) {
        yield* this.entries(this.page(page.readBigUInt64LE(at + 8), seen), seen, depth - 1)
        continue
      }
      const keyAt = at + page.readUInt32LE(at + 4)
      const valueAt = keyAt + page.readUInt32LE(at + 8)
      const valueEnd = valueAt + page.readUInt32LE(at + 12)
      ensure(valueEnd <= page.length, 'an entry is cut off')
      yield { key: page.subarray(keyAt, valueAt), value: page.subarray(valueAt, valueEnd) }
    }
  }
}
