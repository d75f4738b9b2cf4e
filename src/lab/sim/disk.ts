/**
 * A disk in virtual time that guarantees only what `machine/disk.ts` promises: a power loss may discard any part of
 * unsynced data. Simulations can inject faults.
 */

import { StackError } from '../../stack/base/errors.ts'
import type { Random } from '../../stack/base/prng.ts'
import { rethrow } from '../../stack/base/rethrow.ts'
import { after, type Instant, microseconds } from '../../stack/base/time.ts'
import type { Disk, DiskFile, DiskLock, OpenMode } from '../../stack/machine/disk.ts'
import { DiskImage, type Inode, type SyncRequest } from './disk-image.ts'

export type DiskOperation =
  | 'open'
  | 'read'
  | 'write'
  | 'resize'
  | 'sync'
  | 'rename'
  | 'link'
  | 'remove'
  | 'make-folder'
  | 'list'
  | 'sync-folder'
  | 'lock'

/** A fault that hits one operation, instead of or in addition to its normal effect. */
export type DiskFault =
  /** An I/O error. A failed write may be stored in part. A failed sync loses the data, though reads still show it. */
  | { readonly kind: 'error' }
  | { readonly kind: 'full' }
  /** The operation takes `ms` longer. */
  | { readonly kind: 'stall'; readonly ms: number }
  /** The write lands at another position in its file, but is reported as successful. */
  | { readonly kind: 'misdirected'; readonly position: number }
  /** The machine loses power during the operation. */
  | { readonly kind: 'power'; readonly onPowerOff?: () => void }

export interface DiskSettings {
  /** Called before each operation, to choose its fault. */
  fault: ((operation: DiskOperation, path: string) => DiskFault | null) | null
  /** Duration of an operation and of a sync, in µs. */
  operationUs: number
  syncUs: number
  /** Disk capacity, in bytes. Writes beyond it fail with `ERR_DISK_FULL`. */
  sizeBytes: number
}

interface Time {
  now(): Instant
  setAlarm(at: Instant, callback: () => void): unknown
}

const OPERATION_US = 20
const SYNC_US = 200

/** The disk of one machine. It outlives the programs on it, each of which has a {@link ProgramDisk}. */
export class VirtualDisk {
  readonly settings: DiskSettings = {
    fault: null,
    operationUs: OPERATION_US,
    syncUs: SYNC_US,
    sizeBytes: Number.POSITIVE_INFINITY,
  }
  /** @internal */
  readonly platter = new DiskImage()
  /** Whether operations take no time. Set while a node starts, when time stands still. */
  isInstant = false
  /** Number of kills and power losses so far. Each leaves requests that are never answered. */
  deaths = 0
  /** Number of operations so far, and of those that `settings.fault` has hit. */
  operations = 0
  faults = 0
  private readonly time: Time
  private readonly random: Random
  private program: ProgramDisk | null = null
  private readonly guests = new Set<ProgramDisk>()
  /** The operations that wait for {@link resume}; null unless the disk hangs. */
  private held: (() => void)[] | null = null

  constructor(time: Time, random: Random) {
    this.time = time
    this.random = random
  }

  /** No operation ends until {@link resume}, not even with an error. A power loss resumes the disk too. */
  hang(): void {
    this.held ??= []
  }

  /** Ends {@link hang}, and completes the waiting operations in their order. */
  resume(): void {
    const { held } = this
    this.held = null
    for (const complete of held ?? []) this.completeAt(this.time.now(), complete)
  }

  /** @internal */
  completeAt(at: Instant, complete: () => void): void {
    this.time.setAlarm(at, () => (this.held === null ? complete() : this.held.push(complete)))
  }

  /** Mounts the disk for a new program. The previous program's pending requests are never carried out. */
  mount(): Disk {
    if (this.program !== null) this.program.isUnmounted = true
    this.program = new ProgramDisk(this, this.time, this.random)
    return this.program
  }

  /** Mounts the disk for a program on another machine, which shares it with this one. */
  share(): Disk {
    const guest = new ProgramDisk(this, this.time, this.random)
    this.guests.add(guest)
    return guest
  }

  /** Ends a mount of {@link share}, as if its program was killed. */
  unshare(disk: Disk): void {
    const guest = disk as ProgramDisk
    if (this.guests.delete(guest)) guest.isUnmounted = true
  }

  /** The program was killed. Its writes stay. */
  unmount(): void {
    this.deaths++
    if (this.program !== null) this.program.isUnmounted = true
    this.program = null
  }

  /** The machine loses its power: any part of what was not synced is lost. */
  losePower(): void {
    this.unmount()
    for (const guest of this.guests) guest.isUnmounted = true
    this.guests.clear()
    this.held = null
    this.platter.losePower(this.random)
  }
}

class ProgramDisk implements Disk {
  isUnmounted = false
  private readonly locks = new Set<string>()
  private readonly disk: VirtualDisk
  private readonly time: Time
  private readonly random: Random

  constructor(disk: VirtualDisk, time: Time, random: Random) {
    this.disk = disk
    this.time = time
    this.random = random
  }

