/** Opens the files of the service's directory for TFTP and HTTP. Hidden names, and all outside it, count as missing. */

import { ServedDirectory } from '../../../node/services/files/served-directory.ts'
import type { WebFile } from '../../../node/services/http1/server.ts'
import type { Disk } from '../../../stack/machine/disk.ts'
import { HostDisk } from '../../../stack/machine/disk.ts'

/** Never throws. @param path - names with slashes between them @returns null if there is no such file */
export type FileOpener = (path: string) => Promise<WebFile | null>

/** @returns null for a path that could leave the directory, or that is hidden */
export function safePathSegments(path: string): string[] | null {
  const names = path.split(/[/\\]/).filter(name => name !== '' && name !== '.')
  return names.length === 0 || names.some(name => name.startsWith('.') || name.includes('\0')) ? null : names
}

/** @throws StackError `ERR_NOT_FOUND`, `ERR_ACCESS` for the directory */
export function fileOpener(disk: Disk, folder: string): FileOpener {
  // Only the host's disk has symbolic links and devices.
  const served = disk instanceof HostDisk ? new ServedDirectory(folder) : null
  return async path => {
    const names = safePathSegments(path)
    if (names === null) return null
    return (
      served === null ? openOnDisk(disk, [folder, ...names].join('/')) : openServed(served, names)
    ).catch(() => null)
  }
}

async function openOnDisk(disk: Disk, path: string): Promise<WebFile> {
  const file = await disk.open(path, 'read')
  return { bytes: await file.size(), read: (into, at) => file.read(into, at), close: () => file.close() }
}

async function openServed(served: ServedDirectory, names: readonly string[]): Promise<WebFile | null> {
  const opened = await served.open(names)
  if (opened.kind === 'directory') await opened.directory.close()
  if (opened.kind !== 'file') return null
  const { handle, stats } = opened
  return {
    bytes: stats.size,
    read: async (into, at) => (await handle.read(into, 0, into.length, at)).bytesRead,
    close: () => handle.close(),
  }
}
