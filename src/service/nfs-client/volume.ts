/** One mounted export: the procedures of NFS by handles, each answered or thrown as {@link FilesError}. Names are as on the wire. */
import { StackError } from '../../base/errors.ts'
import {
  Createmode3,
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
} from '../nfs/protocol/nfs3-types.ts'
import { FilesError, isStatus } from './failure.ts'
import type { PatientCaller } from './patience.ts'
import { nfsOf } from './server-link.ts'
import type { FileTimes } from './tree.ts'

/** Bytes of one READ or WRITE, if the server takes as many. */
const TRANSFER_BYTES = 1024 * 1024
const LIST_BYTES = 256 * 1024
/** Names of a directory that are taken. */
const NAMES_MAX = 1_000_000
/** A directory that changes all the time is read anew so often. */
const LISTINGS_MAX = 4
const NO_VERIFIER = new Uint8Array(8)

export interface FoundFile {
  readonly handle: NfsFh3
  readonly attributes: Fattr3
}

export interface Listed extends FoundFile {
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

type Answer = { readonly status: number }
type Done<R> = Extract<R, { readonly status: typeof Nfsstat3.NFS3_OK }>

export class Volume {
  /** As it was mounted: `/data`. */
  readonly name: string
  readonly root: NfsFh3
  readonly nfs: NfsV3Client
  readonly readBytes: number
  readonly writeBytes: number
  /** Files that were not completed, and could not be removed while the server was away. */
  readonly drafts: { readonly dir: NfsFh3; readonly name: string }[] = []
  private readonly caller: PatientCaller

  private constructor(name: string, root: NfsFh3, caller: PatientCaller, { rtmax, wtmax }: FSINFO3resok) {
    this.name = name
    this.root = root
    this.caller = caller
    this.nfs = nfsOf(caller)
    this.readBytes = Math.min(TRANSFER_BYTES, rtmax || TRANSFER_BYTES)
    this.writeBytes = Math.min(TRANSFER_BYTES, wtmax || TRANSFER_BYTES)
  }

  /** @param root - as the MOUNT protocol gave it */
  static async open(name: string, root: NfsFh3, caller: PatientCaller): Promise<Volume> {
    const { answer } = await caller.answered(() => nfsOf(caller).fsinfo({ fsroot: root }))
    if (answer.status !== Nfsstat3.NFS3_OK) throw new FilesError(answer.status, name)
    return new Volume(name, root, caller, answer.resok)
  }

  /** @param path - for messages @throws FilesError */
  async ask<R extends Answer>(path: string, act: () => Promise<R>): Promise<Done<R>> {
    const { answer } = await this.caller.answered(act)
    if (answer.status !== Nfsstat3.NFS3_OK) throw new FilesError(answer.status, path)
    return answer as Done<R>
  }

  /**
   * A change that a lost connection may have done twice.
   * @param second - what the server says to the second one then
   * @returns null if it was done by the first
   */
  private async change<R extends Answer>(
    path: string,
    second: number,
    act: () => Promise<R>,
  ): Promise<Done<R> | null> {
    const { answer, isAgain } = await this.caller.answered(act)
    if (isAgain && answer.status === second) return null
    if (answer.status !== Nfsstat3.NFS3_OK) throw new FilesError(answer.status, path)
    return answer as Done<R>
  }

  async attributes(object: NfsFh3, path: string): Promise<Fattr3> {
    return (await this.ask(path, () => this.nfs.getattr({ object }))).resok.objAttributes
  }

  async lookup(dir: NfsFh3, name: string, path: string): Promise<FoundFile> {
    const { resok } = await this.ask(path, () => this.nfs.lookup({ what: { dir, name } }))
    return { handle: resok.object, attributes: await this.known(resok.object, resok.objAttributes, path) }
  }

  private async known(handle: NfsFh3, postOp: PostOpAttr, path: string): Promise<Fattr3> {
    return postOp.attributesFollow ? postOp.attributes : this.attributes(handle, path)
  }

  private async made(
    dir: NfsFh3,
    name: string,
    path: string,
    obj?: PostOpFh3,
    known?: PostOpAttr,
  ): Promise<FoundFile> {
    if (obj?.handleFollows !== true || known?.attributesFollow !== true) return this.lookup(dir, name, path)
    return { handle: obj.handle, attributes: known.attributes }
  }

  async readlink(symlink: NfsFh3, path: string): Promise<string> {
    return (await this.ask(path, () => this.nfs.readlink({ symlink }))).resok.data
  }

