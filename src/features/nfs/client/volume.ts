/**
 * One mounted export: NFS procedures on file handles, which throw {@link FilesError} on failure. Names are in wire
 * form.
 */

import { RpcError } from '../../../distributed/rpc/outcome.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { AclV3Client, HAS_ACCESS, HAS_ACCESS_COUNT } from '../service/acl/acl-types.ts'
import { type Acl, fromWire, toWire } from '../service/acl/entries.ts'
import {
  Createmode3,
  type Diropargs3,
  type Fattr3,
  type FSINFO3resok,
  type FSSTAT3resok,
  type NfsFh3,
  Nfsstat3,
  type NfsV3Client,
  type PostOpAttr,
  type PostOpFh3,
  type Sattr3,
  TimeHow,
} from '../service/protocol/nfs3-types.ts'
import { FilesError, isStatus, UnknownChange, withChange } from './failure.ts'
import type { RetryingCaller } from './retrying-caller.ts'
import { nfsOf } from './server-link.ts'
import type { FileTimes } from './tree.ts'

/** Size of one READ or WRITE, in bytes, unless the server's limit is lower. */
const TRANSFER_BYTES = 1024 * 1024
const LIST_BYTES = 256 * 1024
/** Maximum entries accepted from one directory. */
const NAMES_MAX = 1_000_000
/** Maximum attempts to list a directory that keeps changing. */
const LISTINGS_MAX = 4
const NO_VERIFIER = new Uint8Array(8)

export interface FoundFile {
  readonly handle: NfsFh3
  readonly attributes: Fattr3
}

export interface ListedFile extends FoundFile {
  readonly name: string
}

const UNCHANGED: Sattr3 = {
  mode: { setIt: false },
  uid: { setIt: false },
  gid: { setIt: false },
  size: { setIt: false },
  atime: { setIt: TimeHow.DONT_CHANGE },
  mtime: { setIt: TimeHow.DONT_CHANGE },
}

type StatusReply = { readonly status: number }
type OkReply<R> = Extract<R, { readonly status: typeof Nfsstat3.NFS3_OK }>

export class Volume {
  /** The mounted path, such as `/data`. */
  readonly name: string
  readonly root: NfsFh3
  readonly nfs: NfsV3Client
  readonly readBytes: number
  readonly writeBytes: number
  /** Temporary files that could not be removed while the server was unreachable. */
  readonly drafts: { readonly dir: NfsFh3; readonly name: string }[] = []
  private readonly caller: RetryingCaller
  private hasAcls = true

  private constructor(name: string, root: NfsFh3, caller: RetryingCaller, { rtmax, wtmax }: FSINFO3resok) {
    this.name = name
    this.root = root
    this.caller = caller
    this.nfs = nfsOf(caller)
    this.readBytes = Math.min(TRANSFER_BYTES, rtmax || TRANSFER_BYTES)
    this.writeBytes = Math.min(TRANSFER_BYTES, wtmax || TRANSFER_BYTES)
  }

  /** @param root - root handle from the MOUNT protocol */
  static async open(name: string, root: NfsFh3, caller: RetryingCaller, hasAcls = true): Promise<Volume> {
    const reply = await caller.answered(() => nfsOf(caller).fsinfo({ fsroot: root }))
    if (reply.status !== Nfsstat3.NFS3_OK) throw new FilesError(reply.status, name)
    const volume = new Volume(name, root, caller, reply.resok)
    volume.hasAcls = hasAcls
    return volume
  }

  /** Number of connections lost so far. The RPC client resends an idempotent call, such as WRITE, by itself then. */
  get connectionLosses(): number {
    return this.caller.caller.counters['connections-lost']
  }

  /** Makes a call that can be repeated without harm. @param path - for messages @throws FilesError */
  async call<R extends StatusReply>(path: string, action: () => Promise<R>): Promise<OkReply<R>> {
    const reply = await this.caller.answered(action)
    if (reply.status !== Nfsstat3.NFS3_OK) throw new FilesError(reply.status, path)
    return reply as OkReply<R>
  }

