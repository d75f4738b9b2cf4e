/** The meaning of the calls of Node's undocumented binding for files, as far as they change files or offsets. */
import type { Untyped } from '../patches.ts'

/** A call makes or removes one name and its folders, changes a whole tree, or writes a file through any link. */
export type PathChange = 'name' | 'tree' | 'content'

export type BindingCall =
  | { kind: 'open'; path: string; flags: number }
  | { kind: 'change'; path: string; scope: PathChange }
  | { kind: 'copy'; from: string; to: string; what: PathChange }
  | { kind: 'rename'; from: string; to: string }
  | { kind: 'link'; from: string; to: string }
  | { kind: 'read'; fd: number; count: (result: Untyped) => number }
  | { kind: 'write'; fd: number; data: () => Uint8Array; position: number | null }
  | { kind: 'resize'; fd: number; size: number }
  | { kind: 'sync'; fd: number }

const positionOf = (given: unknown): number | null =>
  (typeof given === 'number' || typeof given === 'bigint') && given >= 0 ? Number(given) : null

const bytesOf = (view: ArrayBufferView): Uint8Array =>
  new Uint8Array(view.buffer, view.byteOffset, view.byteLength)

/** Node takes any Uint8Array for a path. */
const pathOf = (given: unknown): string =>
  String(ArrayBuffer.isView(given) ? Buffer.from(bytesOf(given)) : given)

const open = ([path, flags]: Untyped[]): BindingCall => ({ kind: 'open', path: pathOf(path), flags })
const change = (path: unknown, scope: PathChange): BindingCall => ({
  kind: 'change',
  path: pathOf(path),
  scope,
})
const copy = ([from, to]: Untyped[], scope: PathChange): BindingCall => ({
  kind: 'copy',
  from: pathOf(from),
  to: pathOf(to),
  what: scope,
})
const sync = ([fd]: Untyped[]): BindingCall => ({ kind: 'sync', fd })

const read = (fd: number, position: unknown): BindingCall | undefined =>
  positionOf(position) === null ? { kind: 'read', fd, count: Number } : undefined

function write(fd: number, position: unknown, data: () => Uint8Array): BindingCall {
  return { kind: 'write', fd, data, position: positionOf(position) }
}

const CALLS: Record<string, (args: Untyped[]) => BindingCall | undefined> = {
  open,
  openFileHandle: open,
  mkdir: ([path]) => change(path, 'name'),
  rmdir: ([path]) => change(path, 'name'),
  symlink: ([, path]) => change(path, 'name'),
  unlink: ([path]) => change(path, 'tree'),
  rmSync: ([path]) => change(path, 'tree'),
  copyFile: args => copy(args, 'content'),
  cpSyncOverrideFile: args => copy(args, 'tree'),
  cpSyncCopyDir: ([, path]) => change(path, 'tree'),
  rename: ([from, to]) => ({ kind: 'rename', from: pathOf(from), to: pathOf(to) }),
  link: ([from, to]) => ({ kind: 'link', from: pathOf(from), to: pathOf(to) }),
  read: ([fd, , , , position]) => read(fd, position),
  readBuffers: ([fd, , position]) => read(fd, position),
  readFileUtf8: ([fd]) => ({ kind: 'read', fd, count: text => Buffer.byteLength(text) }),
  writeBuffer: ([fd, view, offset, length, position]) =>
    write(fd, position, () =>
      bytesOf(view)
        .subarray(offset ?? 0)
        .subarray(0, length ?? undefined),
    ),
  writeBuffers: ([fd, views, position]) => write(fd, position, () => Buffer.concat(views.map(bytesOf))),
  writeString: ([fd, text, position, encoding]) =>
    write(fd, position, () => Buffer.from(text, Buffer.isEncoding(encoding) ? encoding : 'utf8')),
  writeFileUtf8: ([fd, text]) => write(fd, null, () => Buffer.from(text)),
  ftruncate: ([fd, size]) => ({ kind: 'resize', fd, size }),
  fsync: sync,
  fdatasync: sync,
}

export const readFileCall = (name: string, args: Untyped[]): BindingCall | undefined => CALLS[name]?.(args)

export const isSyncCall = (name: string): boolean => CALLS[name] === sync

/** Returns true for a call that changes a file or a name, or syncs one. */
export function isChangingCall(name: string, args: Untyped[]): boolean {
  const call = readFileCall(name, args)
  // The two lowest bits of the flags are 0 for reading.
  return call?.kind === 'open' ? (call.flags & 3) !== 0 : call !== undefined && call.kind !== 'read'
}
