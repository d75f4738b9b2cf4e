/** Expands a job's inputs into files, and produces notices about them for the user. */

import { isUtf8 } from 'node:buffer'
import { readdirSync, type Stats, statSync } from 'node:fs'
import { join } from 'node:path'
import { StackError } from '../../../../../stack/base/errors.ts'
import { detectEncoding } from '../../../../../stack/base/text/decode.ts'
import { HostFileSource } from '../host/files.ts'
import { type InputFile, isCompressed } from './splits.ts'

/** Bytes at the start of each file by which its kind is judged. */
const SAMPLE_BYTES = 16_384

/** An entry of an input's directory that the job does not read. */
export interface LeftOut {
  readonly path: string
  /** `name`: the name begins with a dot or an underscore. `special`: a pipe, a device, or a dangling link. */
  readonly reason: 'folder' | 'name' | 'special'
}

/** Options of `jobSpec` that say how it finds the files of its inputs. */
export interface InputOptions {
  /** Whether folders within an input's directory are read, too. */
  readonly recursive?: boolean | undefined
  /** Called for each entry that is not read, unless it is an empty file such as `_SUCCESS`. */
  readonly onLeftOut?: ((entry: LeftOut) => void) | undefined
}

/** @throws StackError `ERR_NOT_FOUND`, `ERR_BAD_ARGUMENT` */
export function filesOf(path: string, options: InputOptions): InputFile[] {
  const found = statSync(path, { throwIfNoEntry: false })
  if (found === undefined) throw new StackError('ERR_NOT_FOUND', `there is no file ${path}`)
  if (found.isDirectory()) return filesIn(path, options, [found])
  if (found.isFile() || path === '/dev/null') return [{ path, size: found.size }]
  throw new StackError(
    'ERR_BAD_ARGUMENT',
    `${path} is a pipe or a device, which workers cannot read in parts`,
    {
      hint: 'save it to a file first',
    },
  )
}

/**
 * Lists a directory's input files. As in Hadoop, names that begin with a dot or an underscore are skipped.
 * @param above - the ancestor directories, to detect symlink loops
 */
function filesIn(directory: string, options: InputOptions, above: readonly Stats[]): InputFile[] {
  return readdirSync(directory)
    .toSorted()
    .flatMap(name => {
      const path = join(directory, name)
      const found = statSync(path, { throwIfNoEntry: false })
      const skip = (reason: LeftOut['reason']): [] => {
        if (found?.isFile() !== true || found.size > 0) options.onLeftOut?.({ path, reason })
        return []
      }
      if (/^[._]/.test(name)) return skip('name')
      if (found?.isFile() === true) return [{ path, size: found.size }]
      if (found?.isDirectory() !== true) return skip('special')
      if (options.recursive !== true) return skip('folder')
      if (above.some(({ dev, ino }) => dev === found.dev && ino === found.ino)) return []
      return filesIn(path, options, [...above, found])
    })
}

/**
 * Classifies a file by its first bytes. Files that cannot be read here count as text: their task will report the error.
 */
export function kindOf(file: InputFile): 'text' | 'not-utf-8' | 'binary' {
  if (isCompressed(file)) return 'text'
  const sample = Buffer.alloc(SAMPLE_BYTES)
  let bytes: Buffer
  try {
    const source = new HostFileSource(file.path)
    bytes = sample.subarray(0, source.read(sample, 0))
    source.close()
  } catch {
    return 'text'
  }
  if (detectEncoding(bytes) !== 'UTF-8') return 'text'
  if (bytes.includes(0)) return 'binary'
  // The sample may end within a character.
  const end = bytes.length < SAMPLE_BYTES ? bytes.length : bytes.findLastIndex(byte => byte < 0x80) + 1
  return isUtf8(bytes.subarray(0, end)) ? 'text' : 'not-utf-8'
}
