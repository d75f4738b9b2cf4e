/**
 * A running script: reads commands as JSON lines, and writes exactly one JSON line for each. A blocking call is
 * answered when it completes, possibly after later commands.
 */

import { callGuarded } from '../../../stack/base/rethrow.ts'
import { decodeText } from '../../../stack/base/text/decode.ts'
import { parseJson } from '../../../stack/base/text/json.ts'
import type { CongestionControl } from '../../../stack/transport/congestion/control.ts'
import { controlTable, type KnownControls } from '../../../stack/transport/congestion/controls.ts'
import { ScriptArguments } from './arguments.ts'
import { BlockingCall, type CallResult, type Outcome, SOCKETS_MAX } from './call.ts'
import { Errno, Misuse } from './errno.ts'
import { PacketError } from './packet-fields.ts'
import type { ScriptSocket } from './script-socket.ts'
import { ScriptWorld, type ScriptWorldOptions, WORLD_DEFAULTS, WorldFault } from './world.ts'

/** Maximum line length in bytes. A longer line is answered with `line-too-long`. */
export const LINE_MAX = 8 * 1024 * 1024
/** Maximum number of blocked calls. */
export const WAITING_MAX = 1_024
const SETTLE_ROUNDS_MAX = 100_000
/** The first descriptor: 0 to 2 are taken in every process. */
const FIRST_FD = 3

interface Pending {
  readonly head: Readonly<Record<string, unknown>>
  readonly call: BlockingCall
  /** Deadline in µs since the script began; null for none. */
  readonly deadline: number | null
}

/**
 * A running TCP script. It reads commands as JSON lines and writes exactly one JSON line for each command. A blocking
 * call is answered when it completes, which may be after later commands.
 */
export class Session {
  /** The user's congestion controls. Add them before the first line. */
  readonly controls: CongestionControl[] = []
  /** The options with which the stack is created when it is first needed. */
  options: ScriptWorldOptions = WORLD_DEFAULTS
  /** @internal */
  readonly sockets = new Map<number, ScriptSocket>()
  private readonly commands: Readonly<Record<string, Command>>
  private readonly write: (line: string) => void
  private world: ScriptWorld | null = null
  private pending: Pending[] = []
  private lines = 0
  private ended = false

  /** @param write - receives each output line, without its line ending */
  constructor(commands: Readonly<Record<string, Command>>, write: (line: string) => void) {
    this.commands = commands
    this.write = line => callGuarded(() => write(line))
  }

  /** Whether the stack has started, after which its options are fixed. @internal */
  get begun(): boolean {
    return this.world !== null
  }

  /** The stack, created on first use. @internal */
  get stack(): ScriptWorld {
    this.world ??= new ScriptWorld(this.options, this.controls)
    return this.world
  }

  /** @internal */
  get knownControls(): KnownControls {
    return controlTable(this.controls)
  }

  /** Time since the script began, in µs. */
  get now(): number {
    return this.world?.now ?? 0
  }

  // ---- lines

  /** Carries out a line. Empty lines, and lines that begin with #, are counted and ignored. */
  line(text: string): void {
    this.lines++
    const trimmed = text.trim()
    if (trimmed === '' || trimmed.startsWith('#')) return
    const head: Record<string, unknown> = { line: this.lines }
    try {
      const members = readMembers(text)
      if (members['id'] !== undefined) head['id'] = members['id']
      this.command(head, members)
    } catch (error) {
      this.replyError(head, error)
    }
  }

  /** As {@link line}, for a line that is not decoded yet. @internal */
  lineOfBytes(bytes: Uint8Array): void {
    let text: string
    try {
      if (bytes.length > LINE_MAX) throw new Misuse('line-too-long', `a line has more than ${LINE_MAX} bytes`)
      text = decodeText(bytes, 'the script')
    } catch (error) {
      const misuse = error instanceof Misuse ? error : new Misuse('bad-json', (error as Error).message)
      this.replyError({ line: ++this.lines }, misuse)
      return
    }
    this.line(text)
  }

  private command(head: Record<string, unknown>, members: Readonly<Record<string, unknown>>): void {
    const args = new ScriptArguments(members)
    const name = args.string('cmd')
    const command = Object.hasOwn(this.commands, name) ? this.commands[name]! : null
    if (command === null) {
      const known = Object.keys(this.commands).join(', ')
      throw new Misuse('unknown-command', `unknown command "${name.slice(0, 80)}"; there are ${known}`)
    }
    const action = command(args)
    args.done()
    const outcome = action(this)
    if (outcome instanceof BlockingCall) return this.begin(head, outcome)
    this.runUntilIdle()
    this.reply(head, outcome)
  }

  /** Starts a call that may block. It is tried now, and again after every event. */
  private begin(head: Record<string, unknown>, call: BlockingCall): void {
    const pending: Pending = {
      head,
      call,
      deadline: call.timeoutUs > 0 ? this.now + call.timeoutUs : null,
    }
    if (this.tryOne(pending)) return this.runUntilIdle()
    // Work that the call started, such as the SYN of a connect, may finish before any time passes.
    this.runUntilIdle()
    if (this.tryOne(pending)) return this.runUntilIdle()
    if (!call.mayWait) return this.timeOut(pending)
    if (this.pending.length >= WAITING_MAX) throw new Misuse('too-many', `${WAITING_MAX} calls wait already`)
    this.pending.push(pending)
  }

  /** @returns whether the call completed and was answered */
  private tryOne({ head, call }: Pending): boolean {
    try {
      const result = call.attempt()
      if (result === null) return false
      if (this.begun) this.stack.settle()
      this.reply(head, result)
    } catch (error) {
      this.replyError(head, error)
    }
    return true
  }

