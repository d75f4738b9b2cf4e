/**
 * The guarantees of a disk, no stronger than real ones give:
 *
 * - Any part of unsynced data may survive a power failure, in any order; a written range may survive in parts.
 * - A new, renamed or removed name needs a sync of its folder.
 * - After a failed sync, reads may show data that the disk does not have, and a second sync proves nothing: the file is
 * lost for writing.
 * - Synced data may become corrupted. Code that stores data must check it.
 *
 * Errors are `StackError`s: `ERR_NOT_FOUND`, `ERR_ALREADY`, `ERR_ACCESS`, `ERR_DISK_FULL`, `ERR_BUSY` (locked),
 * `ERR_HOST` for a refusal by the device.
 */

export interface DiskFile {
  /** @returns bytes read, fewer than asked for only at the end of the file */
  read(into: Uint8Array, position: number): Promise<number>
  /** Writes all of it. After an error any part may be there. `data` must stay as it is until then. */
  write(data: Uint8Array, position: number): Promise<void>
  /** As {@link write}, and this range is durable when it resolves. Cheapest where the file has its size already. */
  writeDurably(data: Uint8Array, position: number): Promise<void>
  size(): Promise<number>
  /** Cuts, or fills with zeros. Reserves no space on the disk: a later write may still find it full. To append, write at the {@link size}. */
  resize(bytes: number): Promise<void>
  /** All that was written before the call is durable when it resolves. */
  sync(): Promise<void>
  close(): Promise<void>
}

/** Held until it is released, or its process ends. */
export interface DiskLock {
  release(): Promise<void>
}

/** `read` an existing file; `write` an existing one, reading too; `make` a new one, which must not exist. */
export type OpenMode = 'read' | 'write' | 'make'

export interface Disk {
  open(path: string, mode: OpenMode): Promise<DiskFile>
  /** Replaces `to` if it exists; a crash leaves the one or the other. */
  rename(from: string, to: string): Promise<void>
  /**
   * Gives a file a second name. If several callers want the same name, even on different machines, exactly one gets it.
   * @throws StackError `ERR_ALREADY` if `to` exists
   */
  link(from: string, to: string): Promise<void>
  remove(path: string): Promise<void>
  /** With those above it, durably. No error if it exists. */
  makeFolder(path: string): Promise<void>
  /** Names in a folder, sorted. */
  list(folder: string): Promise<string[]>
  /** Names that were made, changed or removed in it before the call are durable when it resolves. */
  syncFolder(path: string): Promise<void>
  /** @throws StackError `ERR_BUSY` if the lock is already held */
  lock(path: string): Promise<DiskLock>
}
