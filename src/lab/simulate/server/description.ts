/** The description of a real server, and the search for its program. */
import { realpathSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import * as v from 'valibot'
import { StackError } from '../../../stack/base/errors.ts'
import { linuxHint } from '../../../stack/host/host-error.ts'
import { findProgram } from '../../../stack/host/privilege.ts'
import { refuse } from '../options.ts'

/** The paths that the simulation has chosen for a server. @sealed */
export interface ServerPlace {
  /** Working directory of the server. It outlasts restarts. */
  readonly data: string
  /** Path of the Unix socket on which the server must listen. */
  readonly socket: string
  /** The option `directory` of the simulation. */
  readonly directory: string
}

/** A helper program that the simulation runs for a server. */
export interface ServerCommand {
  /** Name of a program that is in the same folder as the server's executable. */
  readonly program: string
  readonly args: readonly string[]
  /** Text for its standard input. */
  readonly input?: string
}

/** A command of `fill`, with the parts that only this package's descriptions use. */
export interface LoadCommand extends ServerCommand {
  /** Name of its data in messages. */
  readonly name?: string
  readonly env?: Readonly<Record<string, string>>
  /** Standard input that need not be UTF-8. */
  readonly bytes?: Uint8Array
  /**
   * Given if it reads the project's files. It then runs in the project's folder, as the test's own user. The data is
   * loaded again whenever the version differs or is undefined.
   */
  readonly sources?: { readonly version: string | undefined }
  /** Returns the output of a failure with advice. */
  explain?(output: string): string
  /** Returns the statement at which the server's end has interrupted it. */
  positionIn?(output: string): string | undefined
}

/**
 * Describes how a simulation starts and reaches a real server program. `postgres()` and `redis()` return such
 * descriptions, and you can write one for another server that listens on a Unix socket.
 *
 * A preloaded library replaces the functions below. libfaketime would not do: it only scales a wait, whereas the
 * simulation must know each deadline and end the wait itself.
 *
 * - `clock_gettime`, `gettimeofday` and `time` return the host's time. A thread that reads the clock 100,000 times at
 *   one instant sleeps for a millisecond, so that a busy wait finishes.
 * - Sleeps, `poll`, `select`, `epoll_wait`, condition variables, semaphores, `setitimer` and `alarm` expire at the
 *   exact virtual microsecond. Of several ready threads, a new one runs first, and then the oldest. In PostgreSQL, the
 *   seed chooses, and each `memcpy` into the heap can give another process its turn.
 * - `getrandom`, `getentropy`, OpenSSL's `RAND_bytes` and `/dev/urandom` return bytes from the seed, and others after a
 *   restart. `/dev/urandom` ends after 64 KiB.
 * - `getpid`, `getppid`, `fork`, `kill` and `waitpid` use virtual process IDs from 5000001.
 * - `fsync`, `fdatasync` and `sync_file_range` do not wait for the disk, and `getrusage` reports zero. `/proc/cpuinfo`,
 *   `/proc/self/stat` and `/proc/self/smaps` appear empty.
 * - `timerfd_settime` and `timer_settime` stop the server with an error.
 *
 * Other functions stay real, such as `arc4random`, `sigtimedwait` and `SO_RCVTIMEO`. A thread that is blocked in one of
 * them, in `read` or on a mutex continues outside the fixed order. A thread that polls memory for another thread never
 * ends, so the test fails after `realLimit`.
 *
 * A server can have 1,024 threads and processes. The test fails for a static or setuid program, and for a build of
 * Redis or Valkey that reads the CPU's clock counter, as some for arm64 do. On a CPU other than x64 and arm64, compile
 * the library with `scripts/build-shim`.
 */
export interface ServerDescription {
  /** Candidates for the server's executable, as paths or as names on `PATH`. The first that exists is started. */
  readonly programs: readonly string[]
  /** Names of the packages that have the program, for the error if it is missing. */
  readonly packages: string
  /** TCP port of the simulated host. */
  readonly port: number
  /** File name of the Unix socket. */
  readonly socket: string
  /** Returns the server's command-line arguments. */
  args(workspace: ServerPlace): readonly string[]
  /** Line that the server prints when it accepts connections. It must come unbuffered, within five virtual minutes. */
  readonly ready: RegExp
  /** Returns the URL with which clients connect to the simulated host of that name. */
  url(host: string): string
  /** Variables of the server, beside `PATH` and `TZ=UTC`. It inherits no others. */
  readonly env?: Readonly<Record<string, string>>
  /** True if the server syncs each write before it acknowledges it. Otherwise a power-off fails the test. */
  readonly isDurable?: boolean
  /** Matches a request with which a client makes the server stop doing so. A later power-off fails the test. */
  readonly stopsSyncing?: RegExp
  /** Returns true if a setting in the initial data makes the server stop doing so. A power-off then fails the test. */
  stopsSyncingIn?(workspace: ServerPlace): boolean
  /** True if the server refuses to run as root. A test that runs as root then starts it as another user. */
  readonly refusesRoot?: boolean
  /** Keep-alive of the simulated connections, in seconds and probes. A value of 0 stands for the host's default. */
  readonly keepAlive?: { readonly idle: number; readonly interval: number; readonly count: number }
  /**
   * True if the server forks a process for each client, and commits with `fdatasync`. The work of these processes then
   * overlaps, and its commits and starts can take virtual time. A commit that syncs nothing, as in an unlogged table,
   * takes none, so it races only with statements that begin at the same instant.
   *
   * Do not set it for a server with threads, whose runs would not repeat. During `startMs`, the child processes wait in
   * `fsync` while the main process answers clients.
   */
  readonly overlaps?: boolean
  /** Virtual duration of each start of a server that `overlaps`, in ms. Default: only a restart under `workTime`, or after `stop`, takes time. */
  readonly startMs?: number | undefined
  /** Returns the commands that create the initial data. They run once per test process. */
  create?(workspace: ServerPlace): readonly ServerCommand[]
  /** Returns client commands that add to the initial data. They run once per test process, while the server runs. */
  fill?(workspace: ServerPlace): readonly ServerCommand[]
  /** Folder with the initial data. It replaces `create` and `fill`. */
  readonly data?: string
  /**
   * Signal on which the server saves its initial data and ends. A host's `stop()` does not use it. Default: SIGTERM.
   */
  readonly stopSignal?: NodeJS.Signals
  /** Called with each line that the server prints. An error fails the test. */
  checkLine?(line: string): void
  /** Lines that the simulation needs, but that the host's `log` must not show. */
  readonly hiddenLines?: RegExp
  /** Called with each chunk of data that a client sends. It can warn of a request that is not simulated. */
  checkInput?(bytes: Uint8Array): void
  /**
   * For a server that may not save its data on `stopSignal`. `prepareServer` first sends it `request`, on which it must
   * write `file` in its data folder. With `isForgotten`, a restart begins without that file.
   */
  readonly snapshot?: { readonly request: string; readonly file: string; readonly isForgotten: boolean }
}

/** It leaves a server time to print its ready line within five minutes. */
export const START_MS_MAX = 240_000

const count = v.pipe(v.number(), v.integer(), v.minValue(0))
const pattern = v.custom(
  value => Object.prototype.toString.call(value) === '[object RegExp]',
  'must be a RegExp',
)

const descriptionSchema = v.strictObject({
  programs: v.pipe(v.array(v.string()), v.nonEmpty()),
  packages: v.string(),
  port: v.pipe(count, v.minValue(1), v.maxValue(65_535)),
  socket: v.pipe(v.string(), v.regex(/^[\w.-]{1,24}$/, 'must be a file name of at most 24 characters')),
  args: v.function(),
  ready: pattern,
  url: v.function(),
  env: v.optional(v.record(v.string(), v.string())),
  refusesRoot: v.optional(v.boolean()),
  isDurable: v.optional(v.boolean()),
  keepAlive: v.optional(v.strictObject({ idle: count, interval: count, count })),
  overlaps: v.optional(v.boolean()),
  startMs: v.optional(v.pipe(v.number(), v.minValue(0), v.maxValue(START_MS_MAX))),
  create: v.optional(v.function()),
  fill: v.optional(v.function()),
  data: v.optional(v.string()),
  stopSignal: v.optional(v.string()),
  checkLine: v.optional(v.function()),
  hiddenLines: v.optional(pattern),
  stopsSyncing: v.optional(pattern),
  stopsSyncingIn: v.optional(v.function()),
  checkInput: v.optional(v.function()),
  snapshot: v.optional(v.strictObject({ request: v.string(), file: v.string(), isForgotten: v.boolean() })),
})

export interface ServerOwner {
  readonly uid: number
  readonly gid: number
}

/** A description, with the facts of this machine. */
export interface InstalledServer {
  readonly description: ServerDescription
  readonly program: string
  /** Folder of the programs that belong to the server. */
  readonly tools: string
  /** User of its processes and files; undefined for the test's own. */
  readonly owner: ServerOwner | undefined
  readonly directory: string
}

const NOBODY: ServerOwner = { uid: 65_534, gid: 65_534 }

function checkDescription(name: string, description: unknown): void {
  if (typeof description !== 'object') refuse(`server ${name}: pass a description, such as postgres()`)
  const [issue] = v.safeParse(descriptionSchema, description).issues ?? []
  if (issue) refuse(`server ${name}: ${v.getDotPath(issue)}: ${issue.message}`)
  const { overlaps, startMs } = description as ServerDescription
  if (startMs !== undefined && !overlaps) refuse(`server ${name}: "startMs" needs "overlaps: true"`)
}

export function findServer(name: string, description: ServerDescription, directory: string): InstalledServer {
  if (process.platform !== 'linux')
    throw new StackError(
      'ERR_NOT_SUPPORTED',
      `server ${name}: real servers need Linux, and this is ${process.platform}; ${linuxHint()}`,
    )
  checkDescription(name, description)
  const { programs, packages, refusesRoot } = description
  const { PATH = '', CONDA_PREFIX } = process.env
  const searchPath = CONDA_PREFIX ? `${PATH}:${join(CONDA_PREFIX, 'bin')}` : PATH
  for (const each of programs) {
    const found = findProgram(
      [basename(each)],
      each.includes('/') ? dirname(resolve(directory, each)) : searchPath,
    )
    if (found === null) continue
    const owner = refusesRoot && process.getuid!() === 0 ? NOBODY : undefined
    const tools = dirname(realpathSync(found))
    return { description, program: resolve(found), tools, owner, directory: resolve(directory) }
  }
  throw new StackError(
    'ERR_NOT_FOUND',
    `server ${name}: there is no program ${programs.join(' or ')}. Install ${packages}`,
  )
}
