/**
 * A file's key: 12 bytes that distinguish it from all other files of its export, including later ones, even across
 * restarts. The kernel's handle is unique in this way. An inode number is not: numbers are reused, and Btrfs snapshots
 * share them.
 */
import { createHash } from 'node:crypto'
import { type BigIntStats, statfsSync } from 'node:fs'
import { AT_HANDLE_FID, type KernelHandle, kernelHandleOf } from '../../../../stack/host/file/calls.ts'
import { procPath, statsOf } from './host-files.ts'

export const KEY_BYTES = 12
/** Types of file systems, see statfs(2). */
const OVERLAY = 0x794c7630
const FUSE = 0x65735546

/** The file system of an export, or one that is mounted inside it. */
export class Mount {
  readonly outer: Mount | null
  private readonly label: string
  private readonly type: number
  private readonly id: number | undefined
  private readonly device: bigint

  /** @param path - the mount point within the export. Unlike a device number, it is the same on every server. */
  constructor(root: number, path: string, outer: Mount | null) {
    this.outer = outer
    this.label = path
    this.type = statfsSync(procPath(root)).type
    this.id = this.handleOf(root)?.mountId
    this.device = statsOf(root).dev
  }

  /** @returns null if the file is on another mount; `kernel` is null if this file system has no persistent handles */
  identify(fd: number, stats: BigIntStats): { key: string; kernel: KernelHandle | null } | null {
    const handle = this.handleOf(fd)
    if (handle?.mountId !== this.id) return null
    if (handle === null && stats.isDirectory() && stats.dev !== this.device) return null
    // The handles of FUSE last only while the kernel has the file in its cache.
    const kernel = this.type === FUSE ? null : handle
    // On overlayfs, a file gets a new birth time when it is first written.
    const birth = this.type === OVERLAY ? 0n : stats.birthtimeNs
    const own = kernel === null ? `${stats.ino} ${birth}` : `${kernel.type}:${kernel.bytes}`
    const hash = createHash('sha256').update(`${this.label}\0${own}`, 'latin1').digest()
    return { key: hash.toString('latin1', 0, KEY_BYTES), kernel }
  }

  private handleOf(fd: number): ReturnType<typeof kernelHandleOf> {
    return kernelHandleOf(fd) ?? (this.type === OVERLAY ? kernelHandleOf(fd, AT_HANDLE_FID) : null)
  }
}

/**
 * Returns a file's key for format 1 handles: inode number and birth time. Null if the file system has no birth time.
 */
export function legacyKeyOf({ ino, birthtimeNs }: BigIntStats): string | null {
  if (birthtimeNs === 0n) return null
  const key = Buffer.alloc(KEY_BYTES)
  key.writeBigUInt64BE(ino)
  key.writeInt32BE(Number(BigInt.asIntN(32, birthtimeNs ^ (birthtimeNs >> 32n))), 8)
  return key.toString('latin1')
}
