/** Reads a recording, plain or gzipped. */
import { closeSync, createReadStream, openSync, readSync, statSync } from 'node:fs'
import { basename } from 'node:path'
import { pipeline, type Readable } from 'node:stream'
import { constants, createGunzip } from 'node:zlib'
import type { TimelineEntry } from '../../node/watch/entries.ts'
import { StackError } from '../../stack/base/errors.ts'
import { counted } from '../../stack/base/text/quantities.ts'
import { readEntry, readHeader } from '../timeline/recording.ts'
import type { Feed } from './feed.ts'
import { readLineBatches } from './lines.ts'

const GZIP_START = '\x1f\x8b'
const PLAIN_START = '{"format"'

export interface RecordingListener {
  /** @param share - of the file that is read, from 0 to 1 */
  onProgress(share: number): void
  warn(text: string): void
  /** Called at the end of a recording that was not closed. */
  onIncomplete?(text: string): void
}

/** @returns the first bytes of a file; none if it cannot be read */
function readMagic(path: string): string {
  const bytes = Buffer.alloc(PLAIN_START.length)
  let fd = -1
  try {
    fd = openSync(path, 'r')
    return bytes.toString('latin1', 0, readSync(fd, bytes, 0, bytes.length, 0))
  } catch {
    return ''
  } finally {
    if (fd >= 0) closeSync(fd)
  }
}

export const isRecording = (path: string): boolean =>
  /\.(?:jsonl|gz)$/.test(path) || [GZIP_START, PLAIN_START].some(start => readMagic(path).startsWith(start))

/** @throws StackError `ERR_BAD_ARGUMENT` if the file is no recording */
export async function recordingFeed(path: string, listener: RecordingListener): Promise<Feed> {
  const file = createReadStream(path)
  // With this flush, a file that is cut off just ends.
  const unzip = (): Readable =>
    pipeline(file, createGunzip({ finishFlush: constants.Z_SYNC_FLUSH }), () => {})
  const chunks = readLineBatches(
    readMagic(path).startsWith(GZIP_START) ? unzip() : file,
    line => readEntry(line) !== null || (line.startsWith(PLAIN_START) && line.endsWith('}}')),
  )
  const refuse = (reason: string): never => {
    throw new StackError('ERR_BAD_ARGUMENT', `${path} cannot be shown: ${reason}`, {
      hint: 'make a recording with: putnext lab record LAB -o FILE',
    })
  }
  const first = await chunks.next().catch((error: Error) => refuse(error.message))
  const [header, ...early] = first.done ? refuse('it has no whole line') : first.value
  const fileBytes = statSync(path).size
  const outline = readHeader(header!)
  const nodes = new Set(outline.nodes.map(({ name }) => name))
  const belongsToLab = (entry: TimelineEntry | null): entry is TimelineEntry =>
    entry !== null && (!('node' in entry) || nodes.has(entry.node))
  const read = { share: 0, flaws: [] as string[] }
  const warn = (text: string): void => {
    read.flaws.push(text)
    listener.warn(text)
  }
  return {
    read,
    outline,
    origin: `recording ${basename(path)}`,
    controls: null,
    async run(sink, signal) {
      let bad = 0
      for (let lines: readonly string[] | undefined = early; lines !== undefined && !signal.aborted;) {
        const entries = lines.map(readEntry).filter(belongsToLab)
        bad += lines.length - entries.length
        sink(entries)
        read.share = Math.min(1, file.bytesRead / fileBytes)
        listener.onProgress(read.share)
        lines = await chunks.next().then(
          next => {
            if (next.value === false) {
              const text = `${path} is incomplete: it was cut off, or is still being recorded`
              read.flaws.push(text)
              listener.onIncomplete?.(text)
            }
            return next.done ? undefined : next.value
          },
          (error: Error) => void warn(`the rest of ${path} is damaged: ${error.message}`),
        )
      }
      await chunks.return(true)
      if (bad > 0) warn(`${path}: left out ${counted(bad, 'line')} without an entry of this lab`)
    },
  }
}
