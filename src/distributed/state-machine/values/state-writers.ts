/** Writes a whole state. Unlike an argument, a state lives on after it is read back, so less may be lost. */
import { crc32c } from '../../../stack/base/crc32c.ts'
import { ROW_BYTES_MAX, STATE_BYTES_MAX, STATE_OBJECTS_MAX } from '../limits.ts'
import * as cbor from './cbor.ts'
import { CborWriter, NotPlain, TooLarge } from './writer.ts'

export interface StateDigest {
  readonly hash: number
  /** The work that it took, in bytes. */
  readonly costBytes: number
  /** The state's size if no object were shared. Like the hash, it is the same for equal states. */
  readonly sizeBytes: number
}

/** Visiting an object takes about as long as writing this many bytes. */
const OBJECT_COST_BYTES = 16

/** The key of a `Table`'s store. Other copies of this package use the store too, so a change needs a new number. */
export const TABLE_STORE: unique symbol = Symbol.for('putnext.table-store.1')

export interface StoredTable {
  /** Of the rows that are flushed. */
  readonly hash: number
  flush(): void
}

/** Refuses the properties that an argument would lose. */
class StrictWriter extends CborWriter {
  protected override object(value: object, depth: number): void {
    super.object(value, depth)
    const stray = findStrayKey(value)
    if (stray !== undefined) throw new NotPlain(`has the property ${String(stray)}, which would be lost`)
  }

  protected override field(object: object, key: string): unknown {
    const property = Object.getOwnPropertyDescriptor(object, key)!
    if (property.get ?? property.set) throw new NotPlain('is a getter or setter')
    return property.value
  }
}

class RowWriter extends StrictWriter {
  encode(row: unknown): string {
    this.length = 0
    this.value(row)
    return this.buffer.toString('latin1', 0, this.length)
  }
}

abstract class StateWriter extends StrictWriter {
  /** Each object so far, with its position among them. */
  protected readonly seen = new Map<object, number>()

  protected override object(value: object, depth: number): void {
    if (this.seen.size >= STATE_OBJECTS_MAX) throw new TooLarge()
    this.seen.set(value, this.seen.size)
    const store = (value as { [TABLE_STORE]?: StoredTable })[TABLE_STORE]
    if (store === undefined) super.object(value, depth)
    else {
      store.flush()
      this.head(cbor.TAG, cbor.TAG_TABLE)
      this.head(cbor.UNSIGNED, this.placeholder(value, store))
    }
  }

  /** @returns the number that is written in place of a table */
  protected abstract placeholder(table: object, store: StoredTable): number
}

/** Finds a property that CBOR has no place for, as after `map[key] = 1` or `array[-1] = 1`. */
function findStrayKey(value: object): string | symbol | undefined {
  if (ArrayBuffer.isView(value)) return undefined
  if (Array.isArray(value)) {
    // Listing the keys of a long array is slow, so count first. `reduce` skips holes.
    const itemCount = value.reduce((count: number) => count + 1, 0)
    return Object.values(value).length > itemCount ? Object.keys(value)[itemCount] : undefined
  }
  if (Object.prototype.toString.call(value) !== '[object Object]') return Reflect.ownKeys(value)[0]
  const names = Object.getOwnPropertyNames(value)
  return names.length === Object.keys(value).length
    ? Object.getOwnPropertySymbols(value)[0]
    : names.find(name => !Object.prototype.propertyIsEnumerable.call(value, name))
}

/** Keeps shared references and cycles. */
class SharingWriter extends StateWriter {
  readonly tables: object[]

  constructor(tables: object[], bytesMax: number) {
    super(bytesMax)
    this.tables = tables
  }

  protected placeholder(table: object): number {
    return this.tables.push(table) - 1
  }

  protected override object(value: object, depth: number): void {
    const position = this.seen.get(value)
    this.head(cbor.TAG, position === undefined ? cbor.TAG_SHAREABLE : cbor.TAG_SHARED)
    if (position === undefined) super.object(value, depth)
    else this.head(cbor.UNSIGNED, position)
  }
}

/**
 * Replaces each object by its hash, so a shared object and a copy of it count as equal. They must: a constant of the
 * user's module that commands put into the state is a copy on a member that has restored a snapshot.
 */
class DigestWriter extends StateWriter {
  costBytes = 0
  sizeBytes = 0
  private readonly hashes: number[] = []
  private readonly sizes: number[] = []
  private readonly costBytesMax: number

  constructor(costBytesMax: number) {
    super(Math.min(STATE_BYTES_MAX, 2 * costBytesMax))
    this.costBytesMax = costBytesMax
  }

  protected placeholder(_table: object, store: StoredTable): number {
    return store.hash >>> 0
  }

  protected override object(value: object, depth: number): void {
    const known = this.seen.get(value)
    const position = known ?? this.seen.size
    if (known === undefined) {
      const { length: start, sizeBytes: before } = this
      // Until the object is complete, a cycle refers to it by its depth.
      this.hashes.push(depth)
      this.sizes.push(0)
      super.object(value, depth)
      const ownBytes = this.length - start + OBJECT_COST_BYTES
      this.costBytes += ownBytes
      if (this.costBytes > this.costBytesMax) throw new TooLarge()
      this.hashes[position] = crc32c(this.bytes, start, this.length)
      this.sizes[position] = this.sizeBytes - before + ownBytes
      this.sizeBytes = before
      this.length = start
    }
    this.sizeBytes = Math.min(STATE_BYTES_MAX, this.sizeBytes + this.sizes[position]!)
    // CRCs are linear, so without the multiplication, changes in two nested objects could cancel out.
    this.head(cbor.TAG, Math.imul(this.hashes[position]!, 0x9e37_79b1) >>> 0)
  }
}

let rowWriter: RowWriter | undefined

/** @returns a character for each byte @throws NotPlain, TooLarge */
export function encodeRow(row: unknown): string {
  rowWriter ??= new RowWriter(ROW_BYTES_MAX)
  return rowWriter.encode(row)
}

/** @param tables - gets the state's tables, whose rows are left out @throws NotPlain, TooLarge */
export function encodeState(state: unknown, tables: object[] = [], bytesMax = STATE_BYTES_MAX): Uint8Array {
  const writer = new SharingWriter(tables, bytesMax)
  writer.value(state)
  return writer.written
}

/** @param costBytesMax - the work after which it gives up @throws NotPlain, TooLarge */
export function digestState(state: unknown, costBytesMax = Number.POSITIVE_INFINITY): StateDigest {
  const writer = new DigestWriter(costBytesMax)
  writer.value(state)
  const { costBytes, sizeBytes } = writer
  return { hash: crc32c(writer.written), costBytes, sizeBytes }
}
