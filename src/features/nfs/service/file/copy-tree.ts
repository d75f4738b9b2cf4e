/**
 * Copies a directory recursively. Where the file system supports it, a copy shares its blocks with the original. Holes
 * are preserved. Files unchanged since an earlier copy become hard links to that copy. Sockets, pipes and devices are
 * skipped.
 * Each file is opened once, relative to its open directory, so a client cannot redirect the copy by replacing a name
 * with a symbolic link.
 */
import { type BigIntStats, constants, openSync } from 'node:fs'
import { copyFile, link, lstat, mkdir, open, readdir, symlink, unlink } from 'node:fs/promises'
import { type FileTime, fileCalls, nullIf, O_PATH, OWN_IDENTITY } from '../../../../stack/host/file/calls.ts'
import { dataAfter, dataExtents } from './holes.ts'
import { PATH_FLAGS, procPath, statsOf, syncPathDescriptor, withFile } from './host-files.ts'

const CHUNK = 1024 * 1024
/** Smallest hole of most file systems, in bytes. */
const BLOCK = 4_096

/**
 * Copies a file that has holes: blocks of zeros take no room in the copy.
 * @param check - called before each chunk; throws to abort the copy
 */
async function copySparse(source: Buffer, target: Buffer, check: () => void): Promise<void> {
  await using from = await open(source, 'r')
  await using to = await open(target, 'w', 0o600)
  const chunk = Buffer.allocUnsafe(CHUNK)
  let size = 0
  for (;;) {
    check()
    size = await dataAfter(from, size)
    const { bytesRead } = await from.read(chunk, 0, CHUNK, size)
    if (bytesRead === 0) break
    for (const { begin, end } of dataExtents(chunk.subarray(0, bytesRead), BLOCK))
      for (let at = begin; at < end;) at += (await to.write(chunk, at, end - at, size + at)).bytesWritten
    size += bytesRead
  }
  await to.truncate(size)
}

/** Maximum attempts to copy a file that changes during the copy. */
const TRIES = 3
/** Margin for timestamp granularity: a file system's clock may tick in steps of several milliseconds. */
const TICK_NS = 50_000_000n
/** Unit of `blocks` in a file's stat, in bytes. */
const BLOCK_UNIT = 512n
const ACL = 'system.posix_acl_access'
const SECOND_NS = 1_000_000_000n
const IS_SUPERUSER = process.getuid?.() === 0

export interface CopyTreeOptions {
  /** An earlier copy, and when that was begun; null if there is none. */
  readonly earlier: { readonly path: string; readonly startedMs: number } | null
  /** Returns whether to skip a name in the top directory. */
  readonly without: (name: string) => boolean
  /** Called before each entry. @throws to abort the copy */
  readonly check: () => void
}

/** @param to - must not exist yet @throws any file system error; files already copied are kept */
export async function copyTree(from: string, to: string, options: CopyTreeOptions): Promise<void> {
  const { earlier, without, check } = options
  const copier = new Copier(
    earlier === null ? null : BigInt(Math.floor(earlier.startedMs)) * 1_000_000n,
    check,
  )
  const before = earlier === null ? null : Buffer.from(earlier.path)
  await withFile(openSync(from, O_PATH), fd => copier.directory(fd, Buffer.from(to), before, without))
}

class Copier {
  private readonly earlierNs: bigint | null
  private readonly check: () => void

  constructor(earlierNs: bigint | null, check: () => void) {
    this.earlierNs = earlierNs
    this.check = check
  }

  async directory(
    from: number,
    to: Buffer,
    earlier: Buffer | null,
    without: CopyTreeOptions['without'],
  ): Promise<void> {
    const stats = statsOf(from)
    const names = await readdir(procPath(from), { encoding: 'latin1' })
    // Use the earlier copy only if it is a real directory: it may have a symbolic link at this name.
    const before =
      earlier !== null && (await lstat(earlier).catch(() => null))?.isDirectory() ? earlier : null
    await mkdir(to, 0o700)
    for (const name of names) {
      this.check()
      if (without(name)) continue
      const below = (directory: Buffer): Buffer =>
        Buffer.concat([directory, Buffer.from(`/${name}`, 'latin1')])
      // A file that was removed just now is left out.
      const fd = await fileCalls.open(OWN_IDENTITY, from, name, PATH_FLAGS).runAsync().catch(nullIf('ENOENT'))
      if (fd !== null) await withFile(fd, () => this.entry(fd, below(to), before && below(before)))
    }
    await copyAttributes(from, to, stats)
  }

