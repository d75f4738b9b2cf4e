/** Resolves a path to a file: one LOOKUP per name, following symbolic links that stay within the export. */
import { StackError } from '../../../stack/base/errors.ts'
import { isLossyName, lossyMatches } from '../service/protocol/names.ts'
import { type Fattr3, Ftype3, type NfsFh3, Nfsstat3 } from '../service/protocol/nfs3-types.ts'
import { FilesError, isStatus } from './failure.ts'
import { pathNames } from './nfs-url.ts'
import type { FoundFile, ListedFile, Volume } from './volume.ts'

/** Maximum symbolic links followed in one path, as on Linux. */
const LINKS_MAX = 40
const NO_DIRECTORY = {
  text: 'the directory that it is to be in is not there',
  hint: 'make that directory first, as with "putnext fs mkdir -p"',
}

/** A file with its parent directory and name. `dir` is null for the root of an export. */
export interface FileLocation extends FoundFile {
  readonly volume: Volume
  readonly dir: NfsFh3 | null
  readonly name: string
  readonly path: string
  /** Handles of the directories from the export's root down, then of the file; null if symbolic links were followed. */
  readonly trail: readonly NfsFh3[] | null
}

/** The directory and name of a file, which need not exist yet. */
export interface FileSlot {
  readonly volume: Volume
  readonly dir: NfsFh3
  readonly name: string
  readonly path: string
  /** Attributes of the file; null if it does not exist. */
  readonly attributes: Fattr3 | null
  /** Handle of the file, if it exists. */
  readonly handle?: NfsFh3
}

/**
 * @param names - path segments in wire form
 * @param follows - whether to follow a final symbolic link too
 * @throws FilesError
 */
export async function walk(
  volume: Volume,
  names: readonly string[],
  path: string,
  follows: boolean,
): Promise<FileLocation> {
  const root: FileLocation = {
    volume,
    dir: null,
    name: '',
    path,
    trail: null,
    handle: volume.root,
    attributes: await volume.attributes(volume.root, path),
  }
  const trail = [root]
  const left = [...names]
  let links = 0
  for (let name = left.shift(); name !== undefined; name = left.shift()) {
    if (name === '..') {
      if (trail.length === 1) throw outsideExportError(path, 'it')
      trail.pop()
      continue
    }
    const dir = trail.at(-1)!.handle
    const found = await lookUp(volume, dir, name, path)
    if (found.attributes.type === Ftype3.NF3LNK && (follows || left.length > 0)) {
      const target = await volume.readlink(found.handle, path)
      if (target.startsWith('/')) throw outsideExportError(path, `the symbolic link to ${target}`)
      if (++links > LINKS_MAX) throw tooManyLinks(path)
      left.unshift(...pathNames(target))
    } else trail.push({ volume, dir, path, trail: null, ...found })
  }
  return { ...trail.at(-1)!, trail: links === 0 ? trail.map(({ handle }) => handle) : null }
}

/** Looks up a name. One that is not valid UTF-8 can be given in the lossy form that `list` reports. */
async function lookUp(volume: Volume, dir: NfsFh3, name: string, path: string): Promise<ListedFile> {
  try {
    return { name, ...(await volume.lookup(dir, name, path)) }
  } catch (error) {
    if (!isLossyName(name) || !isStatus(error, 'NFS3ERR_NOENT')) throw error
    const [found, other] = lossyMatches(name, await volume.list(dir, path))
    if (found === undefined) throw error
    if (other === undefined) return found
    throw new StackError('ERR_CONFLICT', `${path}: several names there look like this, and none is UTF-8`, {
      hint: 'rename them on the server, or copy their whole directory (-r)',
    })
  }
}

/** @throws FilesError if the parent directory does not exist; StackError for the root of an export */
export async function findSlot(
  volume: Volume,
  names: readonly string[],
  path: string,
  follows: boolean,
  links = 0,
): Promise<FileSlot> {
  try {
    const { dir, name, attributes, handle } = await walk(volume, names, path, follows)
    if (dir !== null) return { volume, dir, name, path, attributes, handle }
  } catch (error) {
    if (!isStatus(error, 'NFS3ERR_NOENT')) throw error
  }
  const name = names.at(-1)
  if (name === undefined || name === '..')
    throw new StackError('ERR_BAD_ARGUMENT', `${path} is an export, which stays as it is`, {
      hint: 'name a file in it',
    })
  const above = names.slice(0, -1)
  const { handle: dir } = await walk(volume, above, path, true).catch(error => {
    throw isStatus(error, 'NFS3ERR_NOENT')
      ? new FilesError(Nfsstat3.NFS3ERR_NOENT, path, NO_DIRECTORY)
      : error
  })
  const target = follows ? await linkAt(volume, dir, name, path) : null
  if (target === null) return { volume, dir, name, path, attributes: null }
  // As with open(2), a dangling link creates the file at its target.
  if (target.startsWith('/')) throw outsideExportError(path, `the symbolic link to ${target}`)
  if (links >= LINKS_MAX) throw tooManyLinks(path)
  return findSlot(volume, [...above, ...pathNames(target)], path, follows, links + 1)
}

/** @returns a symbolic link's target; null if `name` is not a symbolic link */
async function linkAt(volume: Volume, dir: NfsFh3, name: string, path: string): Promise<string | null> {
  try {
    const { handle, attributes } = await volume.lookup(dir, name, path)
    return attributes.type === Ftype3.NF3LNK ? await volume.readlink(handle, path) : null
  } catch (error) {
    if (isStatus(error, 'NFS3ERR_NOENT')) return null
    throw error
  }
}

function tooManyLinks(path: string): StackError {
  return new StackError('ERR_BAD_ARGUMENT', `${path}: more than ${LINKS_MAX} symbolic links on the way`, {
    hint: 'one of them leads to itself: name the file by another path',
  })
}

function outsideExportError(path: string, label: string): StackError {
  return new StackError('ERR_NOT_SUPPORTED', `${path}: ${label} leads out of the export`, {
    hint: 'name the file by a path within the export',
  })
}
