/** Files of a server, as one end of a copy. */
import { StackError } from '../../../stack/base/errors.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { fromWireName } from '../service/protocol/names.ts'
import { Ftype3 } from '../service/protocol/nfs3-types.ts'
import { consistentBytes, type SourceState } from './consistent-bytes.ts'
import { hasFinalStatus, isStatus } from './failure.ts'
import { toFileStat } from './file-stat.ts'
import type { Files } from './files.ts'
import { readViews } from './reading.ts'
import { replaceByDraft, replaceFile } from './replacing.ts'
import {
  type CopyAttributes,
  type CopySlot,
  danglingLink,
  type FileChunk,
  type Item,
  type SourceTree,
  type TargetTree,
} from './tree.ts'
import type { FoundFile, Volume } from './volume.ts'

interface RemoteLocation extends FoundFile {
  readonly volume: Volume
}

export class RemoteTree implements SourceTree<RemoteLocation>, TargetTree<RemoteLocation> {
  readonly keeps = true
  private readonly files: Files
  private readonly runtime: Runtime

  constructor(files: Files, runtime: Runtime) {
    this.files = files
    this.runtime = runtime
  }

  /** @returns null if the path does not exist */
  async find(path: string): Promise<Item<RemoteLocation> | null> {
    try {
      const found = await this.files.find(path)
      return itemOf(found.volume, found.name, path, found)
    } catch (error) {
      if (isStatus(error, 'NFS3ERR_NOENT')) return null
      throw error
    }
  }

  /** A link is followed anywhere within its export. */
  async slot(parent: Item<RemoteLocation>, name: string): Promise<CopySlot<RemoteLocation>> {
    const { volume, handle } = parent.location
    const path = childPath(parent.path, name)
    const found = await volume.lookup(handle, name, path).catch(error => {
      if (isStatus(error, 'NFS3ERR_NOENT')) return null
      throw error
    })
    if (found?.attributes.type !== Ftype3.NF3LNK)
      return { parent, name, old: found && itemOf(volume, name, path, found) }
    const real = await this.files.findSlot(path, true)
    const { dir, attributes } = real
    if (real.handle === undefined || attributes === null) throw danglingLink(path)
    const above = { handle: dir, attributes: await volume.attributes(dir, path) }
    const old = itemOf(volume, real.name, path, { handle: real.handle, attributes })
    return { parent: itemOf(volume, '', parent.path, above), name: real.name, old }
  }

  async list({ location, path }: Item<RemoteLocation>): Promise<readonly Item<RemoteLocation>[]> {
    const { volume, handle } = location
    const listed = await volume.list(handle, path)
    return listed.map(one => itemOf(volume, one.name, childPath(path, one.name), one))
  }

  readlink({ location, path }: Item<RemoteLocation>): Promise<string> {
    return location.volume.readlink(location.handle, path)
  }

  async *bytes(file: Item<RemoteLocation>, keeps: boolean): AsyncGenerator<FileChunk> {
    const { location, path } = file
    const stat = (): Promise<SourceState | null> =>
      location.volume.attributes(location.handle, path).then(
        now => ({ size: now.size, times: now }),
        error => {
          if (isStatus(error, 'NFS3ERR_STALE')) return null
          throw error
        },
      )
    yield* consistentBytes(path, file, () => this.read(file, keeps), stat)
  }

  private async *read(
    { location, path, size }: Item<RemoteLocation>,
    keeps: boolean,
  ): AsyncGenerator<Uint8Array> {
    for await (using view of readViews(location.volume, location.handle, path, size))
      if (keeps) yield view.toBytes()
      else yield* view.chunks()
  }

  async directory(
    { location, path }: Item<RemoteLocation>,
    name: string,
    mode: number,
  ): Promise<Item<RemoteLocation>> {
    const { volume, handle } = location
    const own = childPath(path, name)
    const created = await volume.mkdir(handle, name, mode | 0o700, own).catch(error => {
      if (hasFinalStatus(error, 'NFS3ERR_EXIST')) return volume.lookup(handle, name, own)
      throw error
    })
    if (created.attributes.type !== Ftype3.NF3DIR)
      throw new StackError('ERR_ALREADY', `${own} is there already, and is not a directory`, {
        hint: 'move it away, or name another target',
      })
    return itemOf(volume, name, own, created)
  }

  async file(
    { parent, name, old }: CopySlot<RemoteLocation>,
    { mode, setsMode, hasHoles }: CopyAttributes,
    source: AsyncIterable<FileChunk>,
  ): Promise<void> {
    const { volume, handle: dir } = parent.location
    const attributes = old && { ...old.location.attributes, ...(setsMode && { mode }) }
    const path = old?.path ?? childPath(parent.path, name)
    const slot = { volume, dir, name, path, attributes, ...(old && { handle: old.location.handle }) }
    await replaceFile(slot, source, mode, this.runtime, { hasHoles })
  }

  async link({ location, path }: Item<RemoteLocation>, name: string, target: string): Promise<void> {
    const { volume, handle } = location
    const own = childPath(path, name)
    await replaceByDraft({ volume, dir: handle, name, path: own }, this.runtime, async draft => {
      await volume.symlink(handle, draft, target, own)
      return volume.lookup(handle, draft, own)
    })
  }

  async preserve(
    { location, path }: Item<RemoteLocation>,
    name: string | null,
    { type, mode, times }: Pick<Item<unknown>, 'type' | 'mode' | 'times'>,
  ): Promise<void> {
    const { volume } = location
    const own = name === null ? path : childPath(path, name)
    const { handle, attributes } = name === null ? location : await volume.lookup(location.handle, name, own)
    // A directory keeps the set-group-ID bit that it has inherited.
    const inherited = type === 'directory' ? attributes.mode & 0o2000 : 0
    await volume.setTimes(handle, times, type === 'link' ? null : mode | inherited, own)
  }
}

function itemOf(volume: Volume, name: string, path: string, found: FoundFile): Item<RemoteLocation> {
  const { handle, attributes } = found
  const { type, size, mode, uid, gid } = toFileStat(attributes)
  const id = `${volume.name} ${attributes.fsid} ${attributes.fileid}`
  const hasHoles = attributes.used < size
  return {
    name,
    type,
    size,
    hasHoles,
    mode,
    uid,
    gid,
    times: attributes,
    id,
    location: { volume, handle, attributes },
    path,
  }
}

const childPath = (path: string, name: string): string =>
  `${(path || '.').replace(/\/$/, '')}/${fromWireName(name)}`
