/** Jobs of a cluster, as a program submits and follows them. */
import { randomBytes, randomInt } from 'node:crypto'
import { basename } from 'node:path'
import { type ErrorCode, StackError } from '../../base/errors.ts'
import { RpcClient, type SocketHost } from '../../rpc/index.ts'
import type { RpcCaller } from '../../rpc/stub-types.ts'
import { checkOptions, need } from '../../store/client/arguments.ts'
import { isOwnHost } from './access.ts'
import { hasJobEnded } from './job.ts'
import {
  FILES,
  type File,
  JobsV1Client,
  jobsV1Procedures,
  type KnownJob,
  type OutputPiece,
  type OutputQuestion,
  type Request,
  type Start,
  Stream,
  type Submitted,
} from './jobs-types.ts'
import { JOBS_PORT, SLOW_READER_MS, WAIT_MS_MAX } from './limits.ts'
import { accepted } from './refusals.ts'
import { type Sending, sendFile } from './send-file.ts'

export interface JobOptions {
  /** For people; that of the program by default. */
  readonly name?: string
  /** Paths of files here: the program finds them in its working directory, by their last names. */
  readonly files?: readonly string[]
  readonly environment?: Readonly<Record<string, string>>
  /** It runs once on each of so many nodes; 1 by default. */
  readonly nodes?: number
  /** Processors on each of them; 1 by default. */
  readonly cpus?: number
  /** Bytes on each of them. */
  readonly memory?: number
  /** How often it is tried again if it fails; 0 by default. */
  readonly retries?: number
  /** How long it may take. */
  readonly timeoutMs?: number
  /** Its sockets are those of the node, if it is a program for Node. */
  readonly onStack?: boolean
  /** You will read its output from the beginning, with {@link Jobs.output} and `follow`: its program waits for you before any of that is lost. */
  readonly isFollowed?: boolean
  /**
   * A key of your choice: submitting the same job with the same key again returns its existing number. A new key by
   * default.
   */
  readonly key?: string
  /** Told how far a file is, again and again: a large one takes its time. */
  readonly onSending?: (sending: Sending) => void
}

const OPTIONS = [
  'name',
  'files',
  'environment',
  'nodes',
  'cpus',
  'memory',
  'retries',
  'timeoutMs',
  'onStack',
  'isFollowed',
  'key',
  'onSending',
] as const

/** Something that a program of a job printed. */
export interface Printed {
  readonly task: number
  /** Number of the start that printed it: larger for a later one. */
  readonly number: bigint
  readonly stream: 'stdout' | 'stderr'
  readonly bytes: Uint8Array
  /** Bytes before these that are not kept any more. */
  readonly missing: number
}

export interface OutputOptions {
  /** All by default. */
  readonly task?: number
  /** Until the job has ended; by default only what is there. */
  readonly follow?: boolean
  readonly signal?: AbortSignal
}

export interface JobsConnectOptions {
  /** Address of any node of the cluster that accepts jobs. */
  readonly address: string
  readonly port?: number
}

const NAMES = { [Stream.STDOUT]: 'stdout', [Stream.STDERR]: 'stderr' } as const
const NAME_BYTES = 63
const READERS = 2 ** 32
const SENT_NOTHING: ReadonlySet<ErrorCode> = new Set([
  'ERR_CONN_REFUSED',
  'ERR_BAD_ARGUMENT',
  'ERR_NOT_FOUND',
])
/** Files are copied to a second node before a job is taken. */
const SUBMIT_MS = 600_000
const ANSWER_MS = 10_000

/** @throws StackError if no node accepts jobs at that address */
export async function connectJobs(host: SocketHost, options: JobsConnectOptions): Promise<Jobs> {
  checkOptions('connectJobs()', options, ['address', 'port'])
  const { address, port = JOBS_PORT } = options
  need(typeof address === 'string', 'connectJobs() needs an address', 'as in { address: "10.77.1.2" }')
  const { program, version } = jobsV1Procedures.submit
  const way = { address, port, program, version, transport: 'tcp', atMostOnce: true } as const
  const client = await RpcClient.connect(host, way)
  return new Jobs(client, () => client.close(), isOwnHost(address))
}

export class Jobs {
  private readonly api: JobsV1Client
  private readonly end: () => void
  private readonly isHere: boolean