  /**
   * Makes a change, and sends it again if its answer is lost. A refusal proves nothing after that: it may be due to the
   * first attempt, or to another client.
   * @param check - runs before each repeat, and throws if a repeat could do harm
   * @throws FilesError, UnknownChange; `mayHaveRun` is false only if nothing was changed
   */
  private async change<R extends StatusReply>(
    path: string,
    action: () => Promise<R>,
    check?: () => Promise<void>,
  ): Promise<OkReply<R>> {
    let isLost = false
    const attempt = async (): Promise<R> => {
      if (isLost) await check?.()
      return action().catch(error => {
        isLost ||= !(error instanceof StackError) || error.mayHaveRun
        throw error
      })
    }
    try {
      return await this.call(path, attempt)
    } catch (error) {
      if (isLost && error instanceof FilesError) throw new UnknownChange(error)
      // A server may fail after the change, while it writes it to stable storage.
      throw withChange(error, isLost || isStatus(error, 'NFS3ERR_IO', 'NFS3ERR_SERVERFAULT'))
    }
  }

  /** Removes or moves a name. A repeat must not hit another file that has got the name meanwhile. */
  private async removeOrMove<R extends StatusReply>(
    { dir, name }: Diropargs3,
    path: string,
    known: NfsFh3 | undefined,
    action: () => Promise<R>,
  ): Promise<void> {
    const file = known ?? (await this.lookup(dir, name, path)).handle
    await this.change(path, action, async () => {
      if (!(await this.isAt(dir, name, file, path))) throw new FilesError(Nfsstat3.NFS3ERR_NOENT, path)
    })
  }

  /** Whether a name leads to this very file. */
  async isAt(dir: NfsFh3, name: string, file: NfsFh3, path: string): Promise<boolean> {
    try {
      const { handle, attributes } = await this.lookup(dir, name, path)
      if (Buffer.compare(handle.data, file.data) === 0) return true
      // A file may have several handles (RFC 1813 §2.5). Its ID is not reused while a handle is valid.
      const { fileid, fsid } = await this.attributes(file, path)
      return fileid === attributes.fileid && fsid === attributes.fsid
    } catch (error) {
      if (isStatus(error, 'NFS3ERR_NOENT', 'NFS3ERR_STALE')) return false
      throw error
    }
  }

  async attributes(object: NfsFh3, path: string): Promise<Fattr3> {
    return (await this.call(path, () => this.nfs.getattr({ object }))).resok.objAttributes
  }

  async lookup(dir: NfsFh3, name: string, path: string): Promise<FoundFile> {
    const { resok } = await this.call(path, () => this.nfs.lookup({ what: { dir, name } }))
    return {
      handle: resok.object,
      attributes: await this.resolveAttributes(resok.object, resok.objAttributes, path),
    }
  }

  private async resolveAttributes(handle: NfsFh3, postOp: PostOpAttr, path: string): Promise<Fattr3> {
    return postOp.attributesFollow ? postOp.attributes : this.attributes(handle, path)
  }

  private async resolveCreated(
    dir: NfsFh3,
    name: string,
    path: string,
    obj?: PostOpFh3,
    known?: PostOpAttr,
  ): Promise<FoundFile> {
    if (obj?.handleFollows && known?.attributesFollow)
      return { handle: obj.handle, attributes: known.attributes }
    return this.lookup(dir, name, path).catch(error => {
      throw withChange(error, true)
    })
  }

  async readlink(symlink: NfsFh3, path: string): Promise<string> {
    return (await this.call(path, () => this.nfs.readlink({ symlink }))).resok.data
  }

  /** Creates an empty file, or opens an existing one. @param isNew - fail if the file exists */
  async create(dir: NfsFh3, name: string, mode: number, path: string, isNew = false): Promise<FoundFile> {
    const objAttributes = withMode(mode)
    const how = { mode: isNew ? Createmode3.GUARDED : Createmode3.UNCHECKED, objAttributes }
    const { resok } = await this.change(path, () => this.nfs.create({ where: { dir, name }, how }))
    return this.resolveCreated(dir, name, path, resok.obj, resok.objAttributes)
  }