  private timeOut({ head, call }: Pending): void {
    try {
      if (typeof call.onTimeout === 'function') this.reply(head, call.onTimeout())
      else this.replyError(head, new Errno(call.onTimeout, 'the call would have to wait'))
    } catch (error) {
      this.replyError(head, error)
    }
  }

  // ---- time

  /** Runs the stack until it is idle, and answers the calls that completed. @internal */
  runUntilIdle(): void {
    if (!this.begun) return
    this.stack.settle()
    // Repeat: one call's progress may unblock another, as a read makes room for a write. Even a failed attempt may give
    // the stack work.
    for (let i = 0; this.settlePending() || !this.stack.isIdle; i++) {
      if (i > SETTLE_ROUNDS_MAX) throw new WorldFault('calls that wait and the stack keep each other awake')
      this.stack.settle()
    }
  }

  private settlePending(): boolean {
    const before = this.pending
    if (before.length === 0) return false
    this.pending = []
    const { now } = this
    const left = before.filter(pending => {
      if (this.tryOne(pending)) return false
      if (pending.deadline === null || pending.deadline > now) return true
      this.timeOut(pending)
      return false
    })
    this.pending = [...left, ...this.pending]
    return left.length < before.length
  }

  /** Advances time until `end`, in µs since the script began, or until `enough` returns true. @internal */
  advance(end: number, enough: () => boolean = () => false): void {
    const nextOwn = (): number | null =>
      this.pending.reduce<number | null>(
        (first, { deadline }) =>
          deadline !== null && (first === null || deadline < first) ? deadline : first,
        null,
      )
    const pause = (): boolean => {
      this.runUntilIdle()
      return enough()
    }
    this.stack.advanceTo(end, pause, nextOwn)
  }

  // ---- descriptors

  /** Assigns a socket the lowest free descriptor, as POSIX requires. @internal */
  add(socket: ScriptSocket): number {
    if (this.sockets.size >= SOCKETS_MAX) throw new Errno('EMFILE', `${SOCKETS_MAX} sockets are open`)
    let fd = FIRST_FD
    while (this.sockets.has(fd)) fd++
    this.sockets.set(fd, socket)
    return fd
  }

  /** @internal */
  find(fd: number): ScriptSocket {
    const socket = this.sockets.get(fd)
    if (socket === undefined) throw new Errno('EBADF', `there is no socket ${fd}`)
    return socket
  }

  /** Removes a descriptor. Calls blocked on it fail. @internal */
  remove(fd: number): ScriptSocket {
    const socket = this.find(fd)
    this.sockets.delete(fd)
    const aborted = this.pending.filter(({ call }) => call.fd === fd)
    this.pending = this.pending.filter(({ call }) => call.fd !== fd)
    for (const { head } of aborted) this.replyError(head, new Errno('EBADF', `socket ${fd} was closed`))
    return socket
  }

  // ---- the end

  /** Ends the stack and begins anew with the same options, at time 0. @returns what was leaked, or null */
  reset(): string | null {
    const error = new Errno('EBADF', 'the script was reset')
    for (const { head } of this.pending.splice(0)) this.replyError(head, error)
    return this.finish()
  }

  /**
   * The input has ended: waiting calls fail.
   * @returns a description of any leak, which is a defect of the stack; else null
   */
  end(): string | null {
    if (this.ended) return null
    this.ended = true
    const error = new Misuse('end-of-input', 'the script ended while the call waited')
    for (const { head } of this.pending.splice(0)) this.replyError(head, error)
    return this.finish()
  }

  private finish(): string | null {
    for (const socket of this.sockets.values()) socket.drop()
    this.sockets.clear()
    const leaked = this.world?.finish() ?? null
    this.world = null
    return leaked
  }

  // ---- answers

  private reply(head: Readonly<Record<string, unknown>>, result: CallResult): void {
    this.write(JSON.stringify({ ...head, at: this.now, ok: true, ...result, ...this.faults() }))
  }

  private replyError(head: Readonly<Record<string, unknown>>, error: unknown): void {
    const reported = describeError(error)
    this.write(JSON.stringify({ ...head, at: this.now, ok: false, ...reported, ...this.faults() }))
  }

  /** Internal faults since the last answer: defects of the stack, which are attached to the next answer. */
  private faults(): Record<string, unknown> {
    const faults = this.world?.takeFaults() ?? []
    return faults.length === 0 ? {} : { faults }
  }
}

/** @throws `error` itself if it is not a script or stack error */
function describeError(error: unknown): Record<string, unknown> {
  if (error instanceof Errno) return { errno: error.errno, message: error.message }
  if (error instanceof Misuse) return { error: error.code, message: error.message }
  if (error instanceof PacketError) return { error: 'bad-packet', message: error.message }
  if (error instanceof WorldFault) return { error: 'internal', message: error.message }
  if (error instanceof Error) return { error: 'internal', message: `${error.name}: ${error.message}` }
  throw error
}

function readMembers(text: string): Readonly<Record<string, unknown>> {
  let value: unknown
  try {
    value = parseJson(text)
  } catch (error) {
    throw new Misuse('bad-json', (error as Error).message)
  }
  if (typeof value === 'object' && value !== null && !Array.isArray(value))
    return value as Record<string, unknown>
  throw new Misuse('bad-json', 'a command is a JSON object')
}

/**
 * Parses a command's fields, and returns the action to run. Unknown fields are refused before the action runs, so an
 * invalid command has no effect.
 * @throws Misuse
 */
export type Command = (args: ScriptArguments) => (session: Session) => Outcome
