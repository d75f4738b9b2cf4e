/** Jobs of a cluster, as a program submits and follows them. */

import { randomBytes, randomInt } from 'node:crypto'
import { setMaxListeners } from 'node:events'
import { basename } from 'node:path'
import { checkedClient } from '../../../../distributed/rpc/client/checked-client.ts'
import type { SocketHost } from '../../../../distributed/rpc/index.ts'
import { RpcError } from '../../../../distributed/rpc/outcome.ts'
import type { RpcCaller } from '../../../../distributed/rpc/stub-types.ts'
import { checkOptions, requireArgument } from '../../../../distributed/store/client/arguments.ts'
import { rethrowAsNotRun } from '../../../../distributed/store/client/unanswered.ts'
import { type ErrorCode, StackError } from '../../../../stack/base/errors.ts'
import { isOwnHost } from './access.ts'
import { HOST_NETWORK_VARIABLE, hasJobEnded, OUTPUT_LOST } from './job.ts'
import {
  FILES,
  type File,
  JobsV1Client,
  jobsV1Procedures,
  type OutputChunk,
  type OutputRequest,
  type Request,
  type Start,
  Stream,
} from './jobs-types.ts'
import { JOBS_PORT, SLOW_READER_MS, WAIT_MS_MAX } from './limits.ts'
import { pinFirstCluster } from './own-cluster.ts'
import { accepted } from './refusals.ts'
import { type Sending, sendFile } from './send-file.ts'
import { type JobReport, JobSurveys, type JobsOverview, waiting } from './surveys.ts'

/** Options of {@link Jobs.submit}. */
export interface JobOptions {
  /** Display name. Default: the program's name. */
  readonly name?: string
  /** Paths of local files. The program finds them in its working directory, under their base names. */
  readonly files?: readonly string[]
  /** Environment variables of the program. */
  readonly environment?: Readonly<Record<string, string>>
  /** Number of nodes on which the program runs, once on each. Default: 1. */
  readonly nodes?: number
  /** Processors per node. Default: 1. */
  readonly cpus?: number
  /** Memory per node, in bytes. */
  readonly memory?: number
  /** Number of retries after a failure. Default: 0. */
  readonly retries?: number
  /** Time limit, in ms. */
  readonly timeoutMs?: number
  /** Whether a Node.js program uses the sockets of the node's stack. Other programs then cannot go around the node. */
  readonly onStack?: boolean
  /** With `onStack`: lets programs other than Node.js use the network of the node's machine. */
  readonly hostNetwork?: boolean
  /**
   * Set this if you will read the output from the start, with {@link Jobs.output} and `follow`. The program then pauses
   * rather than lose output.
   */
  readonly isFollowed?: boolean
  /**
   * A key of your choice: submitting the same job with the same key again returns its existing number. A new key by
   * default.
   */
  readonly key?: string
  /** Called repeatedly with the progress of a file upload. */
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
  'hostNetwork',
  'isFollowed',
  'key',
  'onSending',
] as const

/** A chunk of a job's output. */
export interface Printed {
  readonly task: number
  /** Identifies the start (run) of the task that printed this chunk. Later starts have larger numbers. */
  readonly number: bigint
  readonly stream: 'stdout' | 'stderr'
  readonly bytes: Uint8Array
  /** Number of bytes before this chunk that are no longer kept. */
  readonly missing: number
}

/** Selects the output of a job that {@link Jobs.output} reads. */
export interface OutputOptions {
  /** The task whose output to read. Default: all tasks. */
  readonly task?: number
  /** Whether to keep reading until the job ends. Default: only the existing output. */
  readonly follow?: boolean
  readonly signal?: AbortSignal
}

/** Options of {@link connectJobs}. */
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
/** Refusals that every copy of a call gets. */
const NEVER_ACCEPTED: ReadonlySet<ErrorCode> = new Set(['ERR_BAD_ARGUMENT', 'ERR_MSG_TOO_LONG'])
/** Timeout for submitting, in ms. Long, because files are copied to a second node before a job is accepted. */
const SUBMIT_MS = 600_000

