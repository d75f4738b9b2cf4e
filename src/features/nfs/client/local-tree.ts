/** Files of this host, as one end of a copy. */
import type { BigIntStats } from 'node:fs'
import {
  chmod,
  type FileHandle,
  lstat,
  lutimes,
  mkdir,
  open,
  readdir,
  readlink,
  realpath,
  rename,
  stat,
  symlink,
  unlink,
} from 'node:fs/promises'
import { StackError } from '../../../stack/base/errors.ts'
import { O_PATH, OWN_IDENTITY } from '../../../stack/host/file/calls.ts'
import { utimesSeconds } from '../../../stack/host/file/times.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { type Acl, isExtended, readAcl, writeAcl } from '../service/acl/entries.ts'
import { nfsTimeOf } from '../service/attributes.ts'
import { dataAfter, dataExtents } from '../service/file/holes.ts'
import { fromWireName, isLossyName, lossyMatches, toWireName } from '../service/protocol/names.ts'
import type { Nfstime3 } from '../service/protocol/nfs3-types.ts'
import { consistentBytes } from './consistent-bytes.ts'
import { notRegularFileError } from './failure.ts'
import type { FileType } from './file-stat.ts'
import { inheritOwner } from './ownership.ts'
import { draftName } from './replacing.ts'
import {
  type CopyAttributes,
  type CopySlot,
  danglingLink,
  type FileChunk,
  type Item,
  type SourceTree,
  type TargetTree,
} from './tree.ts'

const CHUNK_BYTES = 1024 * 1024
/** The smallest hole that file systems keep. */
const BLOCK_BYTES = 4_096
const BIG = { bigint: true } as const

/** The local file system as a copy tree. Locations are paths with one character per byte. */
export class LocalTree implements SourceTree<string>, TargetTree<string> {
  readonly keeps = false
  private readonly runtime: Runtime

  constructor(runtime: Runtime) {
    this.runtime = runtime
  }

  /** @param path - as the user gave it; a symbolic link is followed @returns null if it does not exist */
  async find(path: string): Promise<Item<string> | null> {
    let location = toWireName(path)
    let found = await statsAt(location)
    if (found === null && isLossyName(nameOf(location))) {
      location = await this.resolveLossyName(location)
      found = await statsAt(location)
    }
    return found === null ? null : itemOf(location, nameOf(location), found)
  }

  async slot(parent: Item<string>, name: string, top: Item<string> | null): Promise<CopySlot<string>> {
    const location = childPath(parent.location, name)
    const found = await statsAt(location, lstat)
    if (found?.isSymbolicLink() !== true) return { parent, name, old: found && itemOf(location, name, found) }
    const target = await statsAt(location)
    if (target === null) throw danglingLink(fromWireName(location))
    const real = await realLocation(location)
    if (top !== null && !real.startsWith(childPath(await realLocation(top.location), '')))
      throw new StackError(
        'ERR_ALREADY',
        `${fromWireName(location)} is a symbolic link that leads out of ${top.path}`,
        {
          hint: 'remove the link, or copy this file by its name',
        },
      )
    const above = real.replace(/[^/]+$/, '')
    const directory = itemOf(above, '', await withFileError(above, stat(raw(above), BIG)))
    return { parent: directory, name: nameOf(real), old: itemOf(real, nameOf(real), target) }
  }