  /**
   * Performs an operation after its delay.
   * @param act - called with the fault, if any, so that it can do part of the work when the device refuses
   */
  perform<T>(operation: DiskOperation, path: string, act: (fault: DiskFault | null) => T): Promise<T> {
    const { settings } = this.disk
    return new Promise((resolve, reject) => {
      if (this.isUnmounted) return
      const fault = chooseFault(settings, operation, path)
      this.disk.operations++
      if (fault !== null) this.disk.faults++
      const isSync = operation === 'sync' || operation === 'sync-folder'
      const stallUs = fault?.kind === 'stall' ? fault.ms * 1_000 : 0
      const us = this.disk.isInstant ? 0 : stallUs + (isSync ? settings.syncUs : settings.operationUs)
      this.disk.completeAt(after(this.time.now(), microseconds(us)), () => {
        if (this.isUnmounted) return
        if (fault?.kind === 'power') {
          // A sync in progress guarantees nothing yet. Other operations are attempted, but their outcome is never
          // reported.
          try {
            if (!isSync) act(null)
          } catch {}
          this.disk.losePower()
          return fault.onPowerOff?.()
        }
        try {
          const result = act(fault)
          if (fault?.kind === 'error') throw new StackError('ERR_HOST', `cannot ${operation} ${path}: EIO`)
          if (fault?.kind === 'full')
            throw new StackError('ERR_DISK_FULL', `cannot ${operation} ${path}: ENOSPC`)
          resolve(result)
        } catch (error) {
          reject(error)
        }
      })
    })
  }

  /** Performs an atomic operation. */
  private performAtomic<T>(operation: DiskOperation, path: string, act: () => T): Promise<T> {
    return this.perform(operation, path, fault =>
      fault === null || fault.kind === 'stall' ? act() : (undefined as T),
    )
  }

  open(path: string, mode: OpenMode): Promise<DiskFile> {
    return this.performAtomic('open', path, () => {
      const { platter } = this.disk
      const inode = mode === 'make' ? platter.make(path) : platter.find(path)
      return new VirtualFile(this, this.disk, path, inode, this.random)
    })
  }

  rename(from: string, to: string): Promise<void> {
    return this.performAtomic('rename', from, () => this.disk.platter.rename(from, to))
  }

  link(from: string, to: string): Promise<void> {
    return this.performAtomic('link', from, () => this.disk.platter.link(from, to))
  }

  remove(path: string): Promise<void> {
    return this.performAtomic('remove', path, () => this.disk.platter.remove(path))
  }

  makeFolder(path: string): Promise<void> {
    return this.performAtomic('make-folder', path, () => this.disk.platter.makeFolder(path))
  }

  list(folder: string): Promise<string[]> {
    return this.performAtomic('list', folder, () => this.disk.platter.list(folder))
  }

  syncFolder(path: string): Promise<void> {
    return this.performAtomic('sync-folder', path, () => this.disk.platter.syncFolder(path))
  }

  freeBytes(): number {
    return this.disk.settings.sizeBytes - this.disk.platter.bytes
  }

  lock(path: string): Promise<DiskLock> {
    return this.performAtomic('lock', path, () => {
      if (this.locks.has(path)) throw new StackError('ERR_BUSY', `cannot lock ${path}: it is locked already`)
      this.locks.add(path)
      return {
        release: async () => {
          this.locks.delete(path)
        },
      }
    })
  }
}

class VirtualFile implements DiskFile {
  private readonly program: ProgramDisk
  private readonly disk: VirtualDisk
  private readonly path: string
  private readonly inode: Inode
  private readonly random: Random

  constructor(program: ProgramDisk, disk: VirtualDisk, path: string, inode: Inode, random: Random) {
    this.program = program
    this.disk = disk
    this.path = path
    this.inode = inode
    this.random = random
  }

  read(into: Uint8Array, position: number): Promise<number> {
    return this.program.perform('read', this.path, () => this.inode.read(into, position))
  }

  write(data: Uint8Array, position: number): Promise<void> {
    return this.program.perform('write', this.path, fault => this.put(data, position, fault))
  }

  async writeDurably(data: Uint8Array, position: number): Promise<void> {
    await this.write(data, position)
    await this.persist(this.inode.beginSync(position, position + data.length))
  }

  private put(data: Uint8Array, position: number, fault: DiskFault | null): void {
    if (fault?.kind === 'misdirected') return this.inode.write(data, fault.position)
    const failed = fault?.kind === 'error' || fault?.kind === 'full'
    const grows = Math.max(0, position + data.length - this.inode.size)
    const left = this.disk.settings.sizeBytes - this.disk.platter.bytes
    if (!failed && grows <= left) return this.inode.write(data, position)
    this.inode.write(
      data.subarray(0, this.random.below(data.length + 1 - Math.max(0, grows - left))),
      position,
    )
    if (!failed) throw new StackError('ERR_DISK_FULL', `cannot write ${this.path}: ENOSPC`)
  }

  size(): Promise<number> {
    return this.program.perform('read', this.path, () => this.inode.size)
  }

  resize(bytes: number): Promise<void> {
    return this.program.perform('resize', this.path, fault => {
      if (fault === null || fault.kind === 'stall') this.inode.resize(bytes)
    })
  }

  sync(): Promise<void> {
    return this.persist(this.inode.beginSync())
  }

  /** Data written while the sync is in progress may still be lost. */
  private persist(request: SyncRequest): Promise<void> {
    return this.program.perform('sync', this.path, fault => {
      if (fault?.kind === 'error' || fault?.kind === 'full') this.inode.dropDirty()
      else this.inode.persist(request)
    })
  }

  close(): Promise<void> {
    return Promise.resolve()
  }
}

/** A rejected operation would pass for a broken disk, so an exception from `fault` is an uncaught one. */
function chooseFault(settings: DiskSettings, operation: DiskOperation, path: string): DiskFault | null {
  try {
    return settings.fault?.(operation, path) ?? null
  } catch (error) {
    rethrow(error)
    return null
  }
}
