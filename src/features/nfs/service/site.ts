/**
 * State shared by all procedures: the exports, which clients may use them, and the file that a call's handle refers to.
 */

import { type BigIntStats, closeSync, constants } from 'node:fs'
import { ANONYMOUS_PRINCIPAL } from '../../../distributed/rpc/principal.ts'
import type { RpcContext } from '../../../distributed/rpc/stub-types.ts'
import { delay } from '../../../stack/base/delay.ts'
import { fileCalls, hasCode, type Identity, OWN_IDENTITY } from '../../../stack/host/file/calls.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { ExportAdmission } from './admission.ts'
import * as attributes from './attributes.ts'
import { mayAccess } from './caller.ts'
import { type FailedStatus, NfsFailure, nfsStatusOf } from './failure.ts'
import { READ_FLAGS, reopen, statsOf } from './file/host-files.ts'
import type { OpenFile } from './file/open-file.ts'
import { parseExportId } from './handle.ts'
import type { NfsExport } from './nfs-export.ts'
import { type NfsFh3, Nfsstat3, type PostOpAttr, type WccData } from './protocol/nfs3-types.ts'
import { FileChange, type FileUse } from './wcc.ts'

/** Path segments from an export's root; null if unknown. */
export type ExportPath = OpenFile['path']

/** A change in progress. */
export interface PendingChange {
  readonly exported: NfsExport
  readonly path: ExportPath
  readonly context: RpcContext
}

/** Whether this server may answer now, and whether a client may change a file: see `shared-server` and `file-locks`. */
export interface Guard {
  readonly changing: Set<PendingChange>
  /** Whether {@link admitChange} needs the paths of files now. */
  needsPaths?(): boolean
  /** @throws NfsFailure */
  admit(exported: NfsExport): void
  /** @throws NfsFailure @param isComplete - everything below the path is moved or removed too */
  admitChange(exported: NfsExport, path: ExportPath, isComplete: boolean, context: RpcContext): void
}

const NAME_BYTES_MAX = 255
const POLL_MS = 1

/** The file that a call refers to, and the caller. The file stays open until {@link release}. */
export class CallTarget {
  readonly exported: NfsExport
  readonly file: OpenFile
  readonly fd: number
  /** Identifies the file within the server; the same for all its handles. */
  readonly id: string
  readonly use: FileUse
  readonly isInSnapshot: boolean
  readonly caller: Identity
  readonly context: RpcContext
  path: ExportPath
  private readonly site: NfsSite
  private change: FileChange | null = null

  /** @param file - consumed */
  constructor(site: NfsSite, exported: NfsExport, file: OpenFile, context: RpcContext, wasFrozen: boolean) {
    this.site = site
    this.exported = exported
    this.file = file
    this.fd = file.fd
    this.path = file.path
    this.id = `${exported.id} ${file.key}`
    this.use = site.uses.get(this.id) ?? { calls: 0, changing: 0, changes: 0 }
    if (this.use.calls++ === 0) site.uses.set(this.id, this.use)
    this.isInSnapshot = exported.isFrozen(file.path, wasFrozen)
    this.context = context
    const isBelieved = site.admission.trustLevel(exported, context) === 'believed'
    this.caller = exported.caller(isBelieved ? context.principal : ANONYMOUS_PRINCIPAL)
  }

  get handle(): NfsFh3 {
    return { data: this.exported.handleOf(this.file, this.isInSnapshot) }
  }

  stats(): BigIntStats {
    return statsOf(this.fd)
  }

  attributes(stats: BigIntStats = this.stats()): PostOpAttr {
    return attributes.postOpAttr(stats, this.exported.fsidOf(stats))
  }

  /** Looks up a name in this directory, without following a symbolic link. @throws NfsFailure; as open(2) */
  async lookUp(name: string, user: Identity = this.caller): Promise<CallTarget> {
    this.checkName(name)
    if (this.exported.isReserved(this.file, name)) throw new NfsFailure(Nfsstat3.NFS3ERR_NOENT)
    return this.child(await this.exported.tree.lookUp(this.file, name, user))
  }

  /** @param file - consumed: a file of this directory */
  child(file: OpenFile): CallTarget {
    return new CallTarget(this.site, this.exported, file, this.context, this.isInSnapshot)
  }

