/** The output of jobs' programs on this node, and their working directories. */
import { randomBytes } from 'node:crypto'
import { chmod, lstat, mkdir, open, readdir, rm, truncate, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { StackError } from '../../../../stack/base/errors.ts'
import { CHUNK_BYTES, Stream } from './jobs-types.ts'
import { EARLIER_RUNS_MAX, SEGMENT_BYTES } from './limits.ts'

/** One start (run) of a task. A task that is retried has several. */
export interface Start {
  readonly id: number
  readonly task: number
  readonly number: bigint
}

export interface OutputChunk {
  /** Offset of the data. Larger than the requested offset if that output is no longer kept. */
  readonly offset: number
  readonly bytes: Uint8Array
  /** True if this chunk ends the output that is stored so far. */
  readonly isEnd: boolean
}

const NAMES = { [Stream.STDOUT]: 'stdout', [Stream.STDERR]: 'stderr' } as const
/** Space that a healthy node has at least, in bytes. */
const PROBE_BYTES = 64 * 1024
/** Most bytes that are taken from the end of an output that has filled the disk. */
const FREED_BYTES = 1024 * 1024

export class Outputs {
  /** Called with the position of a reader that follows an output. */
  onFollowed: (path: string, reader: number, from: number) => void = () => {}
  readonly directory: string
  /** Names of the folders that {@link probeWrite} is using. */
  private readonly probeFolders = new Set<string>()
  /** Errors that have cut off outputs, by path. An entry lasts until its job is forgotten. */
  private readonly truncations = new Map<string, string>()

  constructor(directory: string) {
    this.directory = directory
  }

  private outputPath({ id, task, number }: Start): string {
    return join(this.directory, `${id}.${task}.${number}`)
  }

  /**
   * Creates a folder for the output, and one in which the program runs. Removes the oldest output of earlier starts on
   * this node.
   */
  async begin(start: Start): Promise<{ output: string; work: string }> {
    const output = this.outputPath(start)
    await mkdir(this.directory, { recursive: true, mode: 0o700 })
    const earlier = (await this.starts(start.id)).filter(({ task }) => task === start.task)
    for (const [index, one] of earlier.entries()) {
      const isOld = index < earlier.length - EARLIER_RUNS_MAX
      // Remove old starts entirely. Newer ones only lose the working directory that a dead node left behind.
      await removeTree(isOld ? this.outputPath(one) : join(this.outputPath(one), 'work'))
    }
    const work = join(output, 'work')
    await mkdir(work, { recursive: true, mode: 0o700 })
    return { output, work }
  }

  async end(start: Start): Promise<void> {
    await removeTree(join(this.outputPath(start), 'work'))
    for (const stream of [Stream.STDOUT, Stream.STDERR])
      if (this.truncationOf(start, stream) !== null) await this.shorten(start, stream).catch(() => {})
  }

  /** Cuts an output that has filled the disk a little earlier. Otherwise the node would stay full, and take no task. */
  private async shorten(start: Start, stream: Stream): Promise<void> {
    const location = this.outputPath(start)
    const paths = (await segmentsIn(location, stream)).map(segment =>
      join(location, `${NAMES[stream]}.${segment}`),
    )
    const sizes = await Promise.all(paths.map(async path => (await lstat(path)).size))
    let left = Math.min(FREED_BYTES, Math.floor(sizes.reduce((sum, size) => sum + size, 0) / 2))
    if (left < PROBE_BYTES) return
    for (const [at, path] of [...paths.entries()].reverse()) {
      if (sizes[at]! > left) return truncate(path, sizes[at]! - left)
      await rm(path)
      left -= sizes[at]!
    }
  }

  /** @throws the error that a task would get for its folder or its output */
  async probeWrite(): Promise<void> {
    const name = `trial.${randomBytes(8).toString('hex')}`
    const folder = join(this.directory, name)
    this.probeFolders.add(name)
    try {
      await mkdir(this.directory, { recursive: true, mode: 0o700 })
      await mkdir(folder)
      // Random bytes need their space on a file system that compresses, too.
      await writeFile(join(folder, 'data'), randomBytes(PROBE_BYTES))
    } finally {
      await removeTree(folder)
      this.probeFolders.delete(name)
    }
  }

  /** The starts of a job whose output this node has, in order. */
  async starts(id: number): Promise<Start[]> {
    const names = await readdir(this.directory).catch(() => [])
    return names
      .map(name => /^(\d+)\.(\d+)\.(\d+)$/.exec(name))
      .flatMap(match => (match === null ? [] : [match]))
      .map(([, job, task, number]) => ({ id: Number(job), task: Number(task), number: BigInt(number!) }))
      .filter(start => start.id === id)
      .sort((a, b) => a.task - b.task || (a.number < b.number ? -1 : 1))
  }

  /** Records that a reader has everything before `from` and will read more. The program pauses for such a reader. */
  recordReader(start: Start, stream: Stream, reader: number, from: number): void {
    this.onFollowed(join(this.outputPath(start), NAMES[stream]), reader, from)
  }

  markTruncated(path: string, problem: string): void {
    this.truncations.set(path, problem)
  }

  /** @returns the error after which the rest of an output was discarded; null if there was none */
  truncationOf(start: Start, stream: Stream): string | null {
    return this.truncations.get(join(this.outputPath(start), NAMES[stream])) ?? null
  }

  /** @throws StackError `ERR_NOT_FOUND` */
  async read(start: Start, stream: Stream, from: number): Promise<OutputChunk> {
    const path = this.outputPath(start)
    const segments = await segmentsIn(path, stream).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error
      throw new StackError('ERR_NOT_FOUND', `the output of job ${start.id} is not kept any more`)
    })
    const name = `${NAMES[stream]}.`
    const oldest = Math.min(...segments)
    if (segments.length === 0) return { offset: from, bytes: new Uint8Array(0), isEnd: true }
    const offset = Math.max(from, oldest * SEGMENT_BYTES)
    const segment = Math.floor(offset / SEGMENT_BYTES)
    const bytes = await readAt(join(path, name + segment), offset % SEGMENT_BYTES)
    const isLast = segment >= Math.max(...segments)
    if (bytes !== null) return { offset, bytes, isEnd: isLast && bytes.length < CHUNK_BYTES }
    if (isLast) return { offset, bytes: new Uint8Array(0), isEnd: true }
    // The file was removed, to make room for later output. The caller sees the gap in the offsets.
    return this.read(start, stream, (segment + 1) * SEGMENT_BYTES)
  }

  /** Removes the output of jobs that are no longer known. */
  async clean(known: (id: number) => boolean): Promise<void> {
    for (const path of this.truncations.keys())
      if (!known(Number.parseInt(basename(dirname(path)), 10))) this.truncations.delete(path)
    for (const name of await readdir(this.directory).catch(() => []))
      if (!this.probeFolders.has(name) && !known(Number.parseInt(name, 10)))
        await removeTree(join(this.directory, name))
  }
}

