/** Remembers that a write found a disk full, until there is room again. */
import type { Disk } from '../../stack/machine/disk.ts'

/**
 * Call it when the write has failed.
 * @param neededBytes - free space that ends the condition
 * @returns a function that says whether the disk is still full. If free space was not the cause, as with a quota, only
 * a successful write can show the end.
 */
export function watchFullDisk(disk: Disk, folder: string, neededBytes: number): () => boolean {
  const hasRoom = (): boolean => (disk.freeBytes?.(folder) ?? 0) >= neededBytes
  const hadRoom = hasRoom()
  return () => hadRoom || !hasRoom()
}
