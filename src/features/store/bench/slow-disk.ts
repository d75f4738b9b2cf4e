/** A disk with slower syncs, to check operations that should not depend on sync time. */
import { setTimeout as pause } from 'node:timers/promises'
import type { Disk, DiskFile } from '../../../stack/machine/disk.ts'

/** @param ms - extra delay per sync, including the sync of a durable write */
export function slowDisk(disk: Disk, ms: number): Disk {
  const delayed = async (done: Promise<void>): Promise<void> => {
    await done
    await pause(ms)
  }
  const slow = (file: DiskFile): DiskFile => ({
    read: (into, position) => file.read(into, position),
    write: (data, position) => file.write(data, position),
    writeDurably: (data, position) => delayed(file.writeDurably(data, position)),
    size: () => file.size(),
    resize: bytes => file.resize(bytes),
    sync: () => delayed(file.sync()),
    close: () => file.close(),
  })
  return {
    open: async (path, mode) => slow(await disk.open(path, mode)),
    rename: (from, to) => disk.rename(from, to),
    link: (from, to) => disk.link(from, to),
    remove: path => disk.remove(path),
    makeFolder: path => disk.makeFolder(path),
    list: folder => disk.list(folder),
    syncFolder: path => delayed(disk.syncFolder(path)),
    lock: path => disk.lock(path),
  }
}
