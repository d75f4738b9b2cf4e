/** Gzip-compressed inputs. As in Hadoop, their names end in .gz, and one map task reads the whole file. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, fstatSync, openSync, rmSync } from 'node:fs'
import { StackError } from '../../../../stack/base/errors.ts'
import { HostFileSource } from '../host/files.ts'

/** Interval between progress checks, in ms. */
const REPORT_MS = 1_000

/**
 * Unpacks a gzip file into a temporary file, which is unlinked and disappears when the returned source is closed.
 * @param place - a directory with enough space
 * @param onProgress - called with the number of bytes unpacked
 * @throws StackError `ERR_DAMAGED`; `ERR_NOT_FOUND` if gzip is not installed
 */
export async function unpacked(
  path: string,
  place: string,
  onProgress: (bytes: number) => void = () => {},
): Promise<HostFileSource> {
  const input = openSync(path, 'r')
  const output = openSync(place, 'wx+')
  rmSync(place)
  let reported = 0
  const reporting = setInterval(() => {
    const { size } = fstatSync(output)
    if (size > reported) onProgress(size - reported)
    reported = size
  }, REPORT_MS)
  try {
    const program = spawn('gzip', ['-dc'], { stdio: [input, output, 'pipe'] })
    let problem = ''
    program.stderr!.setEncoding('utf8').on('data', text => void (problem += text))
    const [code] = (await once(program, 'close')) as [number | null]
    if (code !== 0) throw new StackError('ERR_DAMAGED', `${path} cannot be unpacked: ${problem.trim()}`)
    return new HostFileSource(output)
  } catch (error) {
    closeSync(output)
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    throw new StackError('ERR_NOT_FOUND', `${path} cannot be unpacked: there is no gzip here`, {
      cause: error,
    })
  } finally {
    clearInterval(reporting)
    closeSync(input)
  }
}
