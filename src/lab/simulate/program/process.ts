/** The `process` of one incarnation. It inherits from the real one all that hosts may share. */
import realConsole from 'node:console'
import { EventEmitter } from 'node:events'
import { readFileSync } from 'node:fs'
import { Writable } from 'node:stream'
import { format, parseEnv } from 'node:util'
import { LineSplitter } from '../../../stack/base/text/lines.ts'
import { coded } from '../../../stack/socket/coded-error.ts'
import { outsideIncarnations, type ProgramIncarnation } from '../incarnation.ts'
import { passToDomain } from '../internals.ts'
import { warn } from '../node/warnings.ts'
import type { Untyped } from '../patches.ts'
import { addExits } from './exit.ts'

export interface IncarnationOptions {
  readonly env?: Readonly<Record<string, string>> | undefined
  readonly args?: readonly string[] | undefined
  log(stream: 'stdout' | 'stderr', line: string): void
}

/** Length at which a line is logged without waiting for its end, in characters. */
const LINE_MAX = 65_536

function output(incarnation: ProgramIncarnation, fd: number, log: (line: string) => void): Writable {
  const decoder = new TextDecoder()
  const splitter = new LineSplitter(LINE_MAX - 1)
  incarnation.onEnd(() => splitter.partialLine && log(splitter.partialLine))
  const write = (bytes: Buffer, _: string, done: () => void): void => {
    const lines = splitter.fragments(decoder.decode(bytes, { stream: true }))
    if (!incarnation.isDead) outsideIncarnations(() => lines.forEach(log))
    done()
  }
  const stream = new Writable({ write, emitClose: false })
  // A pipe ends every destination but the real process's streams.
  return Object.assign(stream, { fd, end: (last = '') => stream.write(last, () => stream.emit('finish')) })
}

export function makeConsole({ stdout, stderr }: Untyped): Console {
  const { Console, profile, profileEnd, timeStamp, context, createTask } = realConsole as Untyped
  return Object.assign(new Console(stdout, stderr), {
    Console,
    profile,
    profileEnd,
    timeStamp,
    context,
    createTask,
  })
}

/** Calls that would act on the runner's process, or on another of the machine. */
const REFUSED_CALLS = ['execve', '_kill', '_debugProcess']
const USER_CALLS = ['setuid', 'seteuid', 'setgid', 'setegid', 'setgroups', 'initgroups']

/** Root must keep its rights, since they are those of all hosts. For other users these calls change nothing, or fail. */
function preserveUser(incarnation: ProgramIncarnation, own: Untyped): void {
  if (own.getuid?.() !== 0 && own.geteuid?.() !== 0) return
  for (const name of USER_CALLS)
    own[name] = () =>
      warn(incarnation, `process.${name}()`, 'It has no effect: all hosts keep the rights of root.')
}

function refuseCalls(incarnation: ProgramIncarnation, own: Untyped): void {
  for (const name of REFUSED_CALLS)
    own[name] = () => {
      const error = new Error(`process.${name}() would act on a real process: leave it out in tests`)
      incarnation.fail(error)
      throw error
    }
}

/** The listener that Node gives each process. */
function printWarning(this: Untyped, warning: Untyped): void {
  if (!(warning instanceof Error) || (warning.name === 'DeprecationWarning' && this.noDeprecation)) return
  const { code, detail } = warning as Untyped
  this.stderr.write(`${code ? `[${code}] ` : ''}${warning}\n${detail ? `${detail}\n` : ''}`)
}

/** As in Node, an uncaught error goes to the active domain, to a capturing callback, or to the listeners. */
function catchErrors(incarnation: ProgramIncarnation, own: Untyped): void {
  let capture: ((error: unknown) => void) | null = null
  const added: ((error: unknown) => unknown)[] = []
  own.hasUncaughtExceptionCaptureCallback = () => capture !== null
  own.setUncaughtExceptionCaptureCallback = (callback: typeof capture) => {
    if (callback && capture)
      throw coded(Error, 'ERR_UNCAUGHT_EXCEPTION_CAPTURE_ALREADY_SET', 'a capture callback is already active')
    capture = callback
  }
  own.addUncaughtExceptionCaptureCallback = (callback: () => unknown) => void added.unshift(callback)
  incarnation.onUncaught = (error, origin = 'uncaughtException') => {
    try {
      own.emit('uncaughtExceptionMonitor', error, origin)
      if (passToDomain(own.domain, error)) return
      if (capture) return capture(error)
      if (added.some(callback => callback(error) === true)) return
      if (!own.emit('uncaughtException', error, origin)) incarnation.onFatal(error)
    } catch (second) {
      incarnation.onFatal(second)
    }
  }
}

function makeFinalization(own: Untyped): object {
  const callbacks = new Map<object, () => void>()
  const registerFor = (event: string) => (ref: object, callback: Untyped) => {
    callbacks.set(ref, callback)
    own.once(event, () => callbacks.get(ref) === callback && callback(ref, event))
  }
  return {
    register: registerFor('exit'),
    registerBeforeExit: registerFor('beforeExit'),
    unregister: (ref: object) => void callbacks.delete(ref),
  }
}

export function makeProcess(
  incarnation: ProgramIncarnation,
  file: string,
  options: IncarnationOptions,
): Untyped {
  const real = outsideIncarnations(() => process)
  // The real network's proxies cannot be reached.
  const inherited = outsideIncarnations(() => Object.entries(real.env)).filter(
    ([name]) => !/_proxy$/i.test(name),
  )
  const env = { ...Object.fromEntries(inherited), HOSTNAME: incarnation.name, ...options.env }
  const members = {
    ...EventEmitter.prototype,
    ...new EventEmitter(),
    ...{ send: undefined, disconnect: undefined, connected: undefined, channel: undefined },
    ...{ exitCode: undefined, _exiting: false, title: 'node', ppid: 1, execArgv: [] },
    env: new Proxy(env, { set: (_, name, value) => Reflect.set(env, name, String(value)) }),
    argv: [real.execPath, file, ...(options.args ?? [])],
    pid: 2 + incarnation.random.below(32_766),
    stdout: output(incarnation, 1, line => options.log('stdout', line)),
    stderr: output(incarnation, 2, line => options.log('stderr', line)),
    _rawDebug: (...args: unknown[]) => void own.stderr.write(`${format(...args)}\n`),
    loadEnvFile: (path = '.env') =>
      void Object.assign(env, { ...parseEnv(readFileSync(path, 'utf8')), ...env }),
    chdir: () => incarnation.fail(new Error('process.chdir() would move all hosts: use absolute paths')),
  }
  const own: Untyped = Object.setPrototypeOf(members, real)
  Object.defineProperty(own, 'finalization', { value: makeFinalization(own) })
  addExits(incarnation, own)
  refuseCalls(incarnation, own)
  preserveUser(incarnation, own)
  catchErrors(incarnation, own)
  return own.on('warning', printWarning)
}
