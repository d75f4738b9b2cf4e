import { TABLE_STORE } from '../values/state-writers.ts'
import type { TableKey } from './page.ts'
import { TableStore } from './store.ts'

/** Lets `assert.deepEqual` compare tables by their rows. */
const CONTENTS: PropertyDescriptor = {
  enumerable: true,
  get(this: Table<TableKey, unknown>) {
    return new Map(this)
  },
}

/**
 * A map for the part of a state that grows. Comparing members and undoing a command cost only the rows that were
 * touched, and a snapshot is written while commands run.
 *
 * Keys are strings or finite numbers, and keep the order of their insertion. Rows are plain values, and a command may
 * change them in place. When the command ends, the table stores a copy of each row: an object that is also kept
 * elsewhere, or in a second row, is a separate object from then on. To refer to a row, keep its key.
 *
 * A table may stand anywhere in a plain state, except in a row.
 */
export class Table<Key extends string | number, Row> implements Iterable<[Key, Row]> {
  readonly #store = new TableStore()

  constructor(entries: Iterable<readonly [Key, Row]> = []) {
    if (new.target !== Table)
      throw new TypeError(
        'a class cannot extend Table, since a snapshot would restore a plain one: use functions',
      )
    Object.defineProperty(this, 'contents', CONTENTS)
    for (const [key, row] of entries) this.set(key, row)
    // `table[key] = row` would be lost.
    Object.preventExtensions(this)
  }

  /** The number of rows. */
  get size(): number {
    return this.#store.rows.size
  }

  /** Whether the key has a row. The row is not decoded. */
  has(key: Key): boolean {
    return this.#store.rows.sequenceOf(key) !== undefined
  }

  /** Returns the key's row, which the command may change in place. */
  get(key: Key): Row | undefined {
    return this.#store.get(key) as Row | undefined
  }

  /** A new key goes to the end. @throws TypeError unless the key is a string or a finite number */
  set(key: Key, row: Row): this {
    if (typeof key !== 'string' && !Number.isFinite(key)) {
      const found = typeof key === 'number' || key == null ? key : `of the type ${typeof key}`
      throw new TypeError(`the key of a Table must be a string or a finite number, and this one is ${found}`)
    }
    // As in a Map, -0 is 0.
    this.#store.set(key === 0 ? 0 : key, row)
    return this
  }

  /** Returns the key's row, after setting it to `row` if there was none. */
  getOrInsert(key: Key, row: Row): Row {
    return this.getOrInsertComputed(key, () => row)
  }

  /** Returns the key's row, after setting it to the result of `make` if there was none. */
  getOrInsertComputed(key: Key, make: (key: Key) => Row): Row {
    if (!this.has(key)) this.set(key, make(key))
    return this.get(key) as Row
  }

  /** @returns whether there was such a row */
  delete(key: Key): boolean {
    if (!this.has(key)) return false
    this.#store.delete(key)
    return true
  }

  /** Deletes all rows. */
  clear(): void {
    this.#store.clear()
  }

  /** The keys, oldest first. No row is decoded, and rows may be added or deleted meanwhile. */
  *keys(): IteratorObject<Key, undefined> {
    const store = this.#store
    for (let row = store.rows.firstFrom(0); row !== undefined; row = store.rows.firstFrom(row.sequence + 1))
      yield row.key as Key
  }

  /** The rows, oldest first. Each is decoded only when it is reached, so the first is cheap. */
  *values(): IteratorObject<Row, undefined> {
    for (const key of this.keys()) yield this.get(key) as Row
  }

  /** The keys with their rows, oldest first. */
  *entries(): IteratorObject<[Key, Row], undefined> {
    for (const key of this.keys()) yield [key, this.get(key) as Row]
  }

  [Symbol.iterator](): IteratorObject<[Key, Row], undefined> {
    return this.entries()
  }

  /** Calls `visit` for each row, oldest first. */
  forEach(visit: (row: Row, key: Key, table: this) => void): void {
    for (const [key, row] of this) visit(row, key, this)
  }

  /** Also true for a table of another copy of this package. */
  static [Symbol.hasInstance](value: unknown): boolean {
    return typeof value === 'object' && value !== null && TABLE_STORE in value
  }

  static {
    Object.defineProperties(Table.prototype, {
      [Symbol.toStringTag]: { value: 'Table' },
      [TABLE_STORE]: {
        get(this: Table<TableKey, unknown>) {
          return this.#store
        },
      },
      [Symbol.for('nodejs.util.inspect.custom')]: {
        value(this: Table<TableKey, unknown>) {
          return new Map(this)
        },
      },
    })
  }
}