  private async entry(from: number, to: Buffer, earlier: Buffer | null): Promise<void> {
    const stats = statsOf(from)
    if (stats.isDirectory()) return this.directory(from, to, earlier, () => false)
    if (stats.isSymbolicLink()) {
      await symlink(Buffer.from(await fileCalls.readlink(from).runAsync(), 'latin1'), to)
      await copyAttributes(from, to, stats)
    } else if (stats.isFile() && !(await this.linkIfUnchanged(stats, to, earlier)))
      await this.file(from, to, stats)
  }

  /** @returns whether the earlier copy is still current, and has been linked to `to` */
  private async linkIfUnchanged(stats: BigIntStats, to: Buffer, earlier: Buffer | null): Promise<boolean> {
    const { earlierNs } = this
    if (earlier === null || earlierNs === null || stats.ctimeNs >= earlierNs - TICK_NS) return false
    const copy = await lstat(earlier, { bigint: true }).catch(() => null)
    const isSame =
      copy?.isFile() && copy.size === stats.size && copy.mtimeNs / 1_000n === stats.mtimeNs / 1_000n
    if (!isSame) return false
    return link(earlier, to).then(
      () => true,
      () => false,
    )
  }

  private async file(from: number, to: Buffer, first: BigIntStats): Promise<void> {
    let stats = first
    for (let left = TRIES; left > 0; left--) {
      await this.content(Buffer.from(procPath(from)), to, stats)
      const now = statsOf(from)
      const isStill = now.ctimeNs === stats.ctimeNs
      stats = now
      if (isStill) break
      if (left > 1) await unlink(to)
    }
    await copyAttributes(from, to, stats)
  }

  private async content(from: Buffer, to: Buffer, { size, blocks }: BigIntStats): Promise<void> {
    const hasHoles = blocks * BLOCK_UNIT < size
    if (!hasHoles) await copyFile(from, to, constants.COPYFILE_FICLONE)
    else if (!(await tryClone(from, to))) await copySparse(from, to, this.check)
  }
}

function tryClone(from: Buffer, to: Buffer): Promise<boolean> {
  return copyFile(from, to, constants.COPYFILE_FICLONE_FORCE).then(
    () => true,
    () => false,
  )
}

/** Gives a copy the owner, permissions and times of its original, and writes it to stable storage. */
function copyAttributes(from: number, to: Buffer, stats: BigIntStats): Promise<void> {
  const noList = nullIf('ENODATA', 'ENOTSUP')
  return withFile(openSync(to, PATH_FLAGS), async fd => {
    // In a user namespace, a file's owner may be unmapped.
    if (IS_SUPERUSER)
      await fileCalls
        .chown(OWN_IDENTITY, fd, Number(stats.uid), Number(stats.gid))
        .runAsync()
        .catch(nullIf('EINVAL'))
    if (!stats.isSymbolicLink()) {
      // Copy the ACL too. Without it, the mode would grant the whole group the rights that the ACL grants to one user.
      const list = await fileCalls.getAttribute(from, ACL).runAsync().catch(noList)
      await fileCalls
        .setAttribute(fd, ACL, list ?? '')
        .runAsync()
        .catch(noList)
      await fileCalls.chmod(OWN_IDENTITY, fd, Number(stats.mode) & 0o7777).runAsync()
    }
    await fileCalls.setTimes(OWN_IDENTITY, fd, timeOf(stats.atimeNs), timeOf(stats.mtimeNs)).runAsync()
    await syncPathDescriptor(fd)
  })
}

function timeOf(ns: bigint): FileTime {
  const rest = ((ns % SECOND_NS) + SECOND_NS) % SECOND_NS
  return [Number((ns - rest) / SECOND_NS), Number(rest)]
}
