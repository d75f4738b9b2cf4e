/** A summary of keys for display: some of them, and their total number. */
import { KEY_PREVIEW_BYTES, LISTED_KEYS } from '../protocol/store-types.ts'

export interface ReportedKeys {
  readonly keys: readonly string[]
  readonly keyCount: number
}

export function reportedKeys(all: ReadonlySet<string>): ReportedKeys {
  const keys: string[] = []
  for (const key of all) {
    if (keys.length === LISTED_KEYS) break
    keys.push(key.slice(0, KEY_PREVIEW_BYTES))
  }
  return { keys, keyCount: all.size }
}