  /**
   * Opens a regular file's content as the caller.
   * @param flags - `READING` or `WRITING`
   * @returns a descriptor, which must be closed
   */
  openContent(flags: number): number {
    const { caller, fd } = this
    const { stats } = this.file
    if (!stats.isFile())
      throw new NfsFailure(stats.isDirectory() ? Nfsstat3.NFS3ERR_ISDIR : Nfsstat3.NFS3ERR_INVAL)
    try {
      return fileCalls.open(caller, fd, '', flags).runSync()
    } catch (error) {
      // RFC 1813 §4.4: override EACCES for the owner, who may have opened the file before its mode was set, and for
      // reading an executable, which a client must read to run.
      const isOwner = caller === OWN_IDENTITY || BigInt(caller[0]!) === stats.uid
      const isAllowed = isOwner || (flags === READ_FLAGS && mayAccess(caller, fd, constants.X_OK))
      if (!hasCode(error, 'EACCES') || !isAllowed) throw error
      return reopen(fd, flags)
    }
  }

  /** Finds the path of a file for {@link requireChangeable}, if the kernel did not know it and locks depend on it. */
  async locate(): Promise<void> {
    if (this.path !== null || this.isInSnapshot || this.site.guard.needsPaths?.() !== true) return
    const named = await this.exported.tree.openByName(this.file.key, null)
    if (named === null) return
    closeSync(named.fd)
    this.path = named.path
  }

  /**
   * Checks that a change is allowed. Call it directly before each change, after any waiting.
   * @param name - the entry of this directory that changes, if any
   * @param isComplete - everything below it is moved or removed too
   * @throws NfsFailure
   */
  requireChangeable(name?: string, isComplete = false): void {
    const { exported, site } = this
    const path = name === undefined || this.path === null ? this.path : [...this.path, name]
    if (exported.isReadOnly || exported.isFrozen(path, this.isInSnapshot))
      throw new NfsFailure(Nfsstat3.NFS3ERR_ROFS)
    site.guard.admit(exported)
    site.guard.admitChange(exported, path, isComplete, this.context)
  }

  /**
   * Checks a name that is to be made or removed.
   * @param onDots - the status for `.` and `..`, which every directory has
   * @throws NfsFailure
   */
  requireValidName(name: string, onDots: FailedStatus, isRemoved: boolean): void {
    this.checkName(name)
    if (name === '.' || name === '..') throw new NfsFailure(onDots)
    if (this.exported.isReserved(this.file, name)) throw new NfsFailure(Nfsstat3.NFS3ERR_ACCES)
    this.requireChangeable(name, isRemoved)
  }

  private checkName(name: string): void {
    if (!this.file.stats.isDirectory()) throw new NfsFailure(Nfsstat3.NFS3ERR_NOTDIR)
    if (name.length > NAME_BYTES_MAX) throw new NfsFailure(Nfsstat3.NFS3ERR_NAMETOOLONG)
    // RFC 1813 §3.2, comments 1 and 5.
    if (name === '' || name.includes('/') || name.includes('\0')) throw new NfsFailure(Nfsstat3.NFS3ERR_ACCES)
  }

  /** Called before the first change of the file. */
  begin(): void {
    this.change ??= new FileChange(this.use, this.stats())
    this.site.guard.changing.add(this)
    this.site.onChange(this.id)
  }

  /** Attributes before and after the change. */
  get wcc(): WccData {
    return { before: attributes.before(this.change?.end() ?? null), after: this.attributes() }
  }

  release(): void {
    this.change?.end()
    this.site.guard.changing.delete(this)
    if (--this.use.calls === 0) this.site.uses.delete(this.id)
    closeSync(this.fd)
  }

  /** Runs `action`, then releases this target. */
  async runAndRelease<T>(action: (target: CallTarget) => Promise<T> | T): Promise<T> {
    try {
      return await action(this)
    } finally {
      this.release()
    }
  }
}

