/** The versions of signed code that a node loaded last. They are kept on its disk, so that a restart does not reset them. */

import { dirname } from 'node:path'
import type { SignedFiles } from '../../../node/base/code-source.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { isoTime } from '../../../stack/base/text/quantities.ts'
import type { Disk } from '../../../stack/machine/disk.ts'
import { readIfExists, replaceFile } from '../../base/whole-file.ts'
import { compareVersions } from './claims.ts'

const FORMAT = 1
const NAMES_MAX = 4_096
const FILE_BYTES_MAX = 4 * 1024 * 1024

interface LoadedVersion {
  readonly name: string
  readonly file: string
  readonly version?: string | undefined
  /** Time of signing, in seconds since 1970; 0 if the signature has none. */
  readonly timestamp: number
  readonly digest: string
}

function versionOf({ file, claims, digest }: SignedFiles): LoadedVersion {
  const timestamp = Number(claims.timestamp)
  const isTime = Number.isSafeInteger(timestamp) && timestamp > 0 && timestamp < 2 ** 40
  return {
    name: claims.name ?? file,
    file,
    version: claims.version,
    timestamp: isTime ? timestamp : 0,
    digest,
  }
}

function describe({ version, timestamp }: LoadedVersion): string {
  const time = timestamp === 0 ? '' : `, signed ${isoTime(1_000 * timestamp)}`
  return `${version === undefined ? 'no version' : `version ${version}`}${time}`
}

/** @throws StackError `ERR_DAMAGED`, `ERR_NOT_SUPPORTED` */
export function parseVersions(text: string, path: string): LoadedVersion[] {
  let stored: { format?: unknown; loaded?: unknown } | null = null
  try {
    stored = JSON.parse(text)
  } catch {
    // Reported below.
  }
  if (typeof stored?.format === 'number' && stored.format > FORMAT)
    throw new StackError('ERR_NOT_SUPPORTED', `${path} was written by a newer Putnext`, {
      hint: 'run that version',
    })
  const isValid = (one: LoadedVersion | null): boolean =>
    [one?.name, one?.file, one?.digest, one?.version ?? ''].every(field => typeof field === 'string') &&
    Number.isInteger(one!.timestamp) &&
    Math.abs(one!.timestamp) < 2 ** 40
  if (stored?.format === FORMAT && Array.isArray(stored.loaded) && stored.loaded.every(isValid))
    return stored.loaded
  throw new StackError('ERR_DAMAGED', `${path}, the list of the versions that were loaded last, is damaged`, {
    hint: 'restore it, or delete it: the node then accepts any signed version once',
  })
}

export class LoadedVersions {
  private readonly disk: Disk
  private readonly path: string
  private writing: Promise<unknown> = Promise.resolve()

  constructor(disk: Disk, path: string) {
    this.disk = disk
    this.path = path
  }

  private async read(): Promise<LoadedVersion[]> {
    const bytes = await readIfExists(this.disk, this.path, FILE_BYTES_MAX)
    return bytes === null ? [] : parseVersions(bytes.toString(), this.path)
  }

  /** @throws StackError `ERR_ACCESS` if a newer version was loaded before */
  async refuseOlder(signed: SignedFiles): Promise<void> {
    const given = versionOf(signed)
    for (const last of await this.read()) {
      // A signature without a name could be an old one without its comment, so compare it by the name of the file.
      const isSame =
        last.name === given.name || (signed.claims.name === undefined && last.file === given.file)
      const order = compareVersions(given.version, last.version) || given.timestamp - last.timestamp
      if (isSame && order < 0 && last.digest !== given.digest)
        throw new StackError(
          'ERR_ACCESS',
          `${signed.file} (${describe(given)}) is older than the ${last.name} that this node loaded last (${describe(last)})`,
          {
            hint: 'to go back on purpose, use "putnext plumb --allow-older", or set modules.allowOlder in the node file',
          },
        )
    }
  }

  /** @param isOlderAllowed - lowers the remembered version if `signed` is older */
  record(signed: SignedFiles, isOlderAllowed: boolean): Promise<void> {
    const done = this.writing.then(async () => {
      const given = versionOf(signed)
      const all = await this.read()
      const last = all.find(({ name }) => name === given.name)
      const order =
        last === undefined
          ? 1
          : compareVersions(given.version, last.version) || given.timestamp - last.timestamp
      if ((order < 0 && !isOlderAllowed) || (order === 0 && last!.digest === given.digest)) return
      const loaded = [...all.filter(one => one !== last), given]
      if (loaded.length > NAMES_MAX)
        throw new StackError(
          'ERR_NO_BUFFERS',
          `${this.path} has the versions of ${NAMES_MAX} names, which is the most`,
          {
            hint: 'delete the names that are no longer in use from it',
          },
        )
      await this.disk.makeFolder(dirname(this.path))
      await replaceFile(this.disk, this.path, `${JSON.stringify({ format: FORMAT, loaded }, null, 2)}\n`)
    })
    this.writing = done.catch(() => {})
    return done
  }
}
