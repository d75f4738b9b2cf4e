/**
 * Maps a request's target to a path below one directory, and opens it. The real location is checked after opening, so
 * neither a symbolic link nor a concurrent rename can lead outside. RFC 3986 §3.3, §2.1; RFC 9110 §17.3.
 */
import { constants, type Dir, realpathSync, type Stats, statSync } from 'node:fs'
import { type FileHandle, open, opendir, readlink, realpath, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { StackError } from '../../../stack/base/errors.ts'
import { attempt } from '../../base/attempt.ts'

/** The decoded segments of a path, or why the path is invalid. */
type RequestPath =
  | {
      readonly kind: 'path'
      readonly names: readonly string[]
      /** Whether the path ends with a slash, and so names a directory. */
      readonly directory: boolean
    }
  | { readonly kind: 'refused'; readonly reason: string }

/** Maximum length of a target before decoding. Longer than any Linux path. */
const TARGET_CHARACTERS_MAX = 8_192
const ORIGIN = /^[a-z][a-z0-9+.-]*:\/\/[^/?#]*/i

const refused = (reason: string): RequestPath => ({ kind: 'refused', reason })

/**
 * Reads the target of a request line; origin form, or the absolute form that proxies send.
 * A name that would climb out of the directory, or that no file can have, is refused: nothing is silently rewritten.
 */
export function readRequestPath(target: string): RequestPath {
  if (target.length > TARGET_CHARACTERS_MAX) return refused('the path is too long')
  const raw = target.replace(ORIGIN, '').split(/[?#]/, 1)[0]!
  if (!raw.startsWith('/')) return refused('the path does not begin with a slash')
  const names: string[] = []
  const parts = raw.split('/')
  for (const part of parts) {
    const name = decode(part)
    if (name === null) return refused('the path is not percent-encoded UTF-8')
    if (name.includes('/') || name.includes('\0'))
      return refused('a name in the path has a slash or a zero in it')
    if (name === '..') return refused('the path climbs')
    // Empty names (`//`) and `.` name the same directory, as for open(2).
    if (name !== '' && name !== '.') names.push(name)
  }
  const last = parts.at(-1)!
  return { kind: 'path', names, directory: last === '' || decode(last) === '.' }
}

function decode(part: string): string | null {
  return attempt(() => decodeURIComponent(part)) ?? null
}

/** Returns a directory's path for a `Location` header. It never starts with `//`, which would name another host. */
export function directoryLocation(names: readonly string[]): string {
  return names.length === 0 ? '/' : `/${names.map(encodeURIComponent).join('/')}/`
}

/** Whether a path is hidden by convention. `.well-known` (RFC 8615) is not. */
export function isHidden(names: readonly string[]): boolean {
  return names.some(name => name.startsWith('.') && name !== '.well-known')
}

/** Which symbolic links are followed. `inside`: only those that stay below the directory. */
export type SymlinkPolicy = 'none' | 'inside' | 'all'

/** The result of opening a name. `refused`: it exists but may not be read, or is neither a file nor a directory. */
export type OpenResult =
  | { readonly kind: 'file'; readonly handle: FileHandle; readonly stats: Stats }
  | { readonly kind: 'directory'; readonly directory: Dir; readonly path: string }
  | { readonly kind: 'missing' }
  | { readonly kind: 'refused' }

const MISSING: OpenResult = { kind: 'missing' }
const REFUSED: OpenResult = { kind: 'refused' }
/** O_NONBLOCK, so that opening a FIFO does not wait for a writer. */
const FLAGS = constants.O_RDONLY | constants.O_NONBLOCK
const REFUSALS = new Set(['EACCES', 'EPERM', 'EMFILE', 'ENFILE', 'EIO'])

export class ServedDirectory {
  /** The directory's path, with symbolic links resolved. */
  readonly root: string
  private readonly policy: SymlinkPolicy
  private readonly hidden: boolean

  /**
   * @param hidden - whether a symbolic link may lead to a hidden name
   * @throws StackError `ERR_NOT_FOUND` if there is no such directory; `ERR_ACCESS` if it cannot be read
   */
  constructor(directory: string, policy: SymlinkPolicy = 'inside', hidden = false) {
    this.policy = policy
    this.hidden = hidden
    this.root = realDirectory(directory)
  }

  /**
   * Opens a path. The caller must close the result. Never throws. @param names - decoded path segments, without `..`
   */
  async open(names: readonly string[]): Promise<OpenResult> {
    const path = join(this.root, ...names)
    try {
      const kind = await stat(path)
      if (!kind.isFile() && !kind.isDirectory()) return REFUSED
      const handle = await open(path, FLAGS)
      const opened = await this.admit(handle, path).catch(() => MISSING)
      if (opened.kind !== 'file') await handle.close()
      return opened
    } catch (error) {
      return REFUSALS.has((error as NodeJS.ErrnoException).code ?? '') ? REFUSED : MISSING
    }
  }

  /** Whether an entry of an open directory would be served. */
  async wouldServe(path: string, names: readonly string[]): Promise<boolean> {
    const real = await realpath(path).catch(() => null)
    return real !== null && this.admits(real, join(this.root, ...names))
  }

  private async admit(handle: FileHandle, path: string): Promise<OpenResult> {
    const own = `/proc/self/fd/${handle.fd}`
    const real = await readlink(own).catch(() => realpath(path))
    if (!this.admits(real, path)) return MISSING
    const stats = await handle.stat()
    if (stats.isFile()) return { kind: 'file', handle, stats }
    if (!stats.isDirectory()) return REFUSED
    return { kind: 'directory', directory: await opendir(own).catch(() => opendir(real)), path: real }
  }

  private admits(real: string, path: string): boolean {
    const below = real === this.root || real.startsWith(this.root === '/' ? '/' : `${this.root}/`)
    if (below && !this.hidden && isHidden(real.slice(this.root.length).split('/'))) return false
    if (this.policy === 'all') return true
    if (this.policy === 'none') return real === path || `${real}/` === path
    return below
  }
}

/** Resolves the symbolic links in a directory's path. @throws StackError `ERR_NOT_FOUND`, `ERR_ACCESS` */
export function realDirectory(directory: string): string {
  try {
    const real = realpathSync(directory)
    if (statSync(real).isDirectory()) return real
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException
    if (code === 'EACCES') throw new StackError('ERR_ACCESS', `cannot read ${directory} (${code})`, { cause })
    throw new StackError('ERR_NOT_FOUND', `there is no directory ${directory}`, { cause })
  }
  throw new StackError('ERR_NOT_FOUND', `${directory} is not a directory`, {
    hint: 'serve the directory that the file is in',
  })
}
