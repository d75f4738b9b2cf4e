/** Finds the folder of the compile cache. The command runs whatever bytecode lies there, so no other user may be able to write to it. */

const { existsSync, lstatSync, mkdirSync, realpathSync } = process.getBuiltinModule('node:fs')
const { basename, dirname, isAbsolute, join, resolve } = process.getBuiltinModule('node:path')

const WRITABLE_BY_OTHERS = 0o022
const OPEN_TO_OTHERS = 0o077
const STICKY = 0o1000

/** Names a folder that was checked outside a lab's user namespace. */
const CHECKED_VARIABLE = 'PUTNEXT_CHECKED_CACHE'

const user = process.geteuid?.()

/** Checks that only this user and root can replace the folder, or their own entries in it. @param folder - a real path */
function isProtected(folder: string): boolean {
  const { uid, mode } = lstatSync(folder)
  if (uid !== user && uid !== 0) return false
  if ((mode & WRITABLE_BY_OTHERS) !== 0 && (mode & STICKY) === 0) return false
  return dirname(folder) === folder || isProtected(dirname(folder))
}

/**
 * Makes the folder if it is missing, but not its parent. The check comes first, because sudo may keep the `HOME` of
 * another user, where root must leave nothing.
 * @returns its real path, or null if its parent is not protected
 */
function makeFolder(path: string): string | null {
  const parent = realpathSync.native(dirname(path))
  if (!isProtected(parent)) return null
  const folder = join(parent, basename(path))
  if (!existsSync(folder)) mkdirSync(folder, { recursive: true, mode: 0o700 })
  return folder
}

function isPrivate(folder: string): boolean {
  const found = lstatSync(folder)
  return found.isDirectory() && found.uid === user && (found.mode & OPEN_TO_OTHERS) === 0
}

/** @returns the real path of `putnext` in the folder of caches, or null if another user could write to it */
function privateFolder(caches: string): string | null {
  try {
    if (!isAbsolute(caches) || makeFolder(caches) === null) return null
    const folder = makeFolder(join(caches, 'putnext'))
    return folder !== null && isPrivate(folder) ? folder : null
  } catch {
    // The parent is missing or read-only.
    return null
  }
}

/** The same path may lead elsewhere under other mounts, so the device and the inode belong to a folder's identity. */
function identityOf(folder: string): string {
  const { dev, ino } = lstatSync(folder, { bigint: true })
  return `${dev}:${ino}:${folder}`
}

/**
 * Inside an ordinary user's user namespace, root's folders look the same as those of other users, so no folder's
 * parents can be checked there. A command that enters such a namespace passes on the folder that it has checked.
 * @returns the variables for the programs inside
 */
export function passOn(folder: string): Record<string, string> {
  try {
    return { [CHECKED_VARIABLE]: identityOf(folder) }
  } catch {
    // The user may delete the cache at any time.
    return {}
  }
}

/** @returns the folder of {@link passOn}, if it is still the same one, and private to this user */
function checkedFolder(): string | null {
  const identity = process.env[CHECKED_VARIABLE]
  if (!identity) return null
  const folder = identity.slice(identity.indexOf('/'))
  try {
    return identityOf(folder) === identity && isPrivate(folder) ? folder : null
  } catch {
    return null
  }
}

/** @param root - the folder of the package @returns null if the command has to start without a cache */
export function cacheFolder(root: string): string | null {
  return process.env['NODE_DISABLE_COMPILE_CACHE'] ? null : (chosenFolder(root) ?? checkedFolder())
}

function chosenFolder(root: string): string | null {
  const { HOME = '', NODE_COMPILE_CACHE, XDG_CACHE_HOME } = process.env
  if (NODE_COMPILE_CACHE) return privateFolder(resolve(NODE_COMPILE_CACHE))
  // A clone has a folder of its own, which each build empties. Under sudo, or with a umask of 002, it is not private.
  const inClone = join(root, 'build/code-cache')
  return (
    (existsSync(inClone) ? privateFolder(inClone) : null) ??
    privateFolder(XDG_CACHE_HOME || join(HOME, '.cache'))
  )
}
