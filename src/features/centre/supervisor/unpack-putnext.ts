/**
 * Puts the assigned version of Putnext on the disk: unlike a service, it needs files, for its native addon and its
 * threads. The folder is only a cache. Before each start it is made equal to the verified archive, so it needs no sync,
 * and an intact one needs no free space.
 */
import { existsSync } from 'node:fs'
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { StackError } from '../../../stack/base/errors.ts'
import type { DiskImages } from '../managed/disk-images.ts'

const remove = (path: string): Promise<void> => rm(path, { recursive: true, force: true })

/**
 * Also deletes the versions that the node no longer has.
 * @returns the program to start; null if the current image has no package of Putnext
 * @throws StackError `ERR_DISK_FULL`, `ERR_HOST`
 */
export async function unpackPutnext(images: DiskImages, folder: string): Promise<string | null> {
  for (const name of existsSync(folder) ? await readdir(folder) : [])
    if (!images.digests.includes(name)) await remove(join(folder, name)).catch(() => {})
  const release = images.current?.packages.find(({ kind }) => kind === 'putnext')
  if (release === undefined) return null
  const { files, entry } = images.contentsOf(release)
  const root = join(folder, release.digest)
  try {
    await writeTree(root, files)
  } catch (cause) {
    await remove(root).catch(() => {})
    const { code, message } = cause as NodeJS.ErrnoException
    const text = `cannot unpack Putnext ${release.version}: ${message}`
    throw new StackError(code === 'ENOSPC' ? 'ERR_DISK_FULL' : 'ERR_HOST', text, { cause })
  }
  return join(root, entry)
}

/** Makes a folder have exactly these files. */
export async function writeTree(root: string, files: ReadonlyMap<string, Uint8Array>): Promise<void> {
  await mkdir(root, { recursive: true, mode: 0o700 })
  const missing = new Map(files)
  await removeOthers(root, '', missing)
  for (const [path, bytes] of missing) {
    await mkdir(dirname(join(root, path)), { recursive: true })
    await writeFile(join(root, path), bytes)
  }
}

/** Deletes the files that differ from those in `missing`, and takes the others out of it. */
async function removeOthers(root: string, folder: string, missing: Map<string, Uint8Array>): Promise<void> {
  for (const entry of await readdir(join(root, folder), { withFileTypes: true })) {
    const path = join(folder, entry.name)
    const wanted = missing.get(path)
    if (entry.isDirectory() && wanted === undefined) await removeOthers(root, path, missing)
    else if (entry.isFile() && wanted !== undefined && (await readFile(join(root, path))).equals(wanted))
      missing.delete(path)
    else await remove(join(root, path))
  }
}
