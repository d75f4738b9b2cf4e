/** Reads ranges of any size. A range too large for one reply is read in pages, all at the same revision. */
import { StackError } from '../../../stack/base/errors.ts'
import { keyAfter } from '../protocol/bytes.ts'
import { StoreRefusal } from '../protocol/refusal.ts'
import { FULL_RANGE } from '../protocol/requests.ts'
import {
  type KeyValue,
  OperationKind,
  type Range,
  type RangeResult,
  type Txn,
  type TxnDone,
} from '../protocol/store-types.ts'
import { isByKey } from '../state/range.ts'
import { storedRange, textRange, type WithKeyBytes, type WithKeys } from './text-keys.ts'

/** A range, and the store's revision at which it was read. */
export interface Look {
  readonly revision: bigint
  readonly range: RangeResult
}

type Read = (txn: Txn) => Promise<TxnDone>

/** Page size in bytes. Kept small, since replies share a node's memory with its connections. */
const PAGE_BYTES = 256 * 1024
/** Maximum attempts to read a range whose revision keeps being compacted meanwhile. */
const ATTEMPTS_MAX = 10

/** @throws StoreRefusal `answer-too-long` if the range is not sorted by key and does not fit in one reply */
export async function readRange(read: Read, wanted: Partial<Range>): Promise<Look> {
  const range: Range = { ...FULL_RANGE, ...wanted }
  if (range.bytes > 0 || range.end === '' || !isByKey(range)) return readOnce(read, range)
  for (let attempt = 1; ; attempt++)
    try {
      return await readPaged(read, range)
    } catch (error) {
      const isCompacted = error instanceof StoreRefusal && error.reason === 'compacted'
      if (!isCompacted || range.revision > 0n || attempt === ATTEMPTS_MAX) throw error
    }
}

/** Like {@link readRange}, with keys as programs see them. */
export async function readRangeAsText(
  read: Read,
  wanted: WithKeys<Partial<Range>>,
): Promise<WithKeyBytes<Look>> {
  const { revision, range } = await readRange(read, storedRange(wanted))
  return { revision, range: textRange(range) }
}

async function readPaged(read: Read, range: Range): Promise<Look> {
  const first = await readOnce(read, { ...range, bytes: PAGE_BYTES })
  const values: KeyValue[] = [...first.range.values]
  let { more, count } = first.range
  const revision = range.revision || first.revision
  while (more && (range.limit === 0n || values.length < range.limit)) {
    const limit = range.limit === 0n ? 0n : range.limit - BigInt(values.length)
    const cursor = { key: keyAfter(values.at(-1)!.key), limit, revision, bytes: PAGE_BYTES }
    const next = await readOnce(read, { ...range, ...cursor })
    for (const value of next.range.values) values.push(value)
    more = next.range.more
    count += next.range.count
  }
  return { revision: first.revision, range: { values, more, count } }
}

async function readOnce(read: Read, range: Range): Promise<Look> {
  const success = [{ kind: OperationKind.RANGE, range } as const]
  const { revision, result } = await read({ compares: [], success, failure: [] })
  const [found] = result.results
  if (found?.kind !== OperationKind.RANGE)
    throw new StackError('ERR_PROTOCOL', 'the store answered something else')
  return { revision, range: found.range }
}
