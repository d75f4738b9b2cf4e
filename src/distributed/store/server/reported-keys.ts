/** A summary of keys for display: some of them, and their total number. */
import { KEY_TOLD_BYTES, KEYS_TOLD } from '../protocol/store-types.ts'

export interface ReportedKeys {
  readonly keys: readonly string[]
  readonly keyCount: number
}

export function reportedKeys(all: ReadonlySet<string>): ReportedKeys {
  const keys: string[] = []
  for (const key of all) {
    if (keys.length === KEYS_TOLD) break
    keys.push(key.slice(0, KEY_TOLD_BYTES))
  }
  return { keys, keyCount: all.size }
}
