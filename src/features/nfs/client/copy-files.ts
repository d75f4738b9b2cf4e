/** Copies between this host and servers, by the rules of cp(1). */
import { StackError } from '../../../stack/base/errors.ts'
import { isLossyName, toWireName } from '../service/protocol/names.ts'
import { type Copied, Copy, type CopyProgress } from './copy.ts'
import { notRegularFileError } from './failure.ts'
import type { Files } from './files.ts'
import { LocalTree } from './local-tree.ts'
import { RemoteTree } from './remote-tree.ts'
import type { Item, SourceTree, TargetTree } from './tree.ts'

/** A path of this host, or one of a server. */
export type CopyPlace = string | { readonly files: Files; readonly path: string }

/** Options of {@link copyFiles}. */
export interface CopyOptions {
  /** Whether to copy directories and their contents. */
  readonly recursive?: boolean
  /** Whether copies keep the times and permissions of their originals, regardless of the umask. */
  readonly preserve?: boolean
  readonly onProgress?: (progress: CopyProgress) => void
  /** Aborts the copy. Completed files are kept. */
  readonly signal?: AbortSignal
}

interface CopyDestination {
  readonly parent: Item<unknown>
  /** Name of the copy; null puts a directory's contents directly into `parent`. */
  readonly name: string | null
}

/** One end of a copy: a tree, and how its paths are looked up. */
interface CopyTree extends SourceTree<unknown>, TargetTree<unknown> {
  /** Looks up a path, following symbolic links. */
  find(path: string): Promise<Item<unknown> | null>
}

interface CopyEndpoint {
  readonly tree: CopyTree
  readonly path: string
}

/**
 * Copies a file or directory. If the target is a directory, the copy goes into it under its original name. Files are
 * replaced atomically; other files in a target directory are kept. A new file gets its original's permissions. An
 * existing file keeps its own, and its owner where that is permitted. Symbolic links stay links, and devices, sockets and
 * pipes are skipped.
 *
 * A file fails if it is truncated or overwritten while it is copied, and its target stays as it was. A file that only
 * grows is copied up to some point of its growth. A set-ID bit is dropped if the file's user or group changes.
 *
 * If the target is a symbolic link, the file that it points to is replaced, and must exist. On a server, the link must
 * stay within the export. In a recursive copy to a local directory, it must stay within that directory, because a
 * server may have supplied the link.
 * @returns what was copied, and which files of a directory failed
 * @throws StackError if nothing could be copied, or if continuing is pointless, as with a full disk
 */
export async function copyFiles(from: CopyPlace, to: CopyPlace, options: CopyOptions = {}): Promise<Copied> {
  return (await prepareCopy(from, to)).run(options)
}

interface PreparedCopy {
  readonly isDirectory: boolean
  readonly run: (options: CopyOptions) => Promise<Copied>
}

/** Looks up the source, and changes nothing yet. */
export async function prepareCopy(from: CopyPlace, to: CopyPlace): Promise<PreparedCopy> {
  const [source, target] = [toEndpoint(from, to), toEndpoint(to, from)]
  const item = await source.tree.find(source.path)
  if (item === null)
    throw new StackError('ERR_NOT_FOUND', `${source.path}: there is no such file`, {
      hint: 'list its directory to see what is there',
    })
  return { isDirectory: item.type === 'directory', run: options => copyItem(item, source, target, options) }
}

async function copyItem(
  item: Item<unknown>,
  source: CopyEndpoint,
  target: CopyEndpoint,
  options: CopyOptions,
): Promise<Copied> {
  if (item.type === 'directory' && options.recursive !== true)
    throw new StackError('ERR_BAD_ARGUMENT', `${source.path} is a directory`, {
      hint: 'copy it with -r (recursive)',
    })
  if (item.type !== 'directory' && item.type !== 'file')
    throw new StackError(
      'ERR_BAD_ARGUMENT',
      `${source.path} is not a file or directory, but a ${item.type}`,
      {
        hint: 'to copy what it says, write that to the target: putnext fs put URL <PATH',
      },
    )
  const { parent, name } = await destinationOf(target, item, baseName(source.path))
  const copy = new Copy(source.tree, target.tree, options.onProgress, options.signal, options.preserve)
  return copy.run(item, parent, name)
}

export function toEndpoint(location: CopyPlace, other: CopyPlace): CopyEndpoint {
  if (typeof location === 'string') {
    if (typeof other === 'string')
      throw new StackError('ERR_BAD_ARGUMENT', 'both places are on this host', {
        hint: 'use cp, or name a server: nfs://HOST/EXPORT/PATH',
      })
    return { tree: new LocalTree(other.files.runtime) as CopyTree, path: location }
  }
  return {
    tree: new RemoteTree(location.files, location.files.runtime) as unknown as CopyTree,
    path: location.path,
  }
}

/** @returns where the copy goes */
async function destinationOf(
  { tree, path }: CopyEndpoint,
  item: Item<unknown>,
  ownName: string,
): Promise<CopyDestination> {
  const existing = await tree.find(path)
  if (existing?.type === 'directory')
    return { parent: existing, name: ownName === '.' ? null : nameFrom(ownName, item) }
  if (existing !== null && item.type === 'directory')
    throw new StackError('ERR_BAD_ARGUMENT', `${path} is there already, and is not a directory`)
  if (path.endsWith('/') && item.type !== 'directory')
    throw new StackError('ERR_NOT_FOUND', `${path}: there is no such directory`)
  if (existing !== null && existing.type !== 'file') throw notRegularFileError(path, existing.type)
  const above = path.replace(/\/+$/, '').replace(/[^/]+$/s, '')
  const parent = await tree.find(above === '' ? '.' : above)
  if (parent === null) throw new StackError('ERR_NOT_FOUND', `${above}: there is no such directory`)
  if (parent.type !== 'directory') throw new StackError('ERR_BAD_ARGUMENT', `${above} is not a directory`)
  const name = toWireName(baseName(path))
  return { parent, name: existing !== null && isLossyName(name) ? existing.name : name }
}

/** Returns the copy's name. A followed link keeps its own name, not its target's. */
function nameFrom(ownName: string, item: Item<unknown>): string {
  const name = toWireName(ownName)
  return name === '' || isLossyName(name) ? item.name : name
}

export const baseName = (path: string): string => path.replace(/\/+$/, '').replace(/^.*\//s, '')
