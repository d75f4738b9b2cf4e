/**
 * Finds a file that the kernel cannot open by handle and that has moved from its last known place. The name hints in
 * its handle guide the search. If the file was renamed, the whole export is searched; such searches run one at a time.
 */
import { closeSync } from 'node:fs'
import { opendir } from 'node:fs/promises'
import { nullIf } from '../../../stack/host/file/calls.ts'
import { procPath, withFile } from './file/host-files.ts'
import { legacyKeyOf } from './file/key.ts'
import type { OpenFile } from './file/open-file.ts'
import { HINTS_MAX, nameHint } from './handle.ts'

interface SearchedTree {
  readonly root: OpenFile
  lookUp(directory: OpenFile, name: string): Promise<OpenFile>
  openCached(key: string): Promise<OpenFile | null>
}

/** Maximum files whose names a tree remembers. The most recently used are kept. */
export const CACHED_MAX = 262_144
/** Maximum names read in one search. */
const NAMES_MAX = 1_000_000
/**
 * After a complete search that remembered every file, unknown files count as gone for this long without a new search,
 * in ms.
 */
const PAUSE_MS = 5_000
/** Ignores errors for files and directories that are gone, or that the server may not read. */
const unreadable = nullIf('ENOENT', 'ENOTDIR', 'EACCES', 'ESTALE')

interface Query {
  readonly matches: (file: OpenFile) => boolean
  /** Name hints that guide the search; null to search everywhere. */
  readonly hints: readonly number[] | null
  namesLeft: number
}

export class Search {
  private readonly tree: SearchedTree
  private readonly isHidden: (name: string) => boolean
  /** Maps format 1 keys to the current keys of the files that were found for them. */
  private readonly legacyKeys = new Map<string, string>()
  private running: Promise<unknown> = Promise.resolve()
  private lastMissAt = Number.NEGATIVE_INFINITY

  constructor(tree: SearchedTree, isHidden: (name: string) => boolean) {
    this.tree = tree
    this.isHidden = isHidden
  }

  async find(key: string, hints: readonly number[] | null): Promise<OpenFile | null> {
    const matches = (file: OpenFile): boolean => file.key === key
    const near =
      hints && (await this.searchBelow(this.tree.root, 0, { matches, hints, namesLeft: NAMES_MAX }))
    if (near !== null) return near
    const found = this.running.then(() => this.searchAll(key, { matches, hints: null, namesLeft: NAMES_MAX }))
    this.running = found.catch(() => {})
    return found
  }

  /**
   * Finds a file by a format 1 key. Such a key also matches copies in Btrfs snapshots, so it is accepted only where the
   * hints lead.
   */
  async findLegacy(formerKey: string, hints: readonly number[]): Promise<OpenFile | null> {
    const { tree, legacyKeys: formerKeys } = this
    if (hints.length === 0) return tree.openCached(tree.root.key)
    const id = `${formerKey}${hints}`
    const key = formerKeys.get(id)
    if (key !== undefined) return (await tree.openCached(key)) ?? this.find(key, hints)
    const matches = ({ stats }: OpenFile): boolean => legacyKeyOf(stats) === formerKey
    const found = await this.searchBelow(tree.root, 0, { matches, hints, namesLeft: NAMES_MAX })
    if (found !== null && formerKeys.size < CACHED_MAX) formerKeys.set(id, found.key)
    return found
  }

  private async searchAll(key: string, query: Query): Promise<OpenFile | null> {
    // The previous search may have found this file.
    const seen = await this.tree.openCached(key)
    if (seen !== null || performance.now() - this.lastMissAt < PAUSE_MS) return seen
    const found = await this.searchBelow(this.tree.root, 0, query)
    if (found === null && query.namesLeft > NAMES_MAX - CACHED_MAX) this.lastMissAt = performance.now()
    return found
  }

  private async searchBelow(directory: OpenFile, depth: number, query: Query): Promise<OpenFile | null> {
    const { hints } = query
    const entries = await opendir(procPath(directory.fd), { encoding: 'latin1' }).catch(unreadable)
    const inner: string[] = []
    for await (const { name } of entries ?? []) {
      if (--query.namesLeft < 0) return null
      if (!this.matchesHint(name, depth, hints)) continue
      const file = await this.tree.lookUp(directory, name).catch(unreadable)
      if (file === null) continue
      if (query.matches(file)) return file
      closeSync(file.fd)
      if (file.stats.isDirectory()) inner.push(name)
    }
    if (hints !== null && depth + 1 >= hints.length && depth + 1 < HINTS_MAX) return null
    for (const name of inner) {
      const next = await this.tree.lookUp(directory, name).catch(unreadable)
      if (next === null) continue
      // The name may be a symbolic link by now, which `opendir` refuses.
      const found = await withFile(next.fd, () => this.searchBelow(next, depth + 1, query))
      if (found !== null) return found
    }
    return null
  }

  private matchesHint(name: string, depth: number, hints: readonly number[] | null): boolean {
    if (hints === null) return depth > 0 || !this.isHidden(name)
    return depth >= HINTS_MAX || nameHint(name) === hints[depth]
  }
}
