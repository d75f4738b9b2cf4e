/** Snapshots of an export at regular times: copies in `.snapshots/TIME`, which clients may read. */
import { randomBytes } from 'node:crypto'
import { lstat, mkdir, readdir, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { after, milliseconds } from '../../base/time.ts'
import { Timer } from '../../base/timers.ts'
import type { Runtime } from '../../streams/runtime.ts'
import { copyTree } from './copy-tree.ts'
import { KEY_FILE } from './export-key.ts'
import { DRAFT, type Exported, SNAPSHOTS, type SnapshotOptions } from './exported.ts'
import { syncPath } from './host-files.ts'

/** As 2030-01-31T12-00-00Z. */
const NAME = /^(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\d)Z$/

export class Snapshots {
  private readonly runtime: Runtime
  private readonly exported: Pick<Exported, 'name' | 'directory'>
  private readonly place: string
  private readonly options: SnapshotOptions
  private readonly admit: () => void
  private readonly timer = new Timer(() => this.due())
  private readonly ending = new AbortController()
  /** In the names of its drafts: another server may be making one. */
  private readonly mark = randomBytes(6).toString('hex')
  private working: Promise<string | null> | null = null
  private isSlow = false

  /** @param admit - throws if another server has its turn */
  constructor(
    runtime: Runtime,
    exported: Pick<Exported, 'name' | 'directory'>,
    options: SnapshotOptions,
    admit: () => void,
  ) {
    this.runtime = runtime
    this.exported = exported
    this.place = join(exported.directory, SNAPSHOTS)
    this.options = options
    this.admit = admit
  }

  /** The first is due when the last one is old enough, whichever server made that. */
  async start(): Promise<void> {
    const now = this.runtime.wallMs()
    const last = (await this.names()).findLast(name => timeOf(name) <= now)
    this.arm(last === undefined ? 0 : Math.max(0, this.options.every - (now - timeOf(last))))
  }

  /** Oldest first. */
  async names(): Promise<string[]> {
    const names = await readdir(this.place).catch(() => [])
    return names.filter(name => NAME.test(name)).sort()
  }

  /** One that is late is left out, so that the disk is at rest between two. */
  private due(): void {
    this.arm(this.options.every)
    if (this.working === null) void this.take()
    else if (!this.isSlow) {
      this.isSlow = true
      const why = 'one takes longer than the time between two'
      this.warn('nfs.slow-snapshot', `snapshots of ${this.exported.name} are left out: ${why}`)
    }
  }

  /** Makes one, or waits for the one in the making, and removes those that are too many. @returns its name; null if it could not be made */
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
      if (this.mayGoOn())
        this.warn('nfs.no-snapshot', `no snapshot of ${this.exported.name}: ${(error as Error).message}`)
      return null
    }
  }

  /** A snapshot in progress is abandoned, and removed by the next server. */
  async close(): Promise<void> {
    this.runtime.timers.cancel(this.timer)
    this.ending.abort()
    await this.working
  }

  private arm(ms: number): void {
    const { clock, timers } = this.runtime
    if (!this.ending.signal.aborted) timers.arm(this.timer, after(clock.now(), milliseconds(ms)))
  }

  /** Called right before each change: another server may have its turn by now. */
  private readonly check = (): void => {
    this.ending.signal.throwIfAborted()
    this.admit()
  }

  private warn(event: string, text: string): void {
    this.runtime.event('warn', event, text)
  }

  private mayGoOn(): boolean {
    try {
      this.check()
      return true
    } catch {
      return false
    }
  }

  private async make(): Promise<string> {
    const { exported, place, check } = this
    check()
    await mkdir(place, { recursive: true, mode: 0o755 })
    // A client may have made this name while the export had no snapshots.
    if (!(await lstat(place)).isDirectory()) throw new Error(`${place} is a symbolic link: remove it`)
    // Drafts that existed before the check cannot belong to a later server.
    for (const name of await readdir(place)) if (name.startsWith(DRAFT)) await this.remove(name)
    const names = await this.names()
    const name = nameOf(this.runtime.wallMs())
    // Two in one second are one.
    if (names.includes(name)) return name
    const last = names.findLast(each => each < name)
    const earlier = last === undefined ? null : { path: join(place, last), beganMs: timeOf(last) }
    const draft = join(place, `${DRAFT}${this.mark}-${name}`)
    const without = (each: string): boolean => each === SNAPSHOTS || each.startsWith(KEY_FILE)
    try {
      await copyTree(exported.directory, draft, { earlier, without, check })
      check()
      // Once the name is visible, the snapshot is complete, even after a crash.
      await rename(draft, join(place, name))
    } catch (error) {
      // A full disk gets its room back at once. A node that ends does not wait for that.
      if (this.mayGoOn()) await rm(draft, { recursive: true, force: true })
      throw error
    }
    await syncPath(place)
    await this.removeOldest([...names, name], name)
    return name
  }

  /** A name from the future is of a wrong clock. It goes first: else it would stay for years, in the place of others. */
  private async removeOldest(names: readonly string[], newest: string): Promise<void> {
    const future = names.filter(name => name > newest)
    const past = names.filter(name => name <= newest)
    for (const name of [...future, ...past].slice(0, -this.options.keep)) {
      const what = `a snapshot of ${this.exported.name} has a time that is still to come, and goes first: ${name}`
      if (name > newest) this.warn('nfs.wrong-clock', what)
      await this.remove(name)
    }
  }

  /**
   * Renames it first, so that neither readers nor the server that was making it mistake a half-removed snapshot for a
   * complete one.
   */
  private async remove(name: string): Promise<void> {
    const { place } = this
    const away = join(place, `${DRAFT}${randomBytes(6).toString('hex')}`)
    this.check()
    await rename(join(place, name), away)
    await rm(away, { recursive: true, force: true })
  }
}

function nameOf(ms: number): string {
  return `${new Date(ms).toISOString().slice(0, 19).replaceAll(':', '-')}Z`
}

function timeOf(name: string): number {
  return Date.parse(name.replace(NAME, '$1:$2:$3Z'))
}