  /**
   * @param caller - leads to a node that takes jobs; see {@link connectJobs}
   * @param isHere - it is on this machine: it reads files itself, which is faster
   */
  constructor(caller: RpcCaller, end: () => void = () => {}, isHere = false) {
    this.api = new JobsV1Client(caller)
    this.end = end
    this.isHere = isHere
  }

  close(): void {
    this.end()
  }

  /**
   * Has a program run as soon as there is room.
   * @returns the job's number
   * @throws StackError `ERR_BAD_ARGUMENT`, `ERR_NOT_FOUND` a file is not there, `ERR_PERMISSION`, `ERR_BUSY`
   */
  async submit(command: readonly string[], options: JobOptions = {}): Promise<number> {
    checkOptions('submit()', options, OPTIONS)
    const isCommand =
      Array.isArray(command) && command.length > 0 && command.every(word => typeof word === 'string')
    need(isCommand, 'submit() needs a command', 'submit(["sort", "words.txt"], { files: ["words.txt"] })')
    const { files: paths = [], environment = {}, nodes = 1, cpus = 1, memory = 0, retries = 0 } = options
    const { name = basename(command[0]!), timeoutMs = 0, onStack = false } = options
    for (const [what, value] of Object.entries({ nodes, cpus, memory, retries, timeoutMs }))
      need(
        Number.isSafeInteger(value) && value >= 0,
        `${what} is a whole number, not ${value}`,
        'leave it out',
      )
    const { key = randomBytes(16).toString('hex'), isFollowed = false } = options
    for (const [what, text] of Object.entries({ name, key }))
      need(
        Buffer.byteLength(text) <= NAME_BYTES,
        `a ${what} has at most ${NAME_BYTES} bytes`,
        'give a shorter one',
      )
    need(paths.length <= FILES, `a job has at most ${FILES} files`, 'pack them with tar, and send that')
    const twice = paths.find((path, at) => paths.findIndex(one => basename(one) === basename(path)) !== at)
    need(
      twice === undefined,
      `two files are named ${basename(twice ?? '')}`,
      'the program finds them by their last names: rename one',
    )
    const files: File[] = []
    const { onSending = () => {} } = options
    for (const path of paths) files.push(await sendFile(path, this.api, this.isHere, onSending))
    const order = {
      ...{ name, command, files, nodes, cpus, memory, retries, timeoutMs, onStack },
      environment: Object.entries(environment).map(([variable, value]) => ({ name: variable, value })),
    }
    return Number(accepted(await this.request({ key, order, isFollowed })).id)
  }

  private async request(request: Request): Promise<Submitted> {
    try {
      return await this.api.request(request, { timeoutMs: SUBMIT_MS })
    } catch (error) {
      if (!(error instanceof StackError) || SENT_NOTHING.has(error.code)) throw error
      throw new StackError(error.code, error.message, {
        cause: error,
        hint: `the job may run all the same: submit it again with the key ${request.key}, and it runs once`,
      })
    }
  }

  /** All that wait or run, and the latest that have ended. */
  async list(): Promise<KnownJob[]> {
    const found: KnownJob[] = []
    for (;;) {
      const { jobs } = accepted(await this.api.list(BigInt(found.at(-1)?.id ?? 0)))
      if (jobs.length === 0) return found
      found.push(...jobs)
    }
  }

  /** @throws StackError `ERR_NOT_FOUND` */
  async show(id: number): Promise<KnownJob> {
    return accepted(await this.api.show({ id, waitMs: 0 })).job
  }

  /** @returns the job when it has ended @throws StackError `ERR_NOT_FOUND`, and the signal's reason */
  async wait(id: number, signal?: AbortSignal): Promise<KnownJob> {
    for (;;) {
      signal?.throwIfAborted()
      const known = accepted(await this.api.show({ id, waitMs: WAIT_MS_MAX }, waiting(signal))).job
      if (hasJobEnded(known.job)) return known
    }
  }

  /**
   * Its programs are asked to end, and ended five seconds later.
   * @returns the job as it was before: if it had ended, it stays as it is
   * @throws StackError `ERR_NOT_FOUND`
   */
  async cancel(id: number): Promise<KnownJob> {
    const known = await this.show(id)
    if (!hasJobEnded(known.job)) accepted(await this.api.cancel(BigInt(id)))
    return known
  }