/**
 * Connects to the job service of a cluster. Any node that accepts jobs will do. If its address later belongs to another
 * cluster, calls fail with `ERR_NOT_FOUND`.
 * @throws StackError if no node accepts jobs at that address
 * @example
 * ```js
 * import { mkdtempSync, rmSync } from 'node:fs'
 * import { connectJobs } from 'putnext/jobs'
 * import { Node, checkNodeConfig } from 'putnext/node'
 *
 * const directory = mkdtempSync('/tmp/jobs-')
 * const services = {
 *   store: { directory: 'store' },
 *   member: { cluster: 'school' },
 *   jobs: { directory: 'jobs', cpus: 2 },
 * }
 * const node = await Node.start(checkNodeConfig({ version: 1, name: 'n1', services }), { directory })
 * node.loop.hold()
 * const jobs = await connectJobs(node, { address: '127.0.0.1' })
 * const id = await jobs.submit(['sh', '-c', 'echo $GREETING; exit 3'], { environment: { GREETING: 'hello' } })
 * await jobs.output(id, ({ bytes }) => process.stdout.write(bytes), { follow: true })
 * const { job } = await jobs.wait(id)
 * console.log(job.tasks[0].node, job.tasks[0].exitCode)
 * jobs.close()
 * await node.close()
 * rmSync(directory, { recursive: true })
 * ```
 * Output:
 * ```text
 * hello
 * n1 3
 * ```
 */
export async function connectJobs(host: SocketHost, options: JobsConnectOptions): Promise<Jobs> {
  checkOptions('connectJobs()', options, ['address', 'port'])
  const { address, port = JOBS_PORT } = options
  requireArgument(
    typeof address === 'string',
    'connectJobs() needs an address',
    'as in { address: "10.77.1.2" }',
  )
  const { program, version } = jobsV1Procedures.submit
  const endpoint = { address, port, program, version, atMostOnce: true, serverRule: 'jobs' } as const
  const check = pinFirstCluster()
  let connections = 0
  const client = checkedClient(host, endpoint, async node => {
    await check(node)
    connections++
  })
  await client.ready().catch(error => {
    // The node was reached, and has refused this caller.
    throw error.code === 'ERR_PERMISSION' && error.cause instanceof StackError ? error.cause : error
  })
  return new Jobs(
    client,
    () => client.close(),
    isOwnHost(address),
    () => connections,
  )
}

/**
 * A client of a cluster's job service. It submits, lists and cancels jobs, and reads their output. {@link connectJobs}
 * returns one.
 *
 * A node tests its directory every five seconds, or every second while it is unhealthy. If the test passes and it still
 * fails tasks, it pauses for up to 30 seconds each time. A program's failure counts as the node's if the disk is still
 * full after the program's files are removed. A task avoids a node that has failed it twice, unless no other can run
 * it.
 */
export class Jobs {
  private readonly api: JobsV1Client
  private readonly end: () => void
  private readonly isLocal: boolean
  private readonly connections: () => number
  private readonly surveys: JobSurveys

  /**
   * @param caller - connection to a node that accepts jobs; see {@link connectJobs}
   * @param isHere - the node is on this machine, so it can read files directly, which is faster
   * @param connections - counts the connections of `caller`, which sends a call again on each new one
   * @internal
   */
  constructor(caller: RpcCaller, end: () => void = () => {}, isHere = false, connections = (): number => 0) {
    this.api = new JobsV1Client(caller)
    this.surveys = new JobSurveys(this.api)
    this.connections = connections
    this.end = end
    this.isLocal = isHere
  }

  /** Closes the connection. Submitted jobs keep running. */
  close(): void {
    this.end()
  }

  /**
   * Submits a program, to run as soon as there is capacity.
   *
   * The command and its environment may have 64 KiB. A node deletes a file after it has been unused for ten minutes.
   * @returns the job's number
   * @throws StackError `ERR_BAD_ARGUMENT`, `ERR_NOT_FOUND` if a file is missing, `ERR_PERMISSION`, `ERR_BUSY`. If its
   * `mayHaveRun` is true, the job may have been accepted, and the hint names the key with which to submit it again
   */
  async submit(command: readonly string[], options: JobOptions = {}): Promise<number> {
    checkOptions('submit()', options, OPTIONS)
    const isCommand =
      Array.isArray(command) && command.length > 0 && command.every(word => typeof word === 'string')
    requireArgument(
      isCommand,
      'submit() needs a command',
      'submit(["sort", "words.txt"], { files: ["words.txt"] })',
    )
    const { files: paths = [], environment = {}, nodes = 1, cpus = 1, memory = 0, retries = 0 } = options
    const { name = basename(command[0]!), timeoutMs = 0, onStack = false } = options
    for (const [label, value] of Object.entries({ nodes, cpus, memory, retries, timeoutMs }))
      requireArgument(
        Number.isSafeInteger(value) && value >= 0,
        `${label} is a whole number, not ${value}`,
        'leave it out',
      )
    const { isFollowed = false, hostNetwork = false } = options
    const variables = { ...environment, ...(onStack && hostNetwork && { [HOST_NETWORK_VARIABLE]: '1' }) }
    const key = options.key || randomBytes(16).toString('hex')
    requireArgument(
      !/\p{Surrogate}/u.test(key),
      'a key has half of a character',
      'do not cut text within a surrogate pair',
    )
    for (const [label, text] of Object.entries({ name, key }))
      requireArgument(
        Buffer.byteLength(text) <= NAME_BYTES,
        `a ${label} has at most ${NAME_BYTES} bytes`,
        'give a shorter one',
      )
    requireArgument(
      paths.length <= FILES,
      `a job has at most ${FILES} files`,
      'pack them with tar, and send that',
    )
    const twice = paths.find((path, at) => paths.findIndex(one => basename(one) === basename(path)) !== at)
    requireArgument(
      twice === undefined,
      `two files are named ${basename(twice ?? '')}`,
      'the program sees only their base names: rename one',
    )
    const files: File[] = []
    const { onSending = () => {} } = options
    for (const path of paths)
      files.push(await sendFile(path, this.api, this.isLocal, onSending).catch(rethrowAsNotRun))
    const order = {
      name,
      command,
      files,
      nodes,
      cpus,
      memory,
      retries,
      timeoutMs,
      onStack,
      environment: Object.entries(variables).map(([variable, value]) => ({ name: variable, value })),
    }
    const request: Request = { key, order, isFollowed }
    const { id } = await this.change(
      () => this.api.request(request, { timeoutMs: SUBMIT_MS }),
      `the job may have been accepted anyway: submit it again with the key ${key}, and it runs once`,
    )
    return Number(id)
  }

