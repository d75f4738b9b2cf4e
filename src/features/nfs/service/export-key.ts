/**
 * The secret key that authenticates an export's file handles. It is stored in the exported directory, so that the next
 * server of that directory accepts existing handles.
 */
import { createHash, randomBytes } from 'node:crypto'
import { link, lstat, open, readFile, stat, unlink } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { sync, syncPath } from './file/host-files.ts'

/** Name of the key file, which is hidden from clients. */
export const KEY_FILE = '.putnext-nfs-key'
/**
 * Marker file written while clients hold cache leases, so that the directory's next server waits for them to expire.
 */
export const LEASES_FILE = `${KEY_FILE}.leases`
/** File that lists the clients that have called; see `former-clients`. */
export const CLIENTS_FILE = `${KEY_FILE}.clients`
/** File that lists the hosts that may hold locks; see `locking-hosts`. */
export const LOCKS_FILE = `${KEY_FILE}.locks`
const KEY_BYTES = 16
const GROUP_AND_OTHERS = 0o077

export async function loadExportKey(directory: string): Promise<Uint8Array> {
  const path = join(directory, KEY_FILE)
  return (await read(path)) ?? (await make(path)) ?? (await deriveKey(directory))
}

/** Whether only this process's user can have read or written the key. Any other user who knows it can forge handles. */
export async function isKeySecret(directory: string): Promise<boolean> {
  const stats = await lstat(join(directory, KEY_FILE)).catch(() => null)
  if (stats?.isFile() !== true || stats.size !== KEY_BYTES) return false
  return stats.uid === process.geteuid!() && (stats.mode & GROUP_AND_OTHERS) === 0
}

async function read(path: string): Promise<Uint8Array | null> {
  const key = await readFile(path).catch(() => null)
  return key?.length === KEY_BYTES ? key : null
}

/** @returns null if the directory cannot be written to */
async function make(path: string): Promise<Uint8Array | null> {
  const draft = `${path}.${randomBytes(6).toString('hex')}`
  try {
    const file = await open(draft, 'wx', 0o600)
    try {
      await file.writeFile(randomBytes(KEY_BYTES))
      await sync(file.fd)
    } finally {
      await file.close()
    }
    // If two servers start at the same time, both use the first one's key.
    await link(draft, path).catch(() => {})
  } catch {
    return null
  } finally {
    await unlink(draft).catch(() => {})
  }
  // Sync the key: clients keep their handles across a power loss, and only this key can validate them.
  await syncPath(dirname(path))
  return read(path)
}

/** Derives a key for a read-only medium from the directory itself: the same at each start, but easier to guess. */
async function deriveKey(directory: string): Promise<Uint8Array> {
  const { ino, birthtimeNs } = await stat(directory, { bigint: true })
  return createHash('sha256').update(`${ino} ${birthtimeNs}`).digest().subarray(0, KEY_BYTES)
}
