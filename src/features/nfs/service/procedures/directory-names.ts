/**
 * The sorted names of directories, and their cookies. Names are in hash order, and a cookie is the hash of the last name
 * returned. So a listing returns each unchanged name exactly once, even if other names are added or removed, or the
 * server restarts.
 *
 * A listing need not show the names that were added since it began. So when it meets a change, it reads the directory
 * once more, and then goes on with the names that the server has: a read for each part would cost quadratic time.
 * From there on, its cookies are the hashes plus a small offset of its own. Linux caches parts by their cookies, and
 * would otherwise use such an outdated part for a later listing.
 */
import { readdir } from 'node:fs/promises'
import { BoundedMap } from '../../../../stack/base/bounded-map.ts'
import { procPath } from '../file/host-files.ts'
import type { CallTarget } from '../site.ts'

/** Most directories whose sorted names are cached for clients that ask for the next part. */
const DIRECTORIES_MAX = 16
/** Largest offset of a cookie from its hash. */
const OFFSET_MAX = 65_535
/** With a coarse clock, two changes within this time may get the same timestamp. */
const SETTLE_NS = 100_000_000n
const SELF = 1
const PARENT = 2
const FIRST = 3

export interface HashedName {
  readonly name: string
  /** Unique in its directory. */
  readonly hash: number
}

interface CachedNames {
  /** When the directory last changed; empty if that was too recent to rule out a further change. */
  readonly stamp: string
  readonly names: Promise<readonly HashedName[]>
}

interface ListingCursor {
  readonly names: readonly HashedName[]
  /** Index of the first name that is not listed yet. */
  readonly from: number
  /** For {@link cookieAt}; 0 until the listing meets a change. */
  readonly offset: number
}

export class DirectoryNames {
  /** A read is entered when it begins, so that a slow one cannot replace a later one. */
  private readonly cached = new BoundedMap<string, CachedNames>(DIRECTORIES_MAX)
  private lastOffset = 0

  /** Finds where a listing goes on. @param cookie - 0 begins a listing */
  async seek(directory: CallTarget, cookie: bigint): Promise<ListingCursor> {
    const { id } = directory
    const { mtimeNs, ctimeNs } = directory.stats()
    const stamp = `${mtimeNs} ${ctimeNs}`
    const isSettled = BigInt(Date.now()) * 1_000_000n - ctimeNs > SETTLE_NS
    const cached = this.cached.get(id)
    if (cached !== undefined) {
      this.cached.setNewest(id, cached)
      const cursor = await cached.names.then(
        names => cursorAfter(names, cookie),
        () => null,
      )
      if (cursor !== null && (cached.stamp === stamp || cursor.offset > 0)) return cursor
    }
    const names = readNames(directory)
    this.cached.setNewest(id, { stamp: isSettled ? stamp : '', names })
    const start = cursorAfter(await names, cookie)
    if (cached === undefined || cookie === 0n) return start
    this.lastOffset = (this.lastOffset % OFFSET_MAX) + 1
    return { ...start, offset: this.lastOffset }
  }
}

/** A cookie stays below the next name's hash, so any server can go on from it. */
export function cookieAt(names: readonly HashedName[], index: number, offset: number): bigint {
  const { hash } = names[index]!
  const next = names[index + 1]?.hash ?? Number.POSITIVE_INFINITY
  return BigInt(hash + offset < next ? hash + offset : hash)
}

function cursorAfter(names: readonly HashedName[], cookie: bigint): ListingCursor {
  let [from, high] = [0, names.length]
  while (from < high) {
    const middle = (from + high) >> 1
    if (BigInt(names[middle]!.hash) > cookie) high = middle
    else from = middle + 1
  }
  const offset = Number(cookie) - (names[from - 1]?.hash ?? 0)
  return { names, from, offset: offset <= OFFSET_MAX ? offset : 0 }
}

async function readNames({ exported, file, fd }: CallTarget): Promise<HashedName[]> {
  const names = await readdir(procPath(fd), { encoding: 'latin1' })
  const named = names
    .filter(name => exported.isListed(file, name))
    .map(name => ({ name, hash: hashOf(name) }))
    .sort((a, b) => a.hash - b.hash || (a.name < b.name ? -1 : 1))
  let last = FIRST - 1
  // Names with the same hash get consecutive numbers.
  for (const one of named) last = one.hash = Math.max(one.hash, last + 1)
  return [{ name: '.', hash: SELF }, { name: '..', hash: PARENT }, ...named]
}

/** Returns a 53-bit hash of a name. */
function hashOf(name: string): number {
  let [a, b] = [0x811c9dc5, 0x9e3779b9]
  for (let i = 0; i < name.length; i++) {
    const byte = name.charCodeAt(i)
    a = Math.imul(a ^ byte, 0x01000193)
    b = Math.imul(b ^ byte, 0x85ebca6b)
    b ^= b >>> 13
  }
  a ^= a >>> 15
  return FIRST + ((b ^ a) & 0xf_ffff) * 0x1_0000_0000 + (Math.imul(a, 0x2c1b3c6d) >>> 0)
}
