/**
 * READDIR and READDIRPLUS (RFC 1813 §3.3.16, §3.3.17). Names are returned in hash order, and a cookie is the hash of
 * the last name returned. So a listing returns each unchanged name exactly once, even if other names are added or
 * removed, or the server restarts.
 */
import { constants } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { BoundedMap } from '../../../../stack/base/bounded-map.ts'
import { hasCode, OWN_IDENTITY } from '../../../../stack/host/file/calls.ts'
import type { RpcContext } from '../../../rpc/stub-types.ts'
import { NO_ATTRIBUTES } from '../attributes.ts'
import { mayAccess } from '../caller.ts'
import { NfsFailure } from '../failure.ts'
import { itself } from '../file/host-files.ts'
import type * as nfs from '../protocol/nfs3-types.ts'
import { Nfsstat3 } from '../protocol/nfs3-types.ts'
import { attributesIn, type CallTarget, type NfsSite } from '../site.ts'
import { transferBytesOf } from './looking.ts'

/** Most directories whose sorted names are cached for clients that ask for the next part. */
const LISTINGS_MAX = 16
/** Maximum files opened in one turn of the event loop. */
const TOGETHER = 32
const VERIFIER = new Uint8Array(8)
const SELF = 1
const PARENT = 2
const FIRST = 3
// XDR sizes in a reply, in bytes: the parts around the entries; an entry without its name; attributes and handle of an
// entry.
const AROUND_BYTES = 104 + 8 + 8
const ENTRY_BYTES = 24
const PLUS_BYTES = 88 + 8 + 64

/** One name and its cookie. */
interface Named {
  readonly name: string
  readonly cookie: number
}

interface Listing {
  /** When the directory last changed. */
  readonly stamp: string
  readonly names: readonly Named[]
}

export class Listings {
  private readonly site: NfsSite
  private readonly kept = new BoundedMap<string, Listing>(LISTINGS_MAX)

  constructor(site: NfsSite) {
    this.site = site
  }

  /** READDIR is READDIRPLUS without the details. */
  list(args: nfs.READDIR3args | nfs.READDIRPLUS3args, context: RpcContext): Promise<nfs.READDIRPLUS3res> {
    const [maxcount, dircount, more] =
      'count' in args ? [args.count, 0, 0] : [args.maxcount, args.dircount, PLUS_BYTES]
    // RFC 1813 §3.3.17: `dircount` bounds the names and cookies alone. Some clients give 0.
    const fits = (names: number, bytes: number): boolean =>
      bytes <= maxcount && (names <= dircount || dircount === 0)
    const act = async (directory: CallTarget): Promise<nfs.READDIRPLUS3resok> => {
      const reply = await this.part(directory, args.cookie, fits, more)
      return { dirAttributes: directory.attributes(), cookieverf: VERIFIER, reply }
    }
    return this.site.result(args.dir, context, act, directory => ({ dirAttributes: attributesIn(directory) }))
  }

  /**
   * Returns the entries after a cookie.
   * @param fits - whether a reply may have this many bytes of names, and this many in total
   * @param more - bytes per entry in addition to its name
   */
  private async part(
    target: CallTarget,
    cookie: bigint,
    fits: (names: number, bytes: number) => boolean,
    more: number,
  ): Promise<{ readonly entries: nfs.Entryplus3[]; readonly eof: boolean }> {
    if (!target.stats().isDirectory()) throw new NfsFailure(Nfsstat3.NFS3ERR_NOTDIR)
    const { caller, fd, context } = target
    if (!mayAccess(caller, fd, constants.R_OK)) throw new NfsFailure(Nfsstat3.NFS3ERR_ACCES)
    // Handles and attributes are only for callers who could look the names up.
    const isPlus = more > 0 && mayAccess(caller, fd, constants.X_OK)
    const bytesMax = transferBytesOf(context)
    const { names } = await this.listing(target)
    const from = firstBehind(names, cookie)
    let end = from
    let nameBytes = 0
    let bytes = AROUND_BYTES
    for (; end < names.length; end++) {
      const own = ENTRY_BYTES + ((names[end]!.name.length + 3) & ~3)
      nameBytes += own
      bytes += own + more
      if (bytes > bytesMax || !fits(nameBytes, bytes)) break
    }
    if (end === from && from < names.length) throw new NfsFailure(Nfsstat3.NFS3ERR_TOOSMALL)
    const entries: nfs.Entryplus3[] = []
    for (let at = from; at < end; at += TOGETHER) {
      const some = names.slice(at, Math.min(end, at + TOGETHER))
      if (at > from) await new Promise(setImmediate)
      for (const one of await Promise.all(some.map(named => entryOf(target, named, isPlus))))
        if (one !== null) entries.push(one)
    }
    const eof = end === names.length
    // All these files are gone. Clients take a reply without entries for the end of the directory.
    if (entries.length === 0 && !eof) return this.part(target, BigInt(names[end - 1]!.cookie), fits, more)
    return { entries, eof }
  }

  private async listing(target: CallTarget): Promise<Listing> {
    const { mtimeNs, ctimeNs } = target.stats()
    const stamp = `${mtimeNs} ${ctimeNs}`
    const key = target.id
    const kept = this.kept.get(key)
    this.kept.delete(key)
    // With a coarse clock, two changes may get the same timestamp. So reread a directory that changed very recently.
    const isSettled = BigInt(Date.now()) * 1_000_000n - ctimeNs > 100_000_000n
    const listing =
      kept?.stamp === stamp ? kept : { stamp: isSettled ? stamp : '', names: await this.read(target) }
    this.kept.set(key, listing)
    return listing
  }

  private async read({ exported, file, fd }: CallTarget): Promise<Named[]> {
    const names = await readdir(itself(fd), { encoding: 'latin1' })
    const named = names
      .filter(name => exported.isListed(file, name))
      .map(name => ({ name, cookie: hashOf(name) }))
      .sort((a, b) => a.cookie - b.cookie || (a.name < b.name ? -1 : 1))
    let last = FIRST - 1
    // Names with the same hash get consecutive cookies.
    for (const one of named) last = one.cookie = Math.max(one.cookie, last + 1)
    return [{ name: '.', cookie: SELF }, { name: '..', cookie: PARENT }, ...named]
  }
}

/** @returns null if the file is gone by now; its name alone if it cannot be reached */
async function entryOf(
  directory: CallTarget,
  { name, cookie }: Named,
  isPlus: boolean,
): Promise<nfs.Entryplus3 | null> {
  let found: CallTarget
  try {
    found = await directory.lookUp(name, OWN_IDENTITY)
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return null
    if (!hasCode(error, 'EACCES', 'ESTALE', 'ENOTCONN', 'EIO')) throw error
    // The file ID is unknown, and some programs skip an entry whose ID is 0.
    const id = BigInt(cookie)
    return {
      fileid: id,
      name,
      cookie: id,
      nameAttributes: NO_ATTRIBUTES,
      nameHandle: { handleFollows: false },
    }
  }
  return found.during(({ file: { stats } }) => ({
    fileid: stats.ino,
    name,
    cookie: BigInt(cookie),
    nameAttributes: isPlus ? found.attributes(stats) : NO_ATTRIBUTES,
    nameHandle: isPlus ? { handleFollows: true, handle: found.handle } : { handleFollows: false },
  }))
}

function firstBehind(names: readonly Named[], cookie: bigint): number {
  let [low, high] = [0, names.length]
  while (low < high) {
    const middle = (low + high) >> 1
    if (BigInt(names[middle]!.cookie) > cookie) high = middle
    else low = middle + 1
  }
  return low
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