  async mkdir(dir: NfsFh3, name: string, mode: number, path: string): Promise<FoundFile> {
    const attributes = withMode(mode)
    const { resok } = await this.change(path, () => this.nfs.mkdir({ where: { dir, name }, attributes }))
    return this.resolveCreated(dir, name, path, resok.obj, resok.objAttributes)
  }

  async symlink(dir: NfsFh3, name: string, target: string, path: string): Promise<void> {
    const symlink = { symlinkAttributes: withMode(0o777), symlinkData: target }
    await this.change(path, () => this.nfs.symlink({ where: { dir, name }, symlink }))
  }

  /** @param file - the name's handle, if it is known; the same for `rmdir` and `rename` */
  async remove(dir: NfsFh3, name: string, path: string, file?: NfsFh3): Promise<void> {
    const object = { dir, name }
    await this.removeOrMove(object, path, file, () => this.nfs.remove({ object }))
  }

  async rmdir(dir: NfsFh3, name: string, path: string, file?: NfsFh3): Promise<void> {
    const object = { dir, name }
    await this.removeOrMove(object, path, file, () => this.nfs.rmdir({ object }))
  }

  async rename(
    from: NfsFh3,
    name: string,
    to: NfsFh3,
    newName: string,
    path: string,
    file?: NfsFh3,
  ): Promise<void> {
    const args = { from: { dir: from, name }, to: { dir: to, name: newName } }
    await this.removeOrMove(args.from, path, file, () => this.nfs.rename(args))
  }

  private async set(object: NfsFh3, newAttributes: Sattr3, path: string): Promise<void> {
    await this.change(path, () => this.nfs.setattr({ object, newAttributes, guard: { check: false } }))
  }

  setMode(object: NfsFh3, mode: number, path: string): Promise<void> {
    return this.set(object, withMode(mode), path)
  }

  /** @param uid - null leaves the user unchanged */
  setOwner(object: NfsFh3, uid: number | null, gid: number, path: string): Promise<void> {
    const user: Sattr3['uid'] = uid === null ? UNCHANGED.uid : { setIt: true, uid }
    return this.set(object, { ...UNCHANGED, uid: user, gid: { setIt: true, gid } }, path)
  }

  /** @returns null if its file system has no ACLs; `hidden` if the server does not report it */
  async acl({ data }: NfsFh3, path: string): Promise<Acl | 'hidden' | null> {
    try {
      const reply = await this.caller.answered(() =>
        new AclV3Client(this.caller).get(data, HAS_ACCESS | HAS_ACCESS_COUNT),
      )
      if ('found' in reply) return fromWire(reply.found.lists.access)
      if (reply.status === Nfsstat3.NFS3ERR_NOTSUPP) return null
      throw new FilesError(reply.status, path)
    } catch (error) {
      if (error instanceof RpcError && /^PRO[GC]_/.test(error.status ?? ''))
        return this.hasAcls ? 'hidden' : null
      throw error
    }
  }

  async setAcl({ data }: NfsFh3, acl: Acl, path: string): Promise<void> {
    const access = toWire(acl)
    const lists = { mask: HAS_ACCESS, accessCount: access.length, access, defaultCount: 0, defaults: [] }
    await this.call(path, () => new AclV3Client(this.caller).set(data, lists))
  }

  setSize(object: NfsFh3, size: number, path: string): Promise<void> {
    return this.set(object, { ...UNCHANGED, size: { setIt: true, size } }, path)
  }

  /** @param mode - null leaves the mode unchanged */
  async setTimes(
    object: NfsFh3,
    { atime, mtime }: FileTimes,
    mode: number | null,
    path: string,
  ): Promise<void> {
    const setIt = TimeHow.SET_TO_CLIENT_TIME
    const newAttributes = {
      ...(mode === null ? UNCHANGED : withMode(mode)),
      atime: { setIt, atime },
      mtime: { setIt, mtime },
    }
    await this.set(object, newAttributes, path)
  }

  async space(path: string): Promise<FSSTAT3resok> {
    return (await this.call(path, () => this.nfs.fsstat({ fsroot: this.root }))).resok
  }