  /**
   * Reads the output of a job's programs.
   * @param onOutput - called with each part, in the order of its stream; the next part waits until it has returned
   */
  async output(
    id: number,
    onOutput: (printed: Printed) => unknown,
    options: OutputOptions = {},
  ): Promise<void> {
    checkOptions('output()', options, ['task', 'follow', 'signal'])
    const { job } = await this.show(id)
    const tasks = options.task === undefined ? [...job.tasks.keys()] : [options.task]
    const streams = tasks.flatMap(task => [Stream.STDOUT, Stream.STDERR].map(stream => ({ task, stream })))
    await Promise.all(streams.map(each => this.follow(id, each, onOutput, options)))
  }

  /** Starts of its tasks before the last ones whose output is still there: programs that failed, or whose node died. */
  async earlier(id: number): Promise<readonly Start[]> {
    return accepted(await this.api.earlier({ id, isOwn: false })).starts
  }

  /**
   * Reads the output of one start.
   * @param onOutput - as for {@link output}
   */
  async outputOf(id: number, start: Start, onOutput: (printed: Printed) => unknown): Promise<void> {
    for (const stream of [Stream.STDOUT, Stream.STDERR]) await this.restOf(id, start, stream, 0, onOutput)
  }

  private async restOf(
    id: number,
    { task, node, number }: Start,
    stream: Stream,
    from: number,
    onOutput: (printed: Printed) => unknown,
  ): Promise<void> {
    for (let offset = from; ; ) {
      const output = { id, task, number, stream, offset, waitMs: 0, reader: 0 }
      const { piece } = accepted(await this.api.earlierOutput({ node, output }))
      const { bytes } = piece
      if (bytes.length === 0) return
      await onOutput({ task, number, stream: NAMES[stream], bytes, missing: piece.offset - offset })
      offset = piece.offset + bytes.length
    }
  }

  private async follow(
    id: number,
    { task, stream }: { readonly task: number; readonly stream: Stream },
    onOutput: (printed: Printed) => unknown,
    { follow = false, signal }: OutputOptions,
  ): Promise<void> {
    const waitMs = follow ? WAIT_MS_MAX : 0
    const reader = follow ? randomInt(1, READERS) : 0
    let number = 0n
    let offset = 0
    let coming: Promise<OutputPiece>
    const ask = (): void => {
      const question = { id, task, number, stream, offset, waitMs, reader }
      coming = this.api.output(question, waiting(signal)).then(answer => accepted(answer).piece)
      // It is looked at when what came before is written.
      coming.catch(() => {})
    }
    for (ask(); signal?.aborted !== true; ) {
      const piece = await coming!
      const { bytes } = piece
      const before = { task, stream, number, offset }
      const isAnew = piece.number !== number
      const missing = piece.offset - (isAnew ? 0 : offset)
      number = piece.number
      if (bytes.length > 0) offset = piece.offset + bytes.length
      else if (isAnew) offset = 0
      const isLast = piece.isEnd || (!follow && bytes.length === 0)
      if (!isLast) ask()
      // A program waits for a follower only as long as the follower keeps polling.
      const asking = follow && !isLast ? setInterval(ask, SLOW_READER_MS) : undefined
      try {
        if (isAnew && before.number !== 0n) await this.restBefore(id, before, number, onOutput)
        if (bytes.length > 0) await onOutput({ task, number, stream: NAMES[stream], bytes, missing })
      } finally {
        clearInterval(asking)
      }
      if (isLast) return
    }
  }

  /** A task was started again before all was read that it had printed. */
  private async restBefore(
    id: number,
    { task, stream, number, offset }: Pick<OutputQuestion, 'task' | 'stream' | 'number' | 'offset'>,
    now: bigint,
    onOutput: (printed: Printed) => unknown,
  ): Promise<void> {
    for (const start of await this.earlier(id))
      if (start.task === task && start.number >= number && start.number < now)
        await this.restOf(id, start, stream, start.number === number ? offset : 0, onOutput)
  }
}

const waiting = (signal?: AbortSignal) => ({
  ...{ timeoutMs: WAIT_MS_MAX + ANSWER_MS, stepsAside: true },
  ...(signal === undefined ? {} : { signal }),
})
