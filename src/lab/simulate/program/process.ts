/** The `process` of one life. It inherits from the real one all that hosts may share. */
import { EventEmitter } from 'node:events'
import { readFileSync } from 'node:fs'
import { constants } from 'node:os'
import { Writable } from 'node:stream'
import { parseEnv } from 'node:util'
import { type Life, outsideLives } from '../life.ts'
import type { Untyped } from '../patches.ts'

export interface LifeProgramOptions {
  readonly env?: Readonly<Record<string, string>> | undefined
  readonly args?: readonly string[] | undefined
  log(stream: 'stdout' | 'stderr', line: string): void
  onExit(code: number): void
}

/** Length at which a line is logged without waiting for its end, in characters. */
const LINE_MAX = 65_536

function output(life: Life, fd: number, log: (line: string) => void): Writable {
  const decoder = new TextDecoder()
  let rest = ''
  life.onEnd(() => rest && log(rest))
  const write = (bytes: Buffer, _: string, done: () => void): void => {
    const lines = (rest + decoder.decode(bytes, { stream: true })).split('\n')
    rest = lines.at(-1)!.length < LINE_MAX ? lines.pop()! : ''
    if (!life.isDead) outsideLives(() => lines.forEach(log))
    done()
  }
  const stream = new Writable({ write, emitClose: false })
  // A pipe ends every destination but the real process's streams.
  return Object.assign(stream, { fd, end: (last = '') => stream.write(last, () => stream.emit('finish')) })
}

export function makeProcess(life: Life, file: string, options: LifeProgramOptions): Untyped {
  const real = outsideLives(() => process)
  // The real network's proxies cannot be reached, and the real user's folders are not the host's.
  const inherited = outsideLives(() => Object.entries(real.env)).filter(
    ([name]) => !/_proxy$|^XDG_\w+_HOME$/i.test(name),
  )
  const env = { ...Object.fromEntries(inherited), HOSTNAME: life.name, ...options.env }
  const end = (code: number): never => {
    if (!life.isDead) outsideLives(() => options.onExit(code))
    life.end('exit')
    throw new Error(`${life.name} has exited`)
  }
  let exitCalls = 0
  const members = {
    ...EventEmitter.prototype,
    ...new EventEmitter(),
    ...{ exitCode: undefined, send: undefined, disconnect: undefined, title: 'node', ppid: 1, execArgv: [] },
    env: new Proxy(env, { set: (_, name, value) => Reflect.set(env, name, String(value)) }),
    argv: [real.execPath, file, ...(options.args ?? [])],
    pid: 2 + life.random.below(32_766),
    stdout: output(life, 1, line => options.log('stdout', line)),
    stderr: output(life, 2, line => options.log('stderr', line)),
    emitWarning: (warning: unknown) => own.stderr.write(`Warning: ${warning}\n`),
    loadEnvFile: (path = '.env') =>
      void Object.assign(env, { ...parseEnv(readFileSync(path, 'utf8')), ...env }),
    chdir: () => life.fail(new Error('process.chdir() would move all hosts: use absolute paths')),
    abort: () => end(128 + constants.signals.SIGABRT),
    exit(code = own.exitCode ?? 0): void {
      own.exitCode = code
      if (exitCalls++ === 0) own.emit('exit', code)
      end(Number(own.exitCode))
    },
    kill(pid: number, signal: NodeJS.Signals | number = 'SIGTERM'): boolean {
      if (pid !== own.pid) throw Object.assign(new Error('kill ESRCH'), { code: 'ESRCH' })
      const [name, number] = Object.entries(constants.signals).find(pair => pair.includes(signal)) ?? []
      if (own.listenerCount(name) > 0) setImmediate(() => own.emit(name, name, number))
      else if (number) end(128 + number)
      else if (signal !== 0) throw new TypeError(`Unknown signal: ${signal}`)
      return true
    },
  }
  const own: Untyped = Object.setPrototypeOf(members, real)
  life.onUncaught = (error, origin = 'uncaughtException') => {
    try {
      own.emit('uncaughtExceptionMonitor', error, origin)
      if (!own.emit('uncaughtException', error, origin)) life.onFatal(error)
    } catch (second) {
      life.onFatal(second)
    }
  }
  return own
}