  /** The entries of a directory, without `.` and `..`. */
  async list(dir: NfsFh3, path: string): Promise<ListedFile[]> {
    for (let times = 1; ; times++) {
      try {
        return await this.listOnce(dir, path)
      } catch (error) {
        // The directory changed and the cookie is no longer valid, so start over.
        if (times >= LISTINGS_MAX || !isStatus(error, 'NFS3ERR_BAD_COOKIE')) throw error
      }
    }
  }

  private async listOnce(dir: NfsFh3, path: string): Promise<ListedFile[]> {
    const listed: ListedFile[] = []
    let cookie = 0n
    let cookieverf: Uint8Array = NO_VERIFIER
    let isPlus = true
    for (;;) {
      const page = isPlus
        ? await this.pagePlus(dir, cookie, cookieverf, path)
        : await this.page(dir, cookie, cookieverf, path)
      if (page === null) {
        isPlus = false
        continue
      }
      for (const entry of page.entries) {
        cookie = entry.cookie
        const { name } = entry
        if (name === '.' || name === '..') continue
        checkName(name, path)
        const one = await this.entry(dir, name, `${path}/${name}`, entry.found)
        if (one !== null) listed.push(one)
      }
      if (page.eof) return listed
      // An empty page has no cookie with which to go on.
      if (page.entries.length === 0) throw new FilesError(Nfsstat3.NFS3ERR_BAD_COOKIE, path)
      if (listed.length > NAMES_MAX)
        throw new StackError('ERR_NO_BUFFERS', `${path} has more than ${NAMES_MAX} names`)
      cookieverf = page.cookieverf
    }
  }

  /** @returns null if the entry has since been removed */
  private async entry(
    dir: NfsFh3,
    name: string,
    path: string,
    found: FoundFile | null,
  ): Promise<ListedFile | null> {
    if (found !== null) return { name, ...found }
    try {
      return { name, ...(await this.lookup(dir, name, path)) }
    } catch (error) {
      if (isStatus(error, 'NFS3ERR_NOENT', 'NFS3ERR_STALE')) return null
      throw error
    }
  }

  /** @returns null if the server does not send attributes with names */
  private async pagePlus(
    dir: NfsFh3,
    cookie: bigint,
    cookieverf: Uint8Array,
    path: string,
  ): Promise<Page | null> {
    const counts = { dircount: LIST_BYTES / 4, maxcount: LIST_BYTES }
    const answer = await this.call(path, () =>
      this.nfs.readdirplus({ dir, cookie, cookieverf, ...counts }),
    ).catch(error => {
      if (isStatus(error, 'NFS3ERR_NOTSUPP')) return null
      throw error
    })
    if (answer === null) return null
    const { reply, cookieverf: next } = answer.resok
    const entries = reply.entries.map(({ name, cookie, nameAttributes, nameHandle }) => {
      const isKnown = nameAttributes.attributesFollow && nameHandle.handleFollows
      const found = isKnown ? { handle: nameHandle.handle, attributes: nameAttributes.attributes } : null
      return { name, cookie, found }
    })
    return { entries, eof: reply.eof, cookieverf: next }
  }

  private async page(dir: NfsFh3, cookie: bigint, cookieverf: Uint8Array, path: string): Promise<Page> {
    const args = { dir, cookie, cookieverf, count: LIST_BYTES / 4 }
    const { resok } = await this.call(path, () => this.nfs.readdir(args))
    const entries = resok.reply.entries.map(({ name, cookie }) => ({ name, cookie, found: null }))
    return { entries, eof: resok.reply.eof, cookieverf: resok.cookieverf }
  }
}

interface Page {
  readonly entries: readonly {
    readonly name: string
    readonly cookie: bigint
    readonly found: FoundFile | null
  }[]
  readonly eof: boolean
  readonly cookieverf: Uint8Array
}

function withMode(mode: number): Sattr3 {
  return { ...UNCHANGED, mode: { setIt: true, mode: mode & 0o7777 } }
}

/** Rejects names with which a server could make a copy escape its target directory. */
function checkName(name: string, path: string): void {
  if (name !== '' && !name.includes('/') && !name.includes('\0')) return
  throw new StackError(
    'ERR_PROTOCOL',
    `${path}: the server sent the invalid file name ${JSON.stringify(name)}`,
  )
}