  /** Makes a call that changes jobs. @param hint - the remedy if its outcome is unknown */
  private async change<T extends { readonly isDone: boolean }>(call: () => Promise<T>, hint: string) {
    const before = this.connections()
    let isAnswered = false
    try {
      const answer = await call()
      isAnswered = true
      return accepted(answer)
    } catch (error) {
      if (!(error instanceof StackError)) throw error
      // A refusal says nothing about a copy of the call that an earlier connection carried.
      const isRepeated = this.connections() !== before && !NEVER_ACCEPTED.has(error.code)
      if (!(isAnswered ? error.mayHaveRun || isRepeated : isInDoubt(error))) throw error
      throw new StackError(error.code, error.message, { cause: error, mayHaveRun: true, hint })
    }
  }

  /**
   * Lists all waiting and running jobs, and the most recently finished ones.
   * @throws StackError `ERR_NOT_CONNECTED` if the node is cut off from its store, and knows no job
   */
  async list(): Promise<JobReport[]> {
    const { jobs, mayBeOld } = await this.overview()
    if (jobs.length > 0 || !mayBeOld) return [...jobs]
    throw new StackError('ERR_NOT_CONNECTED', 'the node knows no job, but its store does not answer', {
      hint: 'ask another node',
    })
  }

  /** Lists the jobs as {@link list} does, with the nodes that cannot run tasks at present. */
  overview(): Promise<JobsOverview> {
    return this.surveys.all()
  }

  /**
   * Returns the current state of a job.
   * @throws StackError `ERR_NOT_FOUND`; `ERR_NOT_CONNECTED` if the node is cut off, and does not know the job
   */
  show(id: number): Promise<JobReport> {
    return this.surveys.one(id, 0)
  }

  /**
   * Waits until a job has ended.
   * @returns the job when it has ended
   * @throws StackError as {@link show}, and the signal's reason
   */
  async wait(id: number, signal?: AbortSignal): Promise<JobReport> {
    for (;;) {
      signal?.throwIfAborted()
      const known = await this.surveys.one(id, WAIT_MS_MAX, signal)
      if (hasJobEnded(known.job)) return known
    }
  }

  /**
   * Cancels a job. Its programs are asked to stop, and killed five seconds later.
   * @returns the job as it was before; a finished job is unchanged
   * @throws StackError as {@link show}. If its `mayHaveRun` is true, the job may have been cancelled
   */
  async cancel(id: number): Promise<JobReport> {
    const known = await this.show(id).catch(rethrowAsNotRun)
    if (hasJobEnded(known.job)) return known
    await this.change(() => this.api.cancel(BigInt(id)), `job ${id} may have been cancelled: cancel it again`)
    // The job may have finished between the two calls.
    const now = await this.show(id).catch(() => known)
    return hasJobEnded(now.job) && now.job.cancelled === '' ? now : known
  }

