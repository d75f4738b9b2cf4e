/** The output of jobs' programs on this node, and their working directories. */
import { mkdir, open, readdir, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { StackError } from '../../../stack/base/errors.ts'
import { PIECE_BYTES, Stream } from './jobs-types.ts'
import { EARLIER_MAX, SEGMENT_BYTES } from './limits.ts'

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
  /** Whether the program has ended and this is its last output. */
  readonly isEnd: boolean
}

const NAMES = { [Stream.STDOUT]: 'stdout', [Stream.STDERR]: 'stderr' } as const
/** Name of the marker file written when the output is complete. */
const ENDED = 'ended'

export class Outputs {
  /** Called with the position of a reader that follows an output. */
  onFollowed: (path: string, reader: number, from: number) => void = () => {}
  private readonly directory: string

  constructor(directory: string) {
    this.directory = directory
  }

  private place({ id, task, number }: Start): string {
    return join(this.directory, `${id}.${task}.${number}`)
  }

  /**
   * Creates a folder for the output, and one in which the program runs. Removes the oldest output of earlier starts on
   * this node.
   */
  async begin(start: Start): Promise<{ output: string; work: string }> {
    const output = this.place(start)
    await mkdir(this.directory, { recursive: true, mode: 0o700 })
    const earlier = (await this.starts(start.id)).filter(({ task }) => task === start.task)
    for (const [index, one] of earlier.entries()) {
      const isOld = index < earlier.length - EARLIER_MAX
      // Remove old starts entirely. Newer ones only lose the working directory that a dead node left behind.
      await rm(isOld ? this.place(one) : join(this.place(one), 'work'), { recursive: true, force: true })
    }
    const work = join(output, 'work')
    await mkdir(work, { recursive: true, mode: 0o700 })
    return { output, work }
  }

  async end(start: Start): Promise<void> {
    const place = this.place(start)
    await rm(join(place, 'work'), { recursive: true, force: true })
    await writeFile(join(place, ENDED), '')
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
  followed(start: Start, stream: Stream, reader: number, from: number): void {
    this.onFollowed(join(this.place(start), NAMES[stream]), reader, from)
  }

  /** @throws StackError `ERR_NOT_FOUND` */
  async read(start: Start, stream: Stream, from: number): Promise<OutputChunk> {
    const place = this.place(start)
    // Check for the end marker first: if it exists, all output is already written.
    const isEnded = await stat(join(place, ENDED)).then(
      () => true,
      () => false,
    )
    const names = await readdir(place).catch(() => {
      throw new StackError('ERR_NOT_FOUND', `the output of job ${start.id} is not kept any more`)
    })
    const name = `${NAMES[stream]}.`
    const segments = names.filter(one => one.startsWith(name)).map(one => Number(one.slice(name.length)))
    const oldest = Math.min(...segments)
    if (segments.length === 0) return { offset: from, bytes: new Uint8Array(0), isEnd: isEnded }
    const offset = Math.max(from, oldest * SEGMENT_BYTES)
    const segment = Math.floor(offset / SEGMENT_BYTES)
    const bytes = await readAt(join(place, name + segment), offset % SEGMENT_BYTES)
    const isLast = segment >= Math.max(...segments)
    return { offset, bytes, isEnd: isEnded && isLast && bytes.length < PIECE_BYTES }
  }

  /** Removes the output of jobs that are no longer known. */
  async clean(known: (id: number) => boolean): Promise<void> {
    for (const name of await readdir(this.directory).catch(() => []))
      if (!known(Number.parseInt(name, 10)))
        await rm(join(this.directory, name), { recursive: true, force: true })
  }
}

async function readAt(path: string, offset: number): Promise<Uint8Array> {
  const file = await open(path, 'r').catch(() => null)
  // The file was just deleted, or not yet created.
  if (file === null) return new Uint8Array(0)
  try {
    const bytes = Buffer.allocUnsafe(PIECE_BYTES)
    const { bytesRead } = await file.read(bytes, 0, bytes.length, offset)
    return bytes.subarray(0, bytesRead)
  } finally {
    await file.close()
  }
}
