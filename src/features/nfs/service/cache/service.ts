/**
 * Cache leases for clients, alongside the NFS procedures. A change waits until the file's lease holders are notified.
 */
import { randomBytes } from 'node:crypto'
import type { Stats } from 'node:fs'
import { constants } from 'node:fs'
import { open, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { RpcStatusError } from '../../../../distributed/rpc/server/status-error.ts'
import { SYSTEM_ERR } from '../../../../distributed/rpc/status.ts'
import type { RpcContext, RpcService } from '../../../../distributed/rpc/stub-types.ts'
import { after, type Instant, milliseconds } from '../../../../stack/base/time.ts'
import { Timer } from '../../../../stack/base/timers.ts'
import { LEASES_FILE } from '../export-key.ts'
import { parseExportId } from '../handle.ts'
import type { NfsExport } from '../nfs-export.ts'
import { Createmode3, type NfsFh3, Nfsstat3, type NfsV3Service } from '../protocol/nfs3-types.ts'
import type { NfsSite } from '../site.ts'
import {
  type BeginReply,
  type CacheV1Service,
  cacheV1Service,
  type Handle,
  type RecallReply,
} from './cache-types.ts'
import { CacheLeaseTable } from './leases.ts'

/** Term of a lease in ms: the longest that a change waits for a client that has gone. */
export const LEASE_MS = 6_000

export class CacheLeases implements CacheV1Service {
  readonly service: RpcService = cacheV1Service(this)
  private readonly site: NfsSite
  private readonly termMs: number
  private readonly isShared: boolean
  /** Removes the marks of the previous server once its leases are over. */
  private readonly unmarker = new Timer(() => this.unmark())
  private unmarking: Promise<unknown> = Promise.resolve()
  private readonly table = new CacheLeaseTable()
  private readonly timer = new Timer(now => this.onTimer(now))
  private readonly markedAt = new Map<NfsExport, Instant>()
  private waiting: (() => void)[] = []
  /**
   * Number of running changes that began while leases were unused. Their files are unknown, so no lease is granted
   * meanwhile.
   */
  private untrackedChanges = 0
  private graceUntil: Instant
  private isClosed = false

  /** @param isShared - the previous server may have run on another node, by another clock */
  constructor(site: NfsSite, termMs = LEASE_MS, isShared = false) {
    this.isShared = isShared
    this.site = site
    this.termMs = termMs
    this.graceUntil = this.deadlineIn(termMs)
    this.table.onChange = () => this.wakeAll()
    this.arm()
    void this.awaitFormerLeases()
  }

  /** Makes changes wait out any leases that a directory's previous server granted. */
  private async awaitFormerLeases(): Promise<void> {
    const marks = [...this.site.exports.values()].map(({ directory }) =>
      stat(join(directory, LEASES_FILE)).catch(() => null),
    )
    const now = this.site.runtime.wallMs()
    const isOld = (mark: Stats | null): boolean =>
      mark === null || (!this.isShared && Math.abs(now - mark.mtimeMs) > 2 * this.termMs)
    if ((await Promise.all(marks)).every(isOld)) {
      this.graceUntil = this.deadlineIn(0)
      this.wakeAll()
    } else if (this.isShared && !this.isClosed) this.site.runtime.timers.arm(this.unmarker, this.graceUntil)
  }

  private unmark(): void {
    const unused = [...this.site.exports.values()].filter(exported => !this.markedAt.has(exported))
    this.unmarking = Promise.allSettled(
      unused.map(async exported => {
        this.site.guard.admit(exported)
        await rm(join(exported.directory, LEASES_FILE))
      }),
    )
  }

  /** Abandons waiting changes. Their clients retry them on the next server. */
  close(): void {
    this.isClosed = true
    for (const timer of [this.timer, this.unmarker]) this.site.runtime.timers.cancel(timer)
    for (const id of [...this.table.ids()]) this.table.end(id)
    this.wakeAll()
  }

  // ---- what clients ask

  begin(context: RpcContext): BeginReply {
    const session = randomBytes(16)
    const isTaken = this.site.serves(context) && this.table.begin(idOf(session), this.deadlineIn(this.termMs))
    this.arm()
    return { session, termMs: isTaken ? this.termMs : 0 }
  }

  async hold(session: Uint8Array, handle: Handle, context: RpcContext): Promise<boolean> {
    const exported = this.site.exports.get(parseExportId(handle) ?? -1)
    const key = await this.keyOf(handle, context)
    if (exported === undefined || key === null || !this.site.admission.admits(exported, context)) return false
    await this.mark(exported)
    const holder = this.table.find(idOf(session))
    return holder !== null && this.untrackedChanges === 0 && this.table.hold(holder, key, handle)
  }

  async listen(id: Uint8Array, number: number, context: RpcContext): Promise<RecallReply> {
    const session = this.table.find(idOf(id))
    if (session === null) return { isKnown: false, number: 0, files: [] }
    session.endsAt = this.deadlineIn(this.termMs)
    const turn = ++session.listeners
    session.wake()
    for (const exported of this.markedAt.keys()) await this.mark(exported)
    const isGivenBack = number === session.lastRecall.number
    if (isGivenBack) {
      this.table.releaseRecalled(session)
      if (session.contended.size === 0) {
        context.stepAside()
        await this.waitForRecall(session)
      }
    }
    if (turn !== session.listeners) return { isKnown: true, number, files: [] }
    return this.table.buildRecall(session, isGivenBack)
  }

  /**
   * Waits until another client wants to change a file that this session holds, at most for a third of the lease term.
   */
  private waitForRecall(session: { wake: () => void }): Promise<void> {
    const { timers } = this.site.runtime
    return new Promise(resolve => {
      const done = (): void => {
        timers.cancel(timer)
        session.wake = () => {}
        resolve()
      }
      const timer = new Timer(done)
      session.wake = done
      timers.arm(timer, this.deadlineIn(this.termMs / 3))
    })
  }

  end(session: Uint8Array): void {
    this.table.end(idOf(session))
  }

  // ---- changes

  /** Wraps the procedures so that each waits before it changes a file that a client holds. */
  wrap(inner: NfsV3Service): NfsV3Service {
    return {
      ...inner,
      setattr: (args, context) => this.change([args.object], context, () => inner.setattr(args, context)),
      write: (args, context) => this.change([args.file], context, () => inner.write(args, context)),
      create: async (args, context) => {
        const files = [args.where.dir]
        if (this.table.isUsed && args.how.mode === Createmode3.UNCHECKED) {
          // An unchecked CREATE may truncate an existing file.
          const found = await inner.lookup({ what: args.where }, context)
          if (found.status === Nfsstat3.NFS3_OK) files.push(found.resok.object)
        }
        return this.change(files, context, () => inner.create(args, context))
      },
      mkdir: (args, context) => this.change([args.where.dir], context, () => inner.mkdir(args, context)),
      symlink: (args, context) => this.change([args.where.dir], context, () => inner.symlink(args, context)),
      mknod: (args, context) => this.change([args.where.dir], context, () => inner.mknod(args, context)),
      remove: (args, context) => this.change([args.object.dir], context, () => inner.remove(args, context)),
      rmdir: (args, context) => this.change([args.object.dir], context, () => inner.rmdir(args, context)),
      rename: (args, context) =>
        this.change([args.from.dir, args.to.dir], context, () => inner.rename(args, context)),
      link: (args, context) =>
        this.change([args.file, args.link.dir], context, () => inner.link(args, context)),
    }
  }

  /** Runs a change once no client holds these files. */
  async change<R>(files: readonly NfsFh3[], context: RpcContext, action: () => R | Promise<R>): Promise<R> {
    if (!this.table.isUsed && this.isPastGrace) {
      this.untrackedChanges++
      try {
        return await action()
      } finally {
        this.untrackedChanges--
      }
    }
    const found = await Promise.all(files.map(({ data }) => this.keyOf(data, context)))
    const keys = found.filter(key => key !== null)
    this.table.beginChange(keys)
    try {
      while (!this.isPastGrace || !this.table.isFree(keys)) {
        if (this.isClosed) throw RpcStatusError.accepted(SYSTEM_ERR)
        await new Promise<void>(resolve => this.waiting.push(resolve))
      }
      return await action()
    } finally {
      this.table.endChange(keys)
    }
  }

  /**
   * Returns a file's key, the same for all its handles. A format 1 handle has a different kind of key, so its file must
   * be opened.
   */
  private async keyOf(data: Handle, context: RpcContext): Promise<string | null> {
    const exported = this.site.exports.get(parseExportId(data) ?? -1)
    const parts = exported?.handles.read(data) ?? null
    if (parts === null || !this.site.serves(context, data)) return null
    if (!parts.isFormer) return `${exported!.id} ${parts.key}`
    return this.site.answer<string | null>(
      { data },
      context,
      ({ id }) => id,
      () => null,
    )
  }

  private get isPastGrace(): boolean {
    return this.site.runtime.clock.now() >= this.graceUntil
  }

  private wakeAll(): void {
    const { waiting } = this
    this.waiting = []
    for (const wake of waiting) wake()
  }

  private onTimer(now: Instant): void {
    this.table.expireSessions(now)
    this.wakeAll()
    this.arm()
  }

  private arm(): void {
    const { timers, clock } = this.site.runtime
    const next = this.isPastGrace ? this.table.nextExpiry : this.graceUntil
    if (next !== null && !this.isClosed) timers.arm(this.timer, Math.max(next, clock.now()) as Instant)
  }

  private deadlineIn(ms: number): Instant {
    return after(this.site.runtime.clock.now(), milliseconds(ms))
  }

  /** Touches the leases file. Failure is harmless: an unwritable directory has no changes to delay. */
  private async mark(exported: NfsExport): Promise<void> {
    const last = this.markedAt.get(exported)
    const now = this.deadlineIn(0)
    if (last !== undefined && now < after(last, milliseconds(this.termMs / 2))) return
    this.markedAt.set(exported, now)
    await this.unmarking
    const { O_WRONLY, O_CREAT, O_TRUNC, O_NOFOLLOW, O_NONBLOCK } = constants
    // Only the file's time matters. Truncate in place so that it is never missing, and follow no symbolic link.
    await open(join(exported.directory, LEASES_FILE), O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_NONBLOCK)
      .then(file => file.close())
      .catch(() => {})
  }
}

const idOf = (session: Uint8Array): string => Buffer.from(session).toString('latin1')
