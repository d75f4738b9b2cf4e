/** Defaults shared by most requests. */
import { type Range, SortOrder, SortTarget } from './store-types.ts'

/** A range without limits or filters, at the current revision. */
export const FULL_RANGE: Range = {
  key: '',
  end: '',
  limit: 0n,
  bytes: 0,
  revision: 0n,
  order: SortOrder.SORT_NONE,
  target: SortTarget.SORT_KEY,
  keysOnly: false,
  countOnly: false,
  minModRevision: 0n,
  maxModRevision: 0n,
  minCreateRevision: 0n,
  maxCreateRevision: 0n,
}
