/** Gzip-compressed inputs. As in Hadoop, their names end in .gz, and one map task reads the whole file. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, rmSync, writeFileSync } from 'node:fs'
import { pipeline } from 'node:stream/promises'
import { StackError } from '../../../../../stack/base/errors.ts'
import { HostFileSource } from '../host/files.ts'
import type { BytesSource } from './bytes-source.ts'

const CHUNK_BYTES = 262_144

/**
 * Unpacks a gzip file into a temporary file, which is unlinked and disappears when the returned source is closed.
 * @param path - name of the file, for messages
 * @param location - a directory with enough space
 * @param onProgress - called with the number of bytes unpacked
 * @throws StackError `ERR_DAMAGED`; `ERR_NOT_FOUND` if gzip is not installed
 */
export async function gunzipSource(
  packed: BytesSource,
  path: string,
  location: string,
  onProgress: (bytes: number) => void = () => {},
): Promise<HostFileSource> {
  const output = openSync(location, 'wx+')
  rmSync(location)
  const program = spawn('gzip', ['-dc'])
  try {
    let problem = ''
    program.stderr.setEncoding('utf8').on('data', text => void (problem += text))
    const save = async (): Promise<void> => {
      for await (const bytes of program.stdout) {
        writeFileSync(output, bytes)
        onProgress(bytes.length)
      }
    }
    // If gzip stops reading, its exit code and message say why.
    const fed = pipeline(chunksOf(packed), program.stdin).then(
      () => true,
      () => false,
    )
    const [[code], isFed] = await Promise.all([once(program, 'close'), fed, save()])
    if (code === 0 && isFed) return new HostFileSource(output)
    throw new StackError(
      'ERR_DAMAGED',
      `${path} cannot be unpacked: ${problem.trim() || 'it was not read to its end'}`,
    )
  } catch (error) {
    program.kill('SIGKILL')
    program.stdout.destroy()
    closeSync(output)
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    throw new StackError('ERR_NOT_FOUND', `${path} cannot be unpacked: there is no gzip here`, {
      cause: error,
    })
  }
}

function* chunksOf(source: BytesSource): Generator<Buffer> {
  for (let position = 0; ;) {
    const chunk = Buffer.allocUnsafe(CHUNK_BYTES)
    const count = source.read(chunk, position)
    if (count === 0) return
    position += count
    yield chunk.subarray(0, count)
  }
}
