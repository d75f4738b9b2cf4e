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
  /** Writes all of `data`, which must not change until this settles. After an error, any part may have been written. */
  write(data: Uint8Array, position: number): Promise<void>
  // The host's files are the `HostFile` of ./host-disk.ts.
  /** Like {@link write}, but the range is durable when this resolves. Cheapest if the file does not have to grow. */
  writeDurably(data: Uint8Array, position: number): Promise<void>
  size(): Promise<number>
  /**
   * Truncates the file or extends it with zeros. Reserves no disk space, so a later write may still fail. To append,
   * write at {@link size}.
   */
  resize(bytes: number): Promise<void>
  /** Makes all earlier writes durable. */
  sync(): Promise<void>
  close(): Promise<void>
}

/** Held until it is released, or its process ends. */
export interface DiskLock {
  release(): Promise<void>
}

/**
 * `read` opens an existing file for reading, `write` for reading and writing. `make` creates a file that must not
 * exist.
 */
export type OpenMode = 'read' | 'write' | 'make'

export interface Disk {
  open(path: string, mode: OpenMode): Promise<DiskFile>
  /** Renames atomically, replacing `to` if it exists. A crash leaves either the old or the new file. */
  rename(from: string, to: string): Promise<void>
  /**
   * Gives a file a second name. If several callers want the same name, even on different machines, exactly one gets it.
   * @throws StackError `ERR_ALREADY` if `to` exists
   */
  link(from: string, to: string): Promise<void>
  remove(path: string): Promise<void>
  /** Durably creates a folder and its parents. Succeeds if it already exists. */
  makeFolder(path: string): Promise<void>
  /** Names in a folder, sorted. */
  list(folder: string): Promise<string[]>
  /** Makes all earlier creations, renames and removals in the folder durable. */
  syncFolder(path: string): Promise<void>
  /** @throws StackError `ERR_BUSY` if the lock is already held */
  lock(path: string): Promise<DiskLock>
  /** Free space for a folder, in bytes; 0 if unknown. */
  freeBytes?(folder: string): number
  /** Lets the process end although the pending requests may never return. @internal */
  giveUp?(): void
}