  /**
   * Reads the output of a job's programs. While you read with `follow`, a program pauses whenever it is 8 MiB ahead of
   * you. If a task restarts, its output starts again with a larger `number`.
   *
   * A reader that stops for 10 s counts as gone, and may miss output. Output that the node has not stored 10 s after
   * the program's end counts as lost. If the output has filled the disk, the node drops up to 1 MiB from its end.
   * @param onOutput - called with each part, in the order of its stream; the next part waits until it has returned
   * @throws StackError `ERR_DAMAGED` after the last part, if a node could not store all of the output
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
    // After a failure the other streams stop too: the caller could not get further exceptions from `onOutput`.
    const failure = new AbortController()
    const signal = AbortSignal.any([
      failure.signal,
      ...(options.signal === undefined ? [] : [options.signal]),
    ])
    setMaxListeners(0, signal)
    const print = (printed: Printed): unknown => failure.signal.aborted || onOutput(printed)
    await Promise.all(streams.map(each => this.follow(id, each, print, { ...options, signal }))).catch(
      error => {
        failure.abort()
        throw error
      },
    )
    if (options.signal?.aborted) return
    const ended = hasJobEnded(job) ? job : (await this.show(id)).job
    const cut = tasks.find(task => ended.tasks[task]!.trouble.includes(OUTPUT_LOST))
    if (cut === undefined) return
    const { node, trouble: problem } = ended.tasks[cut]!
    throw new StackError('ERR_DAMAGED', `task ${cut} of job ${id} on ${node}: ${problem}`, {
      hint: `make room on the disk of ${node}, and submit the job again if you need its output`,
    })
  }

  /** Lists earlier starts of the job's tasks whose output is still kept: programs that failed, or whose node died. */
  async earlier(id: number): Promise<readonly Start[]> {
    return accepted(await this.api.earlier({ id, isOwn: false })).starts
  }

  /**
   * Reads the output of one start.
   * @param onOutput - as for {@link output}
   */
  async outputOf(id: number, start: Start, onOutput: (printed: Printed) => unknown): Promise<void> {
    for (const stream of [Stream.STDOUT, Stream.STDERR])
      await this.readRemaining(id, start, stream, 0, onOutput)
  }

  private async readRemaining(
    id: number,
    { task, node, number }: Start,
    stream: Stream,
    from: number,
    onOutput: (printed: Printed) => unknown,
  ): Promise<void> {
    for (let offset = from; ;) {
      const output = { id, task, number, stream, offset, waitMs: 0, reader: 0 }
      const { chunk } = accepted(await this.api.earlierOutput({ node, output }))
      const { bytes } = chunk
      if (bytes.length === 0) return
      await onOutput({ task, number, stream: NAMES[stream], bytes, missing: chunk.offset - offset })
      offset = chunk.offset + bytes.length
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
    let coming: Promise<OutputChunk>
    const ask = (): void => {
      const request = { id, task, number, stream, offset, waitMs, reader }
      coming = this.api.output(request, waiting(signal)).then(answer => accepted(answer).chunk)
      // A rejection is handled later, once the previous output is written.
      coming.catch(() => {})
    }
    for (ask(); signal?.aborted !== true;) {
      const chunk = await coming!
      const { bytes } = chunk
      const before = { task, stream, number, offset }
      const isNewAttempt = chunk.number !== number
      const missing = chunk.offset - (isNewAttempt ? 0 : offset)
      number = chunk.number
      if (bytes.length > 0) offset = chunk.offset + bytes.length
      else if (isNewAttempt) offset = 0
      const isLast = chunk.isEnd || (!follow && bytes.length === 0)
      if (!isLast) ask()
      // Keep polling while `onOutput` is slow: the job's program pauses for this reader only as long as it polls.
      const keepAlive = follow && !isLast ? setInterval(ask, SLOW_READER_MS) : undefined
      try {
        if (isNewAttempt && before.number !== 0n) await this.readPreviousRun(id, before, number, onOutput)
        if (bytes.length > 0) await onOutput({ task, number, stream: NAMES[stream], bytes, missing })
      } finally {
        clearInterval(keepAlive)
      }
      if (isLast) return
    }
  }

  /** Reads the rest of a task's earlier output, if the task restarted before all of it was read. */
  private async readPreviousRun(
    id: number,
    { task, stream, number, offset }: Pick<OutputRequest, 'task' | 'stream' | 'number' | 'offset'>,
    now: bigint,
    onOutput: (printed: Printed) => unknown,
  ): Promise<void> {
    for (const start of await this.earlier(id))
      if (start.task === task && start.number >= number && start.number < now)
        await this.readRemaining(id, start, stream, start.number === number ? offset : 0, onOutput)
  }
}

/** True if a call may have reached the node. An error without `mayHaveRun`, such as a control socket's, counts as unsure. */
const isInDoubt = (error: StackError): boolean =>
  error.mayHaveRun ||
  !(error instanceof RpcError || Object.hasOwn(error, 'mayHaveRun') || SENT_NOTHING.has(error.code))
