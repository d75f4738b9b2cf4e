/** Runs one program in a guest: its streams, its signals and its end. */

import { Socket } from 'node:net'
import { constants } from 'node:os'
import type { Readable, Writable } from 'node:stream'
import { StackError } from '../../base/errors.ts'
import { orThrow } from '../host-error.ts'
import { processGroupOf, sendSignal, statFields } from '../process/processes.ts'
import { startFailure } from './errors.ts'
import { GuestHelper, guestShim } from './helper.ts'
import { originalBytes } from './inherited.ts'

export type GuestStream = 'inherit' | 'pipe' | 'ignore'

export interface GuestSpawnOptions {
  readonly cwd?: string | undefined
  /** The whole environment; ours by default. Its PATH finds the command. */
  readonly env?: NodeJS.ProcessEnv | undefined
  /** Default: `inherit`. A number is a descriptor of ours. */
  readonly stdio?: GuestStream | readonly (GuestStream | number)[] | undefined
  /** Pass this process's signals on to the program, and stop when it stops. For one program at a time. */
  readonly foreground?: boolean
  /** Start the program with SIGHUP ignored, as nohup does. */
  readonly ignoresHangup?: boolean
}

/** The exit code of a program, or the signal that ended it. */
export interface GuestExit {
  /** The exit code; null if a signal ended the program. */
  readonly status: number | null
  readonly signal: NodeJS.Signals | null
  /** The exit code, or 128 plus the signal's number. */
  readonly shellCode: number
}

/** A running program in an isolated network namespace. */
export interface GuestProgram {
  readonly pid: number
  readonly stdin: Writable | null
  readonly stdout: Readable | null
  readonly stderr: Readable | null
  /**
   * Resolves when the program exits, and never rejects. The program's descendants may keep running, and keep the pipes
   * open, until the network is closed.
   */
  readonly exited: Promise<GuestExit>
  kill(signal?: NodeJS.Signals): void
}

const { signals } = constants
const SIGNAL_EXIT = 128
/** The low bits of a stopped process's status in wait(2). */
const STOPPED = 0x7f
const FORWARDED_SIGNALS = [
  'HUP',
  'INT',
  'QUIT',
  'TERM',
  'USR1',
  'USR2',
  'ALRM',
  'WINCH',
  'TSTP',
  'CONT',
] as const

function decodeExit(number: number, status: number): GuestExit {
  if (number === 0) return { status, signal: null, shellCode: status }
  const signal = (Object.keys(signals) as NodeJS.Signals[]).find(name => signals[name] === number) ?? null
  return { status: null, signal, shellCode: SIGNAL_EXIT + number }
}

/** Ends this process as the program ended: a shell leaves its loop only if its child died of the SIGINT. */
export function exitLike({ status, shellCode }: GuestExit): never {
  if (status === null) process.once('exit', () => guestShim().raiseDefault(shellCode - SIGNAL_EXIT))
  process.exit(shellCode)
}

/** Passes our signals on, except those that reached the program through our process group, as a terminal's do. */
class SignalRelay {
  helper!: GuestHelper
  private readonly holder: GuestHelper
  private isSuspending = false
  private hasForwardedStop = false
  private pendingQueries = 0
  /** The stopped program's process group, if that is not ours: a shell makes one, and gives it the terminal. */
  private stoppedGroup: { readonly id: number; readonly hadTerminal: boolean } | null = null

  /** Create it before the program starts, so that no signal falls between. */
  constructor(holder: GuestHelper) {
    this.holder = holder
    for (const name of FORWARDED_SIGNALS) process.on(`SIG${name}`, this.onSignal)
    holder.onReport = (signal, wasSentToGroup) => {
      const isInGroup = processGroupOf(this.helper.programPid) === processGroupOf(process.pid)
      if (wasSentToGroup === 0 || !isInGroup) this.forward(signal)
      this.pendingQueries--
      setImmediate(() => this.mirrorStop())
    }
  }

  private readonly onSignal = (name: NodeJS.Signals): void => {
    // Some programs answer Ctrl-Z with a SIGSTOP to themselves.
    if (name === 'SIGTSTP' || name === 'SIGCONT') this.isSuspending = name === 'SIGTSTP'
    this.queryHolder(signals[name])
  }

  onStop(by: number): void {
    const [, , group, , , foreground] = statFields(this.helper.programPid) ?? []
    const hasTerminal = group !== undefined && group === foreground
    const isApart = group !== undefined && Number(group) !== processGroupOf(process.pid)
    const hadTerminal = hasTerminal || this.stoppedGroup?.hadTerminal === true
    this.stoppedGroup = isApart ? { id: Number(group), hadTerminal } : null
    // The terminal stops our own group by itself. Without the terminal, a SIGSTOP concerns only the program.
    this.isSuspending ||= by === signals.SIGTSTP || (by === signals.SIGSTOP ? hasTerminal : isApart)
    // A round trip lets our own SIGTSTP be handled first. After "fg" it would stop the program again.
    this.queryHolder(0)
  }

