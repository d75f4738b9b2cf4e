/** READDIR and READDIRPLUS (RFC 1813 §3.3.16, §3.3.17). */
import { constants } from 'node:fs'
import type { RpcContext } from '../../../../distributed/rpc/stub-types.ts'
import { hasCode, OWN_IDENTITY } from '../../../../stack/host/file/calls.ts'
import { NO_ATTRIBUTES } from '../attributes.ts'
import { mayAccess } from '../caller.ts'
import { NfsFailure } from '../failure.ts'
import type * as nfs from '../protocol/nfs3-types.ts'
import { Nfsstat3 } from '../protocol/nfs3-types.ts'
import { attributesIn, type CallTarget, type NfsSite } from '../site.ts'
import { cookieAt, DirectoryNames, type HashedName } from './directory-names.ts'
import { transferBytesOf } from './queries.ts'

/** Maximum files opened in one turn of the event loop. */
const CONCURRENT_OPENS = 32
const VERIFIER = new Uint8Array(8)
// XDR sizes in a reply, in bytes: the parts around the entries; an entry without its name; attributes and handle of an
// entry.
const OVERHEAD_BYTES = 104 + 8 + 8
const ENTRY_BYTES = 24
const PLUS_BYTES = 88 + 8 + 64

export class Listings {
  private readonly site: NfsSite
  private readonly directories = new DirectoryNames()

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
    const action = async (directory: CallTarget): Promise<nfs.READDIRPLUS3resok> => {
      const reply = await this.page(directory, args.cookie, fits, more)
      return { dirAttributes: directory.attributes(), cookieverf: VERIFIER, reply }
    }
    return this.site.result(args.dir, context, action, directory => ({
      dirAttributes: attributesIn(directory),
    }))
  }

  /**
   * Returns the entries after a cookie.
   * @param fits - whether a reply may have this many bytes of names, and this many in total
   * @param more - bytes per entry in addition to its name
   */
  private async page(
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
    const { names, from, offset } = await this.directories.seek(target, cookie)
    let end = from
    let nameBytes = 0
    let bytes = OVERHEAD_BYTES
    for (; end < names.length; end++) {
      const own = ENTRY_BYTES + ((names[end]!.name.length + 3) & ~3)
      nameBytes += own
      bytes += own + more
      if (bytes > bytesMax || !fits(nameBytes, bytes)) break
    }
    if (end === from && from < names.length) throw new NfsFailure(Nfsstat3.NFS3ERR_TOOSMALL)
    const entries: nfs.Entryplus3[] = []
    for (let at = from; at < end; at += CONCURRENT_OPENS) {
      const some = names.slice(at, Math.min(end, at + CONCURRENT_OPENS))
      if (at > from) await new Promise(setImmediate)
      const found = some.map((named, i) => entryOf(target, named, cookieAt(names, at + i, offset), isPlus))
      for (const one of await Promise.all(found)) if (one !== null) entries.push(one)
    }
    const eof = end === names.length
    // All these files are gone. Clients take a reply without entries for the end of the directory.
    if (entries.length === 0 && !eof) return this.page(target, cookieAt(names, end - 1, offset), fits, more)
    return { entries, eof }
  }
}

/** @returns null if the file is gone by now; its name alone if it cannot be reached */
async function entryOf(
  directory: CallTarget,
  { name, hash }: HashedName,
  cookie: bigint,
  isPlus: boolean,
): Promise<nfs.Entryplus3 | null> {
  let found: CallTarget
  try {
    found = await directory.lookUp(name, OWN_IDENTITY)
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return null
    if (!hasCode(error, 'EACCES', 'ESTALE', 'ENOTCONN', 'EIO')) throw error
    // The file ID is unknown, and some programs skip an entry whose ID is 0.
    return {
      fileid: BigInt(hash),
      name,
      cookie,
      nameAttributes: NO_ATTRIBUTES,
      nameHandle: { handleFollows: false },
    }
  }
  return found.runAndRelease(({ file: { stats } }) => ({
    fileid: stats.ino,
    name,
    cookie,
    nameAttributes: isPlus ? found.attributes(stats) : NO_ATTRIBUTES,
    nameHandle: isPlus ? { handleFollows: true, handle: found.handle } : { handleFollows: false },
  }))
}