  /** Finds a name that is not valid UTF-8 by its lossy form, since a command line cannot carry the invalid bytes. */
  private async resolveLossyName(location: string): Promise<string> {
    const above = location.replace(/[^/]*\/*$/, '')
    const names = await readdir(raw(above || '.'), { encoding: 'latin1' }).catch(() => [])
    const found = lossyMatches(
      nameOf(location),
      names.map(name => ({ name })),
    )
    return found.length === 1 ? above + found[0]!.name : location
  }

  async list(directory: Item<string>): Promise<readonly Item<string>[]> {
    const { location } = directory
    const names = await withFileError(location, readdir(raw(location), { encoding: 'buffer' }))
    const items: Item<string>[] = []
    for (const bytes of names) {
      const name = bytes.toString('latin1')
      const path = childPath(location, name)
      const found = await statsAt(path, lstat)
      // A file that has vanished fails when it is read, and keeps no other file back.
      const vanished = { ...directory, type: 'file', name, location: path, path: fromWireName(path) } as const
      items.push(found === null ? vanished : itemOf(path, name, found))
    }
    return items
  }

  async readlink({ location }: Item<string>): Promise<string> {
    return (await withFileError(location, readlink(raw(location), { encoding: 'buffer' }))).toString('latin1')
  }

  async *bytes({ location, name, path }: Item<string>, keeps: boolean): AsyncGenerator<FileChunk> {
    await using file = await withFileError(location, open(raw(location), 'r'))
    const stat = async (): Promise<Item<string>> =>
      itemOf(location, name, await withFileError(location, file.stat(BIG)))
    const opened = await stat()
    yield* consistentBytes(path, opened, () => chunksOf(file, opened, keeps), stat)
  }

  async directory(parent: Item<string>, name: string, mode: number): Promise<Item<string>> {
    const location = childPath(parent.location, name)
    await mkdir(raw(location), mode | 0o700).catch(error => {
      if (error.code !== 'EEXIST') throw toFileError(location, error)
    })
    const found = itemOf(location, name, await withFileError(location, lstat(raw(location), BIG)))
    // Refuse a symbolic link here: it would redirect the server's files to an arbitrary place.
    if (found.type !== 'directory')
      throw new StackError('ERR_ALREADY', `${found.path} is there already, and is not a directory`, {
        hint: 'move it away, or name another target',
      })
    return found
  }

  async file(
    { parent, name, old }: CopySlot<string>,
    { mode, setsMode, hasHoles }: CopyAttributes,
    source: AsyncIterable<FileChunk>,
  ): Promise<void> {
    const location = childPath(parent.location, name)
    await this.replace(parent, location, async draft => {
      // No other user may open the draft before it has its owner and mode.
      const file = await open(raw(draft), 'wx', old === null ? mode : 0o600)
      try {
        const chown = (uid: number | null, gid: number): Promise<boolean> =>
          file.chown(uid ?? -1, gid).then(() => true, unlessForbidden)
        const inherited =
          old &&
          (await inheritOwner(
            setsMode ? { ...old, mode } : old,
            await aclAt(location),
            await file.stat(),
            chown,
          ))
        let size = 0
        for await (const bytes of source) {
          if (typeof bytes === 'number') {
            size += bytes
            continue
          }
          const parts = hasHoles ? dataExtents(bytes, BLOCK_BYTES) : [{ begin: 0, end: bytes.length }]
          for (const { begin, end } of parts)
            for (let at = begin; at < end;)
              at += (await file.write(bytes, at, end - at, size + at)).bytesWritten
          size += bytes.length
        }
        if (hasHoles) await file.truncate(size)
        // Without a list of its own, the draft loses the one that it got from its directory.
        if (inherited !== null)
          await writeAcl(OWN_IDENTITY, file.fd, 'access', isExtended(inherited.acl) ? inherited.acl : [])
        // Some file systems, such as FAT, have one mode for all files.
        if (inherited !== null) await file.chmod(inherited.mode).catch(unlessForbidden)
        await file.datasync()
      } finally {
        await file.close()
      }
    })
  }

  link(parent: Item<string>, name: string, target: string): Promise<void> {
    return this.replace(parent, childPath(parent.location, name), draft => symlink(raw(target), raw(draft)))
  }

  async preserve(
    parent: Item<string>,
    name: string | null,
    { type, mode, times }: Pick<Item<unknown>, 'type' | 'mode' | 'times'>,
  ): Promise<void> {
    const location = name === null ? parent.location : childPath(parent.location, name)
    // A directory keeps the set-group-ID bit that it has inherited.
    const inherited = name === null ? parent.mode & 0o2000 : 0
    if (type !== 'link') await withFileError(location, chmod(raw(location), mode | inherited))
    await withFileError(location, lutimes(raw(location), secondsOf(times.atime), secondsOf(times.mtime)))
  }

  private async replace(
    parent: Item<string>,
    location: string,
    make: (draft: string) => Promise<void>,
  ): Promise<void> {
    const existing = await lstat(raw(location), BIG).then(typeOf, () => 'file')
    if (existing === 'device' || existing === 'pipe' || existing === 'socket')
      throw notRegularFileError(fromWireName(location), existing)
    const draft = childPath(parent.location, draftName(this.runtime))
    try {
      await make(draft)
      await rename(raw(draft), raw(location))
    } catch (error) {
      await unlink(raw(draft)).catch(() => {})
      throw toFileError(location, error)
    }
  }
}

async function* chunksOf(
  file: FileHandle,
  { location, size, hasHoles }: Item<string>,
  keeps: boolean,
): AsyncGenerator<FileChunk> {
  const chunkBytes = Math.max(4_096, Math.min(CHUNK_BYTES, size + 1))
  let chunk = Buffer.allocUnsafeSlow(chunkBytes)
  for (let offset = 0; ;) {
    const start = hasHoles ? await dataAfter(file, offset) : offset
    if (start > offset) yield start - offset
    const { bytesRead } = await withFileError(location, file.read(chunk, 0, chunk.length, start))
    if (bytesRead === 0) return
    offset = start + bytesRead
    yield chunk.subarray(0, bytesRead)
    if (keeps) chunk = Buffer.allocUnsafeSlow(chunkBytes)
  }
}

async function aclAt(location: string): Promise<Acl> {
  if (process.platform !== 'linux') return []
  const file = await open(raw(location), O_PATH).catch(error => {
    if (error.code !== 'ENOENT') throw error
  })
  return file === undefined ? [] : readAcl(file.fd, 'access').finally(() => file.close())
}

function unlessForbidden(error: NodeJS.ErrnoException): false {
  if (['EPERM', 'EACCES', 'EINVAL', 'ENOTSUP', 'ENOSYS'].includes(error.code ?? '')) return false
  throw error
}

const realLocation = async (location: string): Promise<string> =>
  (await withFileError(location, realpath(raw(location), { encoding: 'buffer' }))).toString('latin1')

const secondsOf = ({ seconds, nseconds }: Nfstime3): number => utimesSeconds(seconds, nseconds)

const statsAt = (location: string, statFile = stat): Promise<BigIntStats | null> =>
  withFileError(location, statFile(raw(location), BIG)).catch(error => {
    if (error.code === 'ERR_NOT_FOUND') return null
    throw error
  })
const raw = (location: string): Buffer => Buffer.from(location, 'latin1')
const childPath = (location: string, name: string): string =>
  location.endsWith('/') ? location + name : `${location}/${name}`
const nameOf = (location: string): string => location.replace(/\/+$/, '').replace(/^.*\//s, '')

function itemOf(location: string, name: string, stats: BigIntStats): Item<string> {
  const { size, mode, dev, ino, blocks } = stats
  return {
    name,
    type: typeOf(stats),
    size: Number(size),
    hasHoles: blocks * 512n < size,
    mode: Number(mode) & 0o7777,
    uid: Number(stats.uid),
    gid: Number(stats.gid),
    times: { atime: nfsTimeOf(stats.atimeNs), mtime: nfsTimeOf(stats.mtimeNs) },
    id: `here ${dev} ${ino}`,
    location,
    path: fromWireName(location),
  }
}

function typeOf(stats: BigIntStats): FileType {
  if (stats.isFile()) return 'file'
  if (stats.isDirectory()) return 'directory'
  if (stats.isSymbolicLink()) return 'link'
  if (stats.isSocket()) return 'socket'
  return stats.isFIFO() ? 'pipe' : 'device'
}

const withFileError = <T>(location: string, work: Promise<T>): Promise<T> =>
  work.catch(error => {
    throw toFileError(location, error)
  })

const CODES: Readonly<Record<string, readonly [code: StackError['code'], text: string, hint?: string]>> = {
  ENOENT: ['ERR_NOT_FOUND', 'there is no such file'],
  EACCES: ['ERR_ACCESS', 'not permitted', 'do it as the user who may, or ask the owner of the file'],
  EPERM: ['ERR_ACCESS', 'not permitted', 'do it as the user who may, or ask the owner of the file'],
  EROFS: ['ERR_ACCESS', 'the file system is for reading only', 'name a place on another one'],
  EEXIST: ['ERR_ALREADY', 'it is there already', 'remove it first, or take another name'],
  ENOTDIR: ['ERR_BAD_ARGUMENT', 'a file stands where a directory has to be', 'name another place'],
  EISDIR: ['ERR_BAD_ARGUMENT', 'it is a directory', 'name a file in it'],
  ENAMETOOLONG: ['ERR_BAD_ARGUMENT', 'the name is too long', 'take a shorter one'],
  ENOSPC: ['ERR_DISK_FULL', 'the disk is full', 'make room, then do it again: nothing half written is left'],
  EDQUOT: [
    'ERR_DISK_FULL',
    'the quota is used up',
    'make room, then do it again: nothing half written is left',
  ],
}

/** Translates an error of this host's file system; other errors pass unchanged. */
function toFileError(location: string, error: unknown): unknown {
  const { code = '', message } = error as NodeJS.ErrnoException
  if (error instanceof StackError || !/^E[A-Z0-9]+$/.test(code)) return error
  const [known, text, hint] = CODES[code] ?? ['ERR_HOST', message]
  const advice = hint === undefined ? {} : { hint }
  return new StackError(known, `${fromWireName(location)}: ${text}`, { cause: error, ...advice })
}