  private queryHolder(signal: number): void {
    this.pendingQueries++
    if (this.holder.channel.writable) this.holder.send(signal)
    else this.holder.onReport(signal, 0)
  }

  /** Signals that arrived around our own stop are handled late, when the holder can no longer count them. */
  private forward(signal: number): void {
    if (signal === signals.SIGTSTP) {
      if (!this.isSuspending) return
      this.hasForwardedStop = true
    } else if (signal === signals.SIGCONT) {
      if (this.isSuspending || !(this.hasForwardedStop || this.isStopped())) return
      this.hasForwardedStop = false
      const group = this.stoppedGroup
      if (group?.hadTerminal) guestShim().passTerminal(group.id)
      if (group !== null && sendSignal(-group.id, 'SIGCONT')) return
    }
    this.helper.send(signal)
  }

  private isStopped(): boolean {
    return statFields(this.helper.programPid)?.[0] === 'T'
  }

  private mirrorStop(): void {
    if (!this.isSuspending || this.pendingQueries > 0 || !this.isStopped()) return
    this.isSuspending = false
    guestShim().raiseDefault(signals.SIGTSTP)
  }

  close(): void {
    for (const name of FORWARDED_SIGNALS) process.off(`SIG${name}`, this.onSignal)
  }
}

/**
 * A pipe for a program's descriptor 0, 1 or 2. Node would make a socket, which a program cannot open as /dev/stdout.
 * The caller closes `far` once the program has it.
 */
export function standardPipe(index: number): { readonly near: Socket; readonly far: number } {
  const ends = new Int32Array(2)
  orThrow(guestShim().pipeMake(ends), 'make a pipe')
  const [near, far] = index === 0 ? ends.reverse() : ends
  return { near: new Socket({ fd: near, readable: index > 0, writable: index === 0 }), far: far! }
}

export function startInGuest(
  holder: GuestHelper,
  temporary: readonly string[],
  argv: readonly string[],
  options: GuestSpawnOptions & { readonly cwd: string },
): { readonly helper: GuestHelper; readonly program: GuestProgram } {
  const { cwd, env = process.env, stdio = 'inherit', foreground, ignoresHangup } = options
  const pipes: (Socket | undefined)[] = []
  const childFds: number[] = []
  const stdioFd = (index: number): number | undefined => {
    const kind = typeof stdio === 'string' ? stdio : (stdio[index] ?? 'inherit')
    if (kind !== 'pipe') return kind === 'inherit' ? index : kind === 'ignore' ? undefined : kind
    const { near, far } = standardPipe(index)
    pipes[index] = near
    childFds.push(far)
    return far
  }
  const variables = Object.entries(env).flatMap(([key, value]) =>
    value === undefined ? [] : `${key}=${value}`,
  )
  const namespaces = holder.programPid === 0 ? '' : `/proc/${holder.programPid}`
  const contextArgs = [namespaces, cwd, ...(ignoresHangup ? ['nohup'] : [])]
  const relay = foreground ? new SignalRelay(holder) : null
  let helper: GuestHelper
  try {
    helper = new GuestHelper({
      stdio: [0, 1, 2].map(stdioFd),
      lists: [temporary, contextArgs, originalBytes(argv, 'cmdline'), originalBytes(variables, 'environ')],
      explain: (step, errno) => startFailure(step, errno, argv[0]!, cwd),
    })
  } catch (error) {
    relay?.close()
    for (const pipe of pipes) pipe?.destroy()
    throw error
  } finally {
    for (const fd of childFds) guestShim().fdClose(fd)
  }
  const [stdin = null, stdout = null, stderr = null] = pipes
  helper.channel.ref()
  const exited = new Promise<GuestExit>(resolve => {
    helper.onReport = (low, high) => (low === STOPPED ? relay?.onStop(high) : resolve(decodeExit(low, high)))
    void helper.ended.then(() => resolve(decodeExit(signals.SIGKILL, 0)))
  }).finally(() => {
    relay?.close()
    stdin?.destroy()
    if (helper.channel.writable) helper.channel.unref()
  })
  if (relay !== null) relay.helper = helper
  const kill = (signal: NodeJS.Signals = 'SIGTERM'): void => {
    if (!(signal in signals)) throw new StackError('ERR_BAD_ARGUMENT', `there is no signal ${signal}`)
    helper.send(signals[signal])
  }
  return { helper, program: { pid: helper.programPid, stdin, stdout, stderr, exited, kill } }
}
