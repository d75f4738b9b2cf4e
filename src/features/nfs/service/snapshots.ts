/** Snapshots of an export at regular times: copies in `.snapshots/TIME`, which clients may read. */

import { randomBytes } from 'node:crypto'
import { lstat, mkdir, readdir, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { isoTime } from '../../../stack/base/text/quantities.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { KEY_FILE } from './export-key.ts'
import { copyTree } from './file/copy-tree.ts'
import { syncPath } from './file/host-files.ts'
import { DRAFT, type NfsExport, SNAPSHOTS, type SnapshotOptions } from './nfs-export.ts'

/** Matches a snapshot name such as 2030-01-31T12-00-00Z. */
const NAME = /^(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\d)Z$/

export class Snapshots {
  private readonly runtime: Runtime
  private readonly exported: Pick<NfsExport, 'name' | 'directory'>
  private readonly path: string
  private readonly options: SnapshotOptions
  private readonly admit: () => void
  private readonly timer = new Timer(() => this.onDue())
  private readonly controller = new AbortController()
  /** Random tag for this server's draft names, since another server may be making a snapshot too. */
  private readonly draftTag = randomBytes(6).toString('hex')
  private working: Promise<string | null> | null = null
  private isSlow = false

  /** @param admit - throws if another server has taken over */
  constructor(
    runtime: Runtime,
    exported: Pick<NfsExport, 'name' | 'directory'>,
    options: SnapshotOptions,
    admit: () => void,
  ) {
    this.runtime = runtime
    this.exported = exported
    this.path = join(exported.directory, SNAPSHOTS)
    this.options = options
    this.admit = admit
  }

  /** Schedules the first snapshot one interval after the latest existing one, whichever server made it. */
  async start(): Promise<void> {
    const now = this.runtime.wallMs()
    const last = (await this.names()).findLast(name => timeOf(name) <= now)
    this.arm(last === undefined ? 0 : Math.max(0, this.options.every - (now - timeOf(last))))
  }

  /** Returns the snapshot names, oldest first. */
  async names(): Promise<string[]> {
    const names = await readdir(this.path).catch(() => [])
    return names.filter(name => NAME.test(name)).sort()
  }

  /** Takes a scheduled snapshot. Skips it if the previous one is still running, so that the disk rests in between. */
  private onDue(): void {
    this.arm(this.options.every)
    if (this.working === null) void this.take()
    else if (!this.isSlow) {
      this.isSlow = true
      const reason = 'one takes longer than the time between two'
      this.warn('nfs.slow-snapshot', `snapshots of ${this.exported.name} are left out: ${reason}`)
    }
  }

  /**
   * Takes a snapshot, or waits for the one in progress, and removes surplus ones.
   * @returns its name; null if it failed
   */
  take(): Promise<string | null> {
    this.working ??= this.tryToMake().finally(() => {
      this.working = null
    })
    return this.working
  }

  private async tryToMake(): Promise<string | null> {
    try {
      return await this.make()
    } catch (error) {
      if (this.mayContinue())
        this.warn('nfs.no-snapshot', `no snapshot of ${this.exported.name}: ${(error as Error).message}`)
      return null
    }
  }

  /** A snapshot in progress is abandoned, and removed by the next server. */
  async close(): Promise<void> {
    this.runtime.timers.cancel(this.timer)
    this.controller.abort()
    await this.working
  }

  private arm(ms: number): void {
    const { clock, timers } = this.runtime
    if (!this.controller.signal.aborted) timers.arm(this.timer, after(clock.now(), milliseconds(ms)))
  }

  /** Call directly before each change: another server may have taken over. */
  private readonly check = (): void => {
    this.controller.signal.throwIfAborted()
    this.admit()
  }

  private warn(event: string, text: string): void {
    this.runtime.event('warn', event, text)
  }

  private mayContinue(): boolean {
    try {
      this.check()
      return true
    } catch {
      return false
    }
  }

  private async make(): Promise<string> {
    const { exported, path, check } = this
    check()
    await mkdir(path, { recursive: true, mode: 0o755 })
    // A client may have created this name before snapshots were enabled for the export.
    if (!(await lstat(path)).isDirectory()) throw new Error(`${path} is a symbolic link: remove it`)
    // Remove leftover drafts. None can belong to a later server: `remove` first checks that none has taken over.
    for (const name of await readdir(path)) if (name.startsWith(DRAFT)) await this.remove(name)
    const names = await this.names()
    const name = nameOf(this.runtime.wallMs())
    // A snapshot for this second already exists.
    if (names.includes(name)) return name
    const last = names.findLast(each => each < name)
    const earlier = last === undefined ? null : { path: join(path, last), startedMs: timeOf(last) }
    const draft = join(path, `${DRAFT}${this.draftTag}-${name}`)
    const without = (each: string): boolean => each === SNAPSHOTS || each.startsWith(KEY_FILE)
    try {
      await copyTree(exported.directory, draft, { earlier, without, check })
      check()
      // Once the name is visible, the snapshot is complete, even after a crash.
      await rename(draft, join(path, name))
    } catch (error) {
      // Remove the draft at once to free a full disk, unless the node is shutting down.
      if (this.mayContinue()) await rm(draft, { recursive: true, force: true })
      throw error
    }
    await syncPath(path)
    await this.removeOldest([...names, name], name)
    return name
  }

  /**
   * Removes surplus snapshots. Future-dated ones, from a wrong clock, go first: they would displace others for years.
   */
  private async removeOldest(names: readonly string[], newest: string): Promise<void> {
    const future = names.filter(name => name > newest)
    const past = names.filter(name => name <= newest)
    for (const name of [...future, ...past].slice(0, -this.options.keep)) {
      const label = `a snapshot of ${this.exported.name} has a time that is still to come, and goes first: ${name}`
      if (name > newest) this.warn('nfs.wrong-clock', label)
      await this.remove(name)
    }
  }

  /**
   * Removes a snapshot or draft. Renames it first, so that neither readers nor a server still writing it mistake a
   * half-removed snapshot for a complete one.
   */
  private async remove(name: string): Promise<void> {
    const { path } = this
    const trashPath = join(path, `${DRAFT}${randomBytes(6).toString('hex')}`)
    this.check()
    await rename(join(path, name), trashPath)
    await rm(trashPath, { recursive: true, force: true })
  }
}

function nameOf(ms: number): string {
  return isoTime(ms).replaceAll(':', '-')
}

function timeOf(name: string): number {
  return Date.parse(name.replace(NAME, '$1:$2:$3Z'))
}
