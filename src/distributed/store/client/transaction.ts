/**
 * A textbook transaction of several steps: begin, read and write in isolation, then commit or abort. It sees the store
 * as it was at its first read. The commit fails if anything that it read has changed since; so it holds no lock and
 * blocks no other client. A transaction that is never committed has no effect.
 */
import { StackError } from '../../../stack/base/errors.ts'
import { type Bytes, keyBytes, keyOf, prefixEnd, storedValue } from '../protocol/bytes.ts'
import { keyAsText } from '../protocol/key-text.ts'
import { StoreRefusal } from '../protocol/refusal.ts'
import {
  type Change,
  type Compare,
  CompareTarget,
  Comparison,
  type Holder,
  type KeyValue,
  type Operation,
  OperationKind,
  type Txn,
  type TxnDone,
} from '../protocol/store-types.ts'
import { type Look, readRange } from './pages.ts'
import { checkFence, type WriteFence } from './write-fence.ts'

/** Runs a single-step transaction. @throws StackError if it had no effect */
export type Execute = (txn: Txn, holder: Holder | null) => Promise<TxnDone>

/** A key with its value, as {@link Transaction.list} returns it. */
export interface ListedKey {
  /** The key as bytes, unlike in the results of `StoreClient`. */
  readonly key: Uint8Array
  /** The key as `StoreClient` returns it. Not enumerable. */
  readonly keyText: string
  readonly value: Uint8Array
}

const toListedKey = (key: string, value: Uint8Array): ListedKey =>
  Object.defineProperty({ key: keyBytes(key), value }, 'keyText', { value: keyAsText(key) }) as ListedKey

const EMPTY_BYTES = new Uint8Array(0)

/**
 * An optimistic transaction on the store: read and write in isolation, then commit or abort.
 *
 * All reads see the store as it was at the first read. The commit fails if anything that the transaction read has
 * changed since. A transaction holds no lock, and has no effect unless it commits.
 */
export class Transaction {
  /** The revision of the first read. All later reads use it too. */
  private revision: Promise<bigint> | null = null
  private readonly execute: Execute
  private readonly holder: Holder | null
  private readonly fence: WriteFence | null
  private readonly reads = new Map<string, Compare>()
  /** New values; null for what is removed. */
  private readonly writes = new Map<string, Uint8Array | null>()
  private isFinished = false
  /** The signal that it was begun with. @internal */
  readonly signal: AbortSignal | undefined

  /** @internal */
  constructor(
    execute: Execute,
    holder: Holder | null,
    fence: WriteFence | null = null,
    signal?: AbortSignal,
  ) {
    this.signal = signal
    this.execute = execute
    this.fence = fence
    this.holder = holder
  }

  /**
   * Reads the value of a key, including this transaction's own writes.
   * @returns null if the key does not exist
   */
  async get(key: Bytes): Promise<Uint8Array | null> {
    this.assertOpen()
    const name = keyOf(key)
    const written = this.writes.get(name)
    if (written !== undefined) return written?.slice() ?? null
    return (await this.values(name, ''))[0]?.value ?? null
  }

  /** All keys that begin with `prefix`, in order, including this transaction's own writes. */
  async list(prefix: Bytes): Promise<ListedKey[]> {
    this.assertOpen()
    const start = keyOf(prefix)
    const found = new Map((await this.values(start, prefixEnd(start))).map(({ key, value }) => [key, value]))
    for (const [key, value] of this.writes)
      if (value === null) found.delete(key)
      else if (key.startsWith(start)) found.set(key, value.slice())
    const keys = [...found.keys()].sort((a, b) => (a < b ? -1 : 1))
    return keys.map(key => toListedKey(key, found.get(key)!))
  }

  /** Sets the value of a key. Other clients see the change only after {@link commit}. */
  put(key: Bytes, value: Bytes): void {
    this.assertOpen()
    this.writes.set(keyOf(key), storedValue(value))
  }

  /** Deletes a key. Other clients see the change only after {@link commit}. */
  remove(key: Bytes): void {
    this.assertOpen()
    this.writes.set(keyOf(key), null)
  }

  /**
   * Applies all changes atomically.
   * @returns the store's revision after the commit
   * @throws StackError `ERR_CONFLICT` data that was read has changed: nothing is done, start over
   */
  async commit(): Promise<bigint> {
    const { txn, holder } = this.asChange([])
    const done = await this.execute(txn, holder)
    if (done.result.succeeded) return done.revision
    throw new StoreRefusal('conflict')
  }

  /**
   * Ends the transaction, for `commitTogether`. @returns the change to commit
   * @internal
   */
  finish(): Change {
    const { fence } = this
    const change = this.asChange(fence?.compares ?? [])
    if (fence !== null) checkFence(fence)
    return change
  }

  private asChange(conditions: readonly Compare[]): Change {
    this.end()
    const success = [...this.writes].map(([key, value]) => writeOperation(key, value))
    return {
      txn: { compares: [...conditions, ...this.reads.values()], success, failure: [] },
      holder: this.holder,
      request: null,
    }
  }

  /** Whether the transaction has read from its store. @internal */
  get hasRead(): boolean {
    return this.reads.size > 0
  }

  /**
   * Whether all that it has read is unchanged. Waits for undecided transactions over several stores on these keys.
   * @internal
   */
  async isCurrent(): Promise<boolean> {
    const compares = [...this.reads.values()]
    return (await this.execute({ compares, success: [], failure: [] }, null)).result.succeeded
  }

  /** Aborts the transaction. None of its writes take effect. */
  abort(): void {
    this.end()
  }

  /** Aborts the transaction unless it has ended, for `using` and `await using`. It never commits. */
  [Symbol.dispose](): void {
    this.isFinished = true
  }

  private end(): void {
    this.assertOpen()
    this.isFinished = true
  }

  private assertOpen(): void {
    if (this.isFinished) throw new StackError('ERR_ALREADY', 'the transaction was committed or aborted')
  }

  private async values(key: string, end: string): Promise<readonly KeyValue[]> {
    // The first read uses the latest revision: it may wait for another transaction on its keys, and must see that
    // outcome.
    const isFirst = this.revision === null
    const reading = isFirst ? this.read(key, end, 0n) : this.read(key, end, await this.revision!)
    if (isFirst) {
      this.revision = reading.then(({ revision }) => revision)
      this.revision.catch(() => {
        this.revision = null
      })
    }
    const { range } = await reading
    this.reads.set(`${key.length} ${key}${end}`, {
      key,
      end,
      target: CompareTarget.COMPARE_CHANGED,
      result: Comparison.LESS,
      number: (await this.revision!) + 1n,
      value: EMPTY_BYTES,
    })
    return range.values
  }

  /** @throws StoreRefusal `conflict` if this transaction's revision was compacted */
  private async read(key: string, end: string, revision: bigint): Promise<Look> {
    try {
      return await readRange(txn => this.execute(txn, null), { key, end, revision })
    } catch (error) {
      throw error instanceof StoreRefusal && error.reason === 'compacted'
        ? new StoreRefusal('conflict')
        : error
    }
  }
}

function writeOperation(key: string, value: Uint8Array | null): Operation {
  if (value === null) return { kind: OperationKind.REMOVE, remove: { key, end: '', previous: false } }
  return {
    kind: OperationKind.PUT,
    put: { key, value, lease: 0n, previous: false, keepValue: false, keepLease: false },
  }
}
