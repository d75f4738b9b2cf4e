/** Inputs in UTF-16, as Excel's "Unicode Text" and PowerShell's `>` write them. One map task converts and reads all of such a file. */
import { closeSync, openSync, rmSync, writeFileSync } from 'node:fs'
import { detectEncoding, notTextError } from '../../../../../stack/base/text/decode.ts'
import { HostFileSource } from '../host/files.ts'
import type { BytesSource } from './bytes-source.ts'

const CHUNK_BYTES = 1_048_576

/** @returns null unless the byte-order mark says UTF-16 */
export function detectUtf16(source: BytesSource): string | null {
  const start = Buffer.alloc(4)
  const encoding = detectEncoding(start.subarray(0, source.read(start, 0)))
  return encoding.startsWith('UTF-16') ? encoding : null
}

/**
 * @param path - where to create the temporary file, which is unlinked and disappears with the source
 * @throws StackError `ERR_BAD_CONFIG` if the bytes are invalid in that encoding
 */
export function asUtf8(
  source: BytesSource,
  name: string,
  encoding: string,
  path: string,
  onProgress: (bytes: number) => void,
): HostFileSource {
  const decoder = new TextDecoder(encoding, { fatal: true })
  const chunk = Buffer.allocUnsafe(CHUNK_BYTES)
  const output = openSync(path, 'wx+')
  rmSync(path)
  try {
    for (let position = 0, size = -1; size !== 0; position += size) {
      size = source.read(chunk, position)
      writeFileSync(output, decoder.decode(chunk.subarray(0, size), { stream: size > 0 }))
      onProgress(size)
    }
    return new HostFileSource(output)
  } catch (error) {
    closeSync(output)
    throw (error as NodeJS.ErrnoException).code === 'ERR_ENCODING_INVALID_ENCODED_DATA'
      ? notTextError(name)
      : error
  }
}
