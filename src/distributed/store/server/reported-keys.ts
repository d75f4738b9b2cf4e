/** A summary of keys for display: some of them, and their total number. */
import { KEY_PREVIEW_BYTES, LISTED_KEYS } from '../protocol/store-types.ts'

export function reportedKeys(all: ReadonlySet<string>): { keys: readonly string[]; keyCount: number } {
  const keys = [...all.values().take(LISTED_KEYS)].map(key => key.slice(0, KEY_PREVIEW_BYTES))
  return { keys, keyCount: all.size }
}
