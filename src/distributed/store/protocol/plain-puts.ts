/**
 * Reads the most common entry of a log without decoding it: a batch of numbered changes that each put one key, without
 * a lease, a condition or an option. The layout is that of `commandXdr`.
 */
import { i32 } from '../../../stack/base/bytes.ts'
import { readLatin1 } from '../../rpc/xdr/text.ts'
import { type Change, CommandKind, OperationKind, type Put } from './store-types.ts'

/** A batch begins with its kind and the number of its changes. */
const HEAD_BYTES = 8
/** Before the key: no comparison, one operation, and its kind. */
const KEY_OFFSET = 12
/** After the value, all zero: the lease, three options, the operations on failure, and the holder. */
const ZERO_BYTES = 28
/** Then a flag and the request: its session, its number, and what is settled. */
const REQUEST_BYTES = 28
const WORD = 2 ** 32

/** @param at - where the length of a key or value stands */
const opaqueEnd = (bytes: Uint8Array, at: number): number => at + 4 + ((i32(bytes, at) + 3) & -4)
const numberAt = (bytes: Uint8Array, at: number): number => i32(bytes, at) * WORD + (i32(bytes, at + 4) >>> 0)

/** @param entry - a well-formed command */
export function arePlainPuts(entry: Uint8Array): boolean {
  if (i32(entry, 0) !== CommandKind.SEVERAL) return false
  for (let at = HEAD_BYTES; at < entry.length; at += REQUEST_BYTES) {
    if (i32(entry, at) !== 0 || i32(entry, at + 4) !== 1 || i32(entry, at + 8) !== OperationKind.PUT)
      return false
    const valueAt = opaqueEnd(entry, at + KEY_OFFSET)
    const zerosAt = opaqueEnd(entry, valueAt)
    // A length that points backwards or beyond the end is for the decoder to refuse.
    if (valueAt <= at || zerosAt <= valueAt || zerosAt + ZERO_BYTES + REQUEST_BYTES > entry.length)
      return false
    for (at = zerosAt; at < zerosAt + ZERO_BYTES; at += 4) if (i32(entry, at) !== 0) return false
    if (i32(entry, at) !== 1) return false
  }
  return true
}

/** Shows the changes of an entry one after the other, all in the same object. */
export class PlainPuts {
  private readonly put: { -readonly [Field in keyof Put]: Put[Field] }
  private readonly request = { session: 0n, number: 0, settled: 0 }
  /** The current change. Its value is a view of the entry. */
  readonly command: { readonly kind: typeof CommandKind.CHANGE; readonly change: Change }
  private readonly entry: Uint8Array
  private readonly view: DataView
  private at = HEAD_BYTES

  /** @param entry - see {@link arePlainPuts} */
  constructor(entry: Uint8Array) {
    this.entry = entry
    this.view = new DataView(entry.buffer, entry.byteOffset, entry.length)
    this.put = { key: '', value: entry, lease: 0n, previous: false, keepValue: false, keepLease: false }
    const txn = { compares: [], success: [{ kind: OperationKind.PUT, put: this.put }], failure: [] }
    this.command = { kind: CommandKind.CHANGE, change: { txn, holder: null, request: this.request } }
  }

  /** Moves {@link command} to the next change. @returns false if there is none */
  next(): boolean {
    const { entry, put, request } = this
    if (this.at === entry.length) return false
    const keyAt = this.at + KEY_OFFSET
    const valueAt = opaqueEnd(entry, keyAt)
    const requestAt = opaqueEnd(entry, valueAt) + ZERO_BYTES
    put.key = readLatin1(entry, keyAt + 4, keyAt + 4 + i32(entry, keyAt))
    put.value = entry.subarray(valueAt + 4, valueAt + 4 + i32(entry, valueAt))
    request.session = this.view.getBigInt64(requestAt + 4)
    request.number = numberAt(entry, requestAt + 12)
    request.settled = numberAt(entry, requestAt + 20)
    this.at = requestAt + REQUEST_BYTES
    return true
  }
}