const NO_WCC: WccData = { before: attributes.NO_ATTRIBUTES, after: attributes.NO_ATTRIBUTES }
export const wccOf = (target: CallTarget | null): WccData => target?.wcc ?? NO_WCC
export const attributesIn = (target: CallTarget | null): PostOpAttr =>
  target?.attributes() ?? attributes.NO_ATTRIBUTES

/** The form of nearly every result of NFS. */
export type Result<Done, Failed> =
  | { readonly status: typeof Nfsstat3.NFS3_OK; readonly resok: Done }
  | { readonly status: FailedStatus; readonly resfail: Failed }

export class NfsSite {
  readonly runtime: Runtime
  readonly exports: ReadonlyMap<number, NfsExport>
  readonly guard: Guard
  readonly admission: ExportAdmission
  /** Called with {@link CallTarget.id} before a file changes. */
  onChange: (id: string) => void = () => {}
  /** Shared state of each file that calls have open, by {@link CallTarget.id}. */
  readonly uses = new Map<string, FileUse>()
  private activeCalls = 0

  constructor(runtime: Runtime, exports: readonly NfsExport[], guard: Guard) {
    this.runtime = runtime
    this.exports = new Map(exports.map(each => [each.id, each]))
    this.guard = guard
    this.admission = new ExportAdmission(runtime)
  }

  /**
   * Whether the server admits a caller that changes its state without opening a file.
   * @param handle - without one, any export will do
   */
  serves(context: RpcContext, handle?: Uint8Array): boolean {
    const id = handle && parseExportId(handle)
    for (const exported of this.exports.values())
      if (id === undefined || id === exported.id) {
        const trust = this.admission.trustLevel(exported, context)
        if (trust === 'believed' || trust === 'nobody') return true
      }
    return false
  }

  /** @throws NfsFailure */
  async target({ data }: NfsFh3, context: RpcContext): Promise<CallTarget> {
    const id = parseExportId(data)
    if (id === null) throw new NfsFailure(Nfsstat3.NFS3ERR_BADHANDLE)
    const exported = this.exports.get(id)
    // The handle is for an export that no longer exists.
    if (exported === undefined) throw new NfsFailure(Nfsstat3.NFS3ERR_STALE)
    if (!this.admission.admits(exported, context)) throw new NfsFailure(Nfsstat3.NFS3ERR_ACCES)
    this.guard.admit(exported)
    const parts = exported.handles.read(data)
    // The handle is forged, or from a directory that was exported under this name before.
    if (parts === null) throw new NfsFailure(Nfsstat3.NFS3ERR_STALE)
    const file = await exported.tree.open(parts)
    // Remember the client's handle: a handle with hints depends on the name, yet must stay the same after a restart.
    if (parts.kernel === null && !parts.isFormer) exported.tree.handleOf(file, () => Uint8Array.from(data))
    return new CallTarget(this, exported, file, context, parts.isFrozen)
  }

  /**
   * Answers a call about a file.
   * @param refuse - builds the reply for a failed call; `target` is null if the handle does not resolve
   */
  async answer<R>(
    handle: NfsFh3,
    context: RpcContext,
    action: (target: CallTarget) => Promise<R> | R,
    refuse: (status: FailedStatus, target: CallTarget | null) => R,
  ): Promise<R> {
    let target: CallTarget | null = null
    this.activeCalls++
    try {
      target = await this.target(handle, context)
      return await action(target)
    } catch (error) {
      const status = nfsStatusOf(error)
      if (status === null) throw error
      return refuse(status, target)
    } finally {
      this.activeCalls--
      target?.release()
    }
  }

  /** As {@link answer}, with the status added. */
  result<Done, Failed>(
    handle: NfsFh3,
    context: RpcContext,
    action: (target: CallTarget) => Promise<Done> | Done,
    refuse: (target: CallTarget | null) => Failed,
  ): Promise<Result<Done, Failed>> {
    return this.answer<Result<Done, Failed>>(
      handle,
      context,
      async target => ({ status: Nfsstat3.NFS3_OK, resok: await action(target) }),
      (status, target) => ({ status, resfail: refuse(target) }),
    )
  }

  /** Waits for abandoned calls to finish: they hold blocks and open files. */
  async idle(): Promise<void> {
    do await delay(this.runtime, POLL_MS)
    while (this.activeCalls > 0)
  }
}
