/** Reads the files that users write, with a bound on their length and errors that say what to do. */

import { closeSync, existsSync, openSync, readSync } from 'node:fs'
import { isAbsolute } from 'node:path'
import { StackError } from '../../base/errors.ts'
import { decodeText } from '../../base/text/decode.ts'
import { exactBytesText } from '../../base/text/quantities.ts'
import { PACKAGE_ROOT, packagePath } from '../package-path.ts'

export interface TextFileOptions {
  /** Longer files are refused; 1 MiB by default. */
  readonly maxBytes?: number
}

export const TEXT_BYTES_MAX = 1024 * 1024
/** Bytes per read. */
const CHUNK_BYTES = 64 * 1024

/**
 * Reads a whole text file, whose lines then end with LF or CRLF. Also safe for pipes and endless devices.
 * @throws StackError `ERR_NOT_FOUND`, `ERR_ACCESS` if it cannot be read, `ERR_BAD_CONFIG` if it is too long or no text
 */
export function readTextFile(file: string, options: TextFileOptions = {}): string {
  // An editor shows a CR as a line end. Unless our parsers do too, a comment silently hides the rules after it.
  return decodeText(readFileBytes(file, options), file).replace(/\r(?!\n)/g, '\n')
}

/** Like {@link readTextFile}, for a file that may be binary. */
export function readFileBytes(file: string, options: TextFileOptions = {}): Buffer {
  const maxBytes = options.maxBytes ?? TEXT_BYTES_MAX
  let bytes: Buffer | null
  try {
    bytes = readBounded(file, maxBytes)
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException
    if (code === 'ENOENT' || code === 'ENOTDIR') {
      // Also look in the package, because example paths are written relative to the root of a git clone.
      const brought = !isAbsolute(file) && existsSync(`${PACKAGE_ROOT}${file}`)
      const hint = brought ? { hint: `the package includes ${packagePath(file)}` } : similarFileHint(file)
      throw new StackError('ERR_NOT_FOUND', `there is no file ${file}`, { cause, ...hint })
    }
    if (code === 'EISDIR')
      throw new StackError('ERR_NOT_FOUND', `${file} is a directory`, { cause, ...similarFileHint(file) })
    throw new StackError('ERR_ACCESS', `cannot read ${file} (${code})`, { cause })
  }
  if (bytes !== null) return bytes
  throw new StackError('ERR_BAD_CONFIG', `${file} is too long: the limit is ${exactBytesText(maxBytes)}`)
}

/** Extensions of user-written files. */
const EXTENSIONS = ['.yaml', '.yml', '.json', '.jsonl', '.x']

/**
 * Suggests an existing file that differs from `file` only in its extension, such as `shop.yaml` for `shop` or
 * `shop.yml`.
 */
export function similarFileHint(file: string): { readonly hint?: string } {
  const stem = file.replace(/\.\w*$|\/$/, '')
  const found = EXTENSIONS.map(extension => stem + extension).find(name => name !== file && existsSync(name))
  return found === undefined ? {} : { hint: `did you mean "${found}"?` }
}

/** @returns null if there is more than `maxBytes` */
function readBounded(file: string, maxBytes: number): Buffer | null {
  const fd = openSync(file, 'r')
  try {
    const parts: Buffer[] = []
    for (let size = 0; size <= maxBytes;) {
      const part = Buffer.allocUnsafe(CHUNK_BYTES)
      const got = readSync(fd, part, 0, part.length, null)
      if (got === 0) return Buffer.concat(parts, size)
      parts.push(part.subarray(0, got))
      size += got
    }
    return null
  } finally {
    closeSync(fd)
  }
}
