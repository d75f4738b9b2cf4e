/**
 * Replays a journal without reading its history. A process goes on from its last result, and a new one from the
 * checkpoint beside the journal. native-shims/trim.c frees the entries well before that. Offsets never change, so the
 * journal's writers need no lock.
 */
import { readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { JournalLines } from './journal-lines.ts'

/** Distance between checkpoints, in bytes of the journal. */
export const CHECKPOINT_BYTES = 64 * 1_024
/** Most journals whose state a process remembers. */
const CACHED_MAX = 64

export const checkpointPath = (journal: string): string => `${journal}.checkpoint`

/** The state after the entries before `position`, of the journal that begins with `head`. */
interface ReplayResult<State> {
  readonly head: string
  readonly position: number
  readonly state: State
}

/** An entry of a map is an object, since JSON would turn `undefined` in an array into null. */
function encodeCollections(_key: string, value: unknown): unknown {
  if (value instanceof Map) return { $map: [...value].map(([key, item]) => ({ key, item })) }
  return value instanceof Set ? { $set: [...value] } : value
}

function decodeCollections(_key: string, value: unknown): unknown {
  const { $map, $set } = (value ?? {}) as { $map?: { key: unknown; item: unknown }[]; $set?: unknown[] }
  if ($map !== undefined) return new Map($map.map(({ key, item }) => [key, item]))
  return $set === undefined ? value : new Set($set)
}

/** Copies collections, but not the records in them, which never change. */
function copyOf(value: unknown): unknown {
  if (value instanceof Map) return new Map([...value].map(([key, item]) => [key, copyOf(item)]))
  if (value instanceof Set) return new Set(value)
  return Array.isArray(value) ? [...value] : value
}

export class JournalReplay<Entry, State extends { follow(entry: Entry): void }> {
  private readonly empty: () => State
  /** By path. `stamp` changes with the file. */
  private readonly cache = new Map<string, ReplayResult<State> & { readonly stamp: string }>()

  constructor(empty: () => State) {
    this.empty = empty
  }

  read(path: string): State {
    return this.replay(path)?.state ?? this.empty()
  }

  saveCheckpoint(path: string, isWanted: (state: State) => boolean): void {
    const replayed = this.replay(path)
    if (replayed === null || !isWanted(replayed.state)) return
    const { head, position, state } = replayed
    const draft = `${checkpointPath(path)}.${process.pid}`
    try {
      const text = JSON.stringify({ version: 1, head, state }, encodeCollections)
      writeFileSync(draft, `${position}\n${text}\n`, { mode: 0o600 })
      renameSync(draft, checkpointPath(path))
    } catch {
      // The disk is full, or the lab is gone. The earlier checkpoint stays valid.
      rmSync(draft, { force: true })
    }
  }

  private replay(path: string): ReplayResult<State> | null {
    const file = statSync(path, { throwIfNoEntry: false })
    const stamp = `${file?.ino} ${file?.size} ${file?.mtimeMs}`
    const last = this.cache.get(path)
    if (last?.stamp === stamp) return last
    this.cache.delete(path)
    using lines = JournalLines.open<Entry>(path)
    if (lines === null) return null
    const { head, size } = lines
    const own = last?.head === head && last.position <= size ? last : null
    const isNear = size - (own?.position ?? 0) < CHECKPOINT_BYTES
    const from = (isNear ? null : this.readCheckpoint(path, head)) ?? own
    // Callers keep the earlier state.
    const fields = Object.entries(from?.state ?? {}).map(([key, value]) => [key, copyOf(value)])
    const state: State = Object.assign(this.empty(), Object.fromEntries(fields))
    lines.position = from?.position ?? 0
    for (const entry of lines.read()) state.follow(entry)
    const replayed = { head, position: lines.position, state, stamp }
    if (this.cache.size >= CACHED_MAX) this.cache.delete([...this.cache.keys()][0]!)
    this.cache.set(path, replayed)
    return replayed
  }

  private readCheckpoint(path: string, head: string): ReplayResult<object> | null {
    try {
      const [position, text] = readFileSync(checkpointPath(path), 'utf8').split('\n')
      const saved = JSON.parse(text!, decodeCollections)
      return saved.version === 1 && saved.head === head ? { ...saved, position: Number(position) } : null
    } catch {
      return null
    }
  }
}
