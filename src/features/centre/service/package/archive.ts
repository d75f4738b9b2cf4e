/**
 * The archive of a package, as `npm pack` writes it: a gzipped tar file with one folder. Its package.json gives the
 * name, version and kind, so the archive's signature covers them.
 */
import { gunzipSync, gzipSync } from 'node:zlib'
import { packTar, unpackTar } from 'modern-tar'
import { isVersion } from '../../../../distributed/trust/signatures/claims.ts'
import { entryIn, type FilesInMemory, manifestIn } from '../../../../node/modules/memory-resolve.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import type { PackageKind } from '../protocol/messages.ts'

export const ARCHIVE_BYTES_MAX = 64 * 1024 * 1024
/** Largest size of the tar file, in bytes. */
export const UNPACKED_BYTES_MAX = 256 * 1024 * 1024
export const PACKAGE_FILES_MAX = 20_000
const PATH_BYTES_MAX = 512
const FILE_NAME_BYTES_MAX = 255
const NAME_LENGTH_MAX = 214
const VERSION_LENGTH_MAX = 64
const PACKAGE_NAME = /^(?:@[a-z0-9][a-z0-9._-]*\/)?[a-z0-9][a-z0-9._-]*$/
/** The file that a supervisor starts in a package of Putnext. */
const PUTNEXT_ENTRY = 'dist/cli/main.js'

export interface PackageContents {
  readonly kind: PackageKind
  readonly name: string
  readonly version: string
  /** Path of the file that a node imports or starts. */
  readonly entry: string
  readonly files: FilesInMemory
}

export interface ArchiveEntry {
  readonly header: { readonly name: string; readonly type?: string; readonly linkname?: string }
  readonly data?: Uint8Array
}

function refuse(problem: string, hint = 'make it with "putnext upgrade pack"'): never {
  throw new StackError('ERR_BAD_CONFIG', `the package ${problem}`, { hint })
}

const refuseSize = (): never =>
  refuse('has more than 256 MiB when unpacked', 'leave out files that do not run')
const quoted = (value: unknown): string => String(JSON.stringify(value)).slice(0, 100)

/** @throws StackError `ERR_BAD_CONFIG` */
export async function readArchive(archive: Uint8Array): Promise<PackageContents> {
  if (archive.length > ARCHIVE_BYTES_MAX) refuse('is larger than 64 MiB', 'leave out files that do not run')
  let entries: readonly ArchiveEntry[]
  try {
    let count = 0
    // Stop collecting just past the bound, which `parseContents` then reports.
    const filter = ({ type }: ArchiveEntry['header']): boolean =>
      type !== 'directory' && count++ <= PACKAGE_FILES_MAX
    const tar = gunzipSync(archive, { maxOutputLength: UNPACKED_BYTES_MAX })
    entries = await unpackTar(tar, { strict: true, filter })
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE') refuseSize()
    refuse(`is not a .tgz archive: ${(error as Error).message}`)
  }
  return parseContents(entries)
}

/** @throws StackError `ERR_BAD_CONFIG` */
export function parseContents(entries: readonly ArchiveEntry[]): PackageContents {
  const files = extractFiles(entries)
  const manifest = manifestIn(files, '') ?? refuse('has no package.json with an object in it')
  const { name, version } = manifest
  if (typeof name !== 'string' || name.length > NAME_LENGTH_MAX || !PACKAGE_NAME.test(name))
    refuse(`has the invalid name ${quoted(name)}`, 'use lower-case letters, digits and hyphens, as npm does')
  if (typeof version !== 'string' || version.length > VERSION_LENGTH_MAX || !isVersion(version))
    refuse(`${name} has the invalid version ${quoted(version)}`, 'write a version such as 1.2.0')
  const isModule = Array.isArray(manifest['keywords']) && manifest['keywords'].includes('putnext-module')
  const kind = name === 'putnext' ? 'putnext' : isModule ? 'module' : 'service'
  const entry = kind === 'putnext' ? PUTNEXT_ENTRY : entryIn(files)
  if (entry === null || !files.has(entry))
    refuse(`${name} lacks ${entry ?? 'the file that "exports" or "main" of its package.json names'}`)
  return { kind, name, version, entry, files }
}

function extractFiles(entries: readonly ArchiveEntry[]): FilesInMemory {
  if (entries.length > PACKAGE_FILES_MAX) refuse(`has more than ${PACKAGE_FILES_MAX} files`, 'bundle them')
  const files = new Map<string, Uint8Array>()
  // `tar -C FOLDER .` has the dot in place of the one folder.
  const top = entries.some(({ header }) => header.name === './package.json') ? ['package'] : []
  const partsOf = (name: string): string[] => [...top, ...name.split('/').filter(part => part !== '.')]
  let bytes = 0
  for (const { header, data = new Uint8Array(0) } of entries) {
    const parts = partsOf(header.name)
    // The tar of macOS stores the attributes of the folder beside it.
    if (parts.length === 1 && parts[0]!.startsWith('._')) continue
    const isPlain = parts.every(
      part => !/^\.{0,2}$|[\p{Cc}\\]/u.test(part) && Buffer.byteLength(part) <= FILE_NAME_BYTES_MAX,
    )
    if (!isPlain || parts.length < 2 || Buffer.byteLength(header.name) > PATH_BYTES_MAX)
      refuse(`has the invalid path ${quoted(header.name)}`)
    const linked =
      header.type === 'link'
        ? files.get(
            partsOf(header.linkname ?? '')
              .slice(1)
              .join('/'),
          )
        : undefined
    if (header.type !== 'file' && linked === undefined)
      refuse(`has ${quoted(header.name)}, which is not a regular file`)
    const path = parts.slice(1).join('/')
    if (files.has(path)) refuse(`has ${quoted(path)} twice`)
    bytes += (linked ?? data).length
    if (bytes > UNPACKED_BYTES_MAX) refuseSize()
    files.set(path, linked ?? data)
  }
  for (const path of files.keys())
    for (let end = path.indexOf('/'); end >= 0; end = path.indexOf('/', end + 1))
      if (files.has(path.slice(0, end))) refuse(`has ${quoted(path.slice(0, end))} as a file and as a folder`)
  return files
}

/** Length from which a name may reach the end of its field of 100 bytes. */
const LONG_NAME_BYTES = 96

/**
 * `modern-tar` fills that field with `encodeInto`, which may leave out a last character that fits.
 * So a long name that is not ASCII stands only in a pax header.
 */
function nameFields(name: string): { name: string; pax?: { path: string } } {
  const bytes = Buffer.byteLength(name)
  return bytes < LONG_NAME_BYTES || bytes === name.length
    ? { name }
    : { name: 'package/long', pax: { path: name } }
}

/** The same files give the same archive. */
export async function makeArchive(files: FilesInMemory): Promise<Uint8Array> {
  const entries = [...files.keys()].sort().map(path => {
    const body = files.get(path)!
    return {
      header: { ...nameFields(`package/${path}`), size: body.length, mode: 0o644, mtime: new Date(0) },
      body,
    }
  })
  return gzipSync(await packTar(entries))
}
