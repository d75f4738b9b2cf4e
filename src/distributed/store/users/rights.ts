/** The keys that a set of permissions covers. As in etcd, a range is permitted only if all of it is. */
import type { KeyPermission } from '../protocol/store-types.ts'
import { rangeEnd } from '../state/history.ts'

/** One key, or a range of keys, as in `Range`. */
export interface KeySpan {
  readonly key: string
  readonly end: string
}

interface CoveredRange {
  readonly start: string
  /** Exclusive end; null for no upper bound. */
  end: string | null
}

export class KeyRights {
  private readonly readable: readonly CoveredRange[]
  private readonly writable: readonly CoveredRange[]

  constructor(permissions: readonly KeyPermission[]) {
    this.readable = mergeSpans(permissions.filter(({ reads }) => reads))
    this.writable = mergeSpans(permissions.filter(({ writes }) => writes))
  }

  mayRead(span: KeySpan): boolean {
    return covers(this.readable, span)
  }

  mayWrite(span: KeySpan): boolean {
    return covers(this.writable, span)
  }
}

/** Sorts ranges, and joins those that touch. */
function mergeSpans(spans: readonly KeySpan[]): CoveredRange[] {
  const all: CoveredRange[] = []
  for (const span of [...spans].sort((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0))) {
    const last = all.at(-1)
    const end = rangeEnd(span.key, span.end)
    if (last === undefined || (last.end !== null && last.end < span.key)) all.push({ start: span.key, end })
    else if (last.end !== null && (end === null || end > last.end)) last.end = end
  }
  return all
}

function covers(all: readonly CoveredRange[], span: KeySpan): boolean {
  // No key is empty, so a range from '' begins at the first possible key.
  const start = span.key === '' ? '\0' : span.key
  let [low, high] = [0, all.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if (all[middle]!.start <= start) low = middle + 1
    else high = middle
  }
  const found = all[low - 1]
  if (found === undefined) return false
  if (found.end === null) return true
  const end = rangeEnd(start, span.end)
  return start < found.end && end !== null && end <= found.end
}
