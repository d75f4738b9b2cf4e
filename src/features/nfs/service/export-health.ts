/** Watches the directories of a file server's exports. It never blocks the node, since a shared file system can hang. */
import type { BigIntStats } from 'node:fs'
import { readFile, realpath, stat } from 'node:fs/promises'
import { StackError } from '../../../stack/base/errors.ts'
import { type ExportOptions, type NfsExport, openTree } from './nfs-export.ts'

/** Time after which a directory that does not answer is a problem, in ms of the host's time, like the disk's. */
const HUNG_MS = 20_000

const identityOf = ({ dev, ino }: BigIntStats): string => `${dev} ${ino}`
const isWithin = (path: string, folder: string): boolean => `${path}/`.startsWith(folder.replace(/\/?$/, '/'))

export class ExportHealth {
  private readonly directories: ReadonlyMap<string, ExportDirectory>

  constructor(exports: Readonly<Record<string, ExportOptions>>) {
    this.directories = new Map(
      Object.entries(exports).map(([name, options]) => [name, new ExportDirectory(name, options)]),
    )
  }

  /** Examines all directories, unless that is in progress. */
  async examine(): Promise<void> {
    await Promise.all(Array.from(this.directories.values(), each => each.examine()))
  }

  /** A sentence if the last examination found that an export could not be served. */
  get problem(): string | null {
    return Array.from(this.directories.values(), each => each.problem).find(text => text !== null) ?? null
  }

  /** Returns a sentence if a path now leads to another directory than the one that a server has open. */
  replaced(served: readonly NfsExport[]): string | null {
    const stale = served.find(({ name, tree }) => {
      const { identity } = this.directories.get(name)!
      return identity !== null && identity !== identityOf(tree.root.stats)
    })
    return stale === undefined ? null : `export ${stale.name}: ${stale.directory} was replaced`
  }
}

class ExportDirectory {
  /** The device and inode of the directory, if it could be served. */
  identity: string | null = null
  private readonly name: string
  private readonly options: ExportOptions
  private lastProblem: string | null = null
  /** Mount point of the file system in which the directory was last found. */
  private mountPoint = '/'
  private pending: { readonly sinceMs: number; readonly done: Promise<void> } | null = null

  constructor(name: string, options: ExportOptions) {
    this.name = name
    this.options = options
  }

  get problem(): string | null {
    const isHung = this.pending !== null && performance.now() - this.pending.sinceMs > HUNG_MS
    return isHung ? `export ${this.name}: ${this.options.directory} does not answer` : this.lastProblem
  }

  examine(): Promise<void> {
    this.pending ??= { sinceMs: performance.now(), done: this.update() }
    return this.pending.done
  }

  private async update(): Promise<void> {
    try {
      const identity = identityOf(await stat(this.options.directory, { bigint: true }))
      if (identity !== this.identity) await this.admit()
      this.identity = identity
      this.lastProblem = null
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException
      const reason = code === 'ENOENT' ? `there is no directory ${this.options.directory}` : message
      this.identity = null
      this.lastProblem = error instanceof StackError ? message : `export ${this.name}: ${reason}`
    }
    this.pending = null
  }

  /** Checks a directory that is new at this path. @throws the reason why it cannot be served */
  private async admit(): Promise<void> {
    const path = await realpath(this.options.directory)
    const mountPoint = await mountPointOf(path)
    // The empty directory below a file system must not be served in its place.
    if (isWithin(path, this.mountPoint) && mountPoint.length < this.mountPoint.length)
      throw new Error(`${this.mountPoint} is not mounted any more`)
    openTree(this.name, this.options).close()
    this.mountPoint = mountPoint
  }
}

/** @see proc_pid_mountinfo(5) */
async function mountPointOf(path: string): Promise<string> {
  const table = await readFile('/proc/self/mountinfo', 'utf8').catch(() => '')
  return table
    .split('\n')
    .map(line => line.split(' ')[4] ?? '/')
    .map(point =>
      point.replace(/\\([0-7]{3})/g, (_, octal) => String.fromCharCode(Number.parseInt(octal, 8))),
    )
    .reduce((best, point) => (point.length > best.length && isWithin(path, point) ? point : best), '/')
}