  /** Makes an empty file, or opens the one that is there. @param isNew - it must not be there */
  async create(dir: NfsFh3, name: string, mode: number, path: string, isNew = false): Promise<FoundFile> {
    const objAttributes = withMode(mode)
    const how = { mode: isNew ? Createmode3.GUARDED : Createmode3.UNCHECKED, objAttributes }
    const done = await this.change(path, Nfsstat3.NFS3ERR_EXIST, () =>
      this.nfs.create({ where: { dir, name }, how }),
    )
    return this.made(dir, name, path, done?.resok.obj, done?.resok.objAttributes)
  }

  async mkdir(dir: NfsFh3, name: string, mode: number, path: string): Promise<FoundFile> {
    const attributes = withMode(mode)
    const done = await this.change(path, Nfsstat3.NFS3ERR_EXIST, () =>
      this.nfs.mkdir({ where: { dir, name }, attributes }),
    )
    return this.made(dir, name, path, done?.resok.obj, done?.resok.objAttributes)
  }

  async symlink(dir: NfsFh3, name: string, target: string, path: string): Promise<void> {
    const symlink = { symlinkAttributes: withMode(0o777), symlinkData: target }
    await this.change(path, Nfsstat3.NFS3ERR_EXIST, () => this.nfs.symlink({ where: { dir, name }, symlink }))
  }

  async remove(dir: NfsFh3, name: string, path: string): Promise<void> {
    await this.change(path, Nfsstat3.NFS3ERR_NOENT, () => this.nfs.remove({ object: { dir, name } }))
  }

  async rmdir(dir: NfsFh3, name: string, path: string): Promise<void> {
    await this.change(path, Nfsstat3.NFS3ERR_NOENT, () => this.nfs.rmdir({ object: { dir, name } }))
  }

  async rename(from: NfsFh3, name: string, to: NfsFh3, newName: string, path: string): Promise<void> {
    await this.change(path, Nfsstat3.NFS3ERR_NOENT, () =>
      this.nfs.rename({ from: { dir: from, name }, to: { dir: to, name: newName } }),
    )
  }

  async setMode(object: NfsFh3, mode: number, path: string): Promise<void> {
    await this.ask(path, () =>
      this.nfs.setattr({ object, newAttributes: withMode(mode), guard: { check: false } }),
    )
  }

  async setSize(object: NfsFh3, size: number, path: string): Promise<void> {
    const newAttributes: Sattr3 = { ...UNCHANGED, size: { setIt: true, size } }
    await this.ask(path, () => this.nfs.setattr({ object, newAttributes, guard: { check: false } }))
  }

  /** @param mode - null leaves it as it is */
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
    await this.ask(path, () => this.nfs.setattr({ object, newAttributes, guard: { check: false } }))
  }

  async space(path: string): Promise<FSSTAT3resok> {
    return (await this.ask(path, () => this.nfs.fsstat({ fsroot: this.root }))).resok
  }

  /** The entries of a directory, without `.` and `..`. */
  async list(dir: NfsFh3, path: string): Promise<Listed[]> {
    for (let times = 1; ; times++) {
      try {
        return await this.listOnce(dir, path)
      } catch (error) {
        // It changed, and the server cannot go on where it was.
        if (times >= LISTINGS_MAX || !isStatus(error, 'NFS3ERR_BAD_COOKIE')) throw error
      }
    }
  }

  private async listOnce(dir: NfsFh3, path: string): Promise<Listed[]> {
    const listed: Listed[] = []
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
      if (page.eof || page.entries.length === 0) return listed
      if (listed.length > NAMES_MAX)
        throw new StackError('ERR_NO_BUFFERS', `${path} has more than ${NAMES_MAX} names`)
      cookieverf = page.cookieverf
    }
  }

  /** @returns null if it is gone meanwhile */
  private async entry(
    dir: NfsFh3,
    name: string,
    path: string,
    found: FoundFile | null,
  ): Promise<Listed | null> {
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
    const answer = await this.ask(path, () =>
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
    const { resok } = await this.ask(path, () => this.nfs.readdir(args))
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

/** A server that sends such a name would lead a copy out of the directory that it is for. */
function checkName(name: string, path: string): void {
  if (name !== '' && !name.includes('/') && !name.includes('\0')) return
  throw new StackError(
    'ERR_PROTOCOL',
    `${path}: the server sent the invalid file name ${JSON.stringify(name)}`,
  )
}