/** @returns the numbers of a stream's files, in ascending order */
async function segmentsIn(path: string, stream: Stream): Promise<number[]> {
  const name = `${NAMES[stream]}.`
  const names = (await readdir(path)).filter(one => one.startsWith(name))
  return names.map(one => Number(one.slice(name.length))).sort((a, b) => a - b)
}

/** Removes a folder as far as possible. The rest is tried again when its job is forgotten, and fails no task. */
async function removeTree(path: string): Promise<void> {
  const remove = (): Promise<void> => rm(path, { recursive: true, force: true })
  // Programs leave read-only folders, as Go does in its cache.
  await remove()
    .catch(() => makeWritable(Buffer.from(path)).then(remove))
    .catch(() => {})
}

/** Follows no symbolic link, because its target is not ours. @param path - bytes, since a name may not be UTF-8 */
async function makeWritable(path: Buffer): Promise<void> {
  if ((await lstat(path).catch(() => null))?.isDirectory() !== true) return
  await chmod(path, 0o700).catch(() => {})
  for (const name of await readdir(path, 'buffer').catch(() => []))
    await makeWritable(Buffer.concat([path, Buffer.from('/'), name]))
}

/** @returns null if the file does not exist */
async function readAt(path: string, offset: number): Promise<Uint8Array | null> {
  await using file = await open(path, 'r').catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error
    return null
  })
  if (file === null) return null
  const bytes = Buffer.allocUnsafe(CHUNK_BYTES)
  const { bytesRead } = await file.read(bytes, 0, bytes.length, offset)
  return bytes.subarray(0, bytesRead)
}
