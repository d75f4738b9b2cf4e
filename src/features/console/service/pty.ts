/** Programs on pseudo-terminals, and serial devices. @see pty(7) */
import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, constants, openSync, readSync, writeSync } from 'node:fs'
import { ReadStream } from 'node:tty'
import { StackError } from '../../../stack/base/errors.ts'
import { type Advice, hostError, orThrow } from '../../../stack/host/host-error.ts'
import { hangUpSession, shellExitCode, withholdDescriptors } from '../../../stack/host/process/processes.ts'
import { loadShim, type Shim, shimHint } from '../../../stack/host/shim.ts'

export interface TerminalSize {
  readonly columns: number
  readonly rows: number
}

export interface TerminalProgram {
  readonly command: readonly string[]
  readonly directory: string
  readonly env: NodeJS.ProcessEnv
}

export interface TerminalEvents {
  onOutput(bytes: Buffer): void
  /** Reports that the terminal has taken all waiting input. */
  onWritable(): void
  /** Called once, but not after {@link Terminal.close}. @param exitCode - null for a device */
  onEnd(exitCode: number | null): void
}

/** Pause before input is offered again to a terminal that was full, in ms. */
const RETRY_MS = 10
/** Reads of a program's last output. A process that it has left behind may write for ever. */
const LAST_READS_MAX = 64
/**
 * Node cannot call ioctl(TIOCSCTTY) between fork and exec. But the first terminal that a session's leader opens becomes
 * its controlling terminal. The command reaches this script only as arguments.
 */
const SET_CTTY_SCRIPT = 'exec 0<>"$1" 1>&0 2>&0; shift; exec "$@"'
const DEVICE_ADVICE: Advice = {
  EACCES: { meaning: 'no permission', hint: "add the node's user to the device's group, often dialout" },
  ENOENT: { meaning: 'there is no such device' },
  ENOTTY: { meaning: 'it is not a terminal' },
  EAGAIN: { meaning: 'another program has locked it', code: 'ERR_BUSY' },
}

/** @throws StackError `ERR_SHIM_MISSING` */
export function terminalAddon(): Shim {
  const shim = loadShim()
  if (shim.terminalRaw !== undefined) return shim
  throw new StackError('ERR_SHIM_MISSING', 'the native addon is too old for terminals', { hint: shimHint() })
}

function openTerminal(path: string): number {
  try {
    return openSync(path, constants.O_RDWR | constants.O_NOCTTY | constants.O_NONBLOCK)
  } catch (error) {
    throw hostError(`open ${path}`, -((error as NodeJS.ErrnoException).errno ?? 0), DEVICE_ADVICE)
  }
}

export class Terminal {
  private readonly addon: Shim
  private readonly events: TerminalEvents
  private readonly fd: number
  /** Only for reading: Node's writes to a terminal would block the event loop. */
  private readonly reader: ReadStream
  /** Descriptors that the reader does not close. */
  private readonly extraFds: number[] = []
  private readonly input: Uint8Array[] = []
  private retry: NodeJS.Timeout | null = null
  private child: ChildProcess | null = null
  private isClosed = false

  private constructor(shim: Shim, fd: number, events: TerminalEvents) {
    this.addon = shim
    this.events = events
    this.fd = fd
    this.reader = new ReadStream(fd)
    // libuv opens a device again, and then owns only the new descriptor.
    if ((this.reader as { _handle?: { fd: number } })._handle?.fd !== fd) this.extraFds.push(fd)
    this.reader.on('data', (bytes: Buffer) => this.isClosed || events.onOutput(bytes))
    for (const event of ['end', 'error']) this.reader.on(event, () => this.end(null))
  }

  /** Starts a program as the leader of a new session. @throws StackError */
  static forProgram(program: TerminalProgram, size: TerminalSize, events: TerminalEvents): Terminal {
    const shim = terminalAddon()
    const terminal = new Terminal(shim, openTerminal('/dev/ptmx'), events)
    try {
      terminal.start(program, size)
    } catch (error) {
      terminal.release()
      throw error
    }
    return terminal
  }

  /** Opens and locks a serial device. @param speed - in bits per second @throws StackError */
  static forDevice(path: string, speed: number, events: TerminalEvents): Terminal {
    const shim = terminalAddon()
    const fd = openTerminal(path)
    // The lock needs a descriptor that libuv does not replace, and comes before any change to the device.
    let lock: number | null = null
    try {
      lock = openTerminal(path)
      orThrow(shim.fileLock(lock), `open ${path}`, DEVICE_ADVICE)
      orThrow(shim.terminalRaw(fd, speed), `set the speed of ${path}`, DEVICE_ADVICE)
      const terminal = new Terminal(shim, fd, events)
      terminal.extraFds.push(lock)
      return terminal
    } catch (error) {
      for (const one of lock === null ? [fd] : [fd, lock]) closeSync(one)
      throw error
    }
  }

  private start({ command, directory, env }: TerminalProgram, size: TerminalSize): void {
    const path = this.addon.terminalUnlock(this.fd)
    if (typeof path === 'number') throw hostError('make a pseudo-terminal', -path)
    // While the other end stays open here, no hangup can overtake the program's last output.
    this.extraFds.push(openTerminal(path))
    this.addon.terminalUtf8(this.fd)
    this.resize(size)
    withholdDescriptors()
    const options = { cwd: directory, env, detached: true, stdio: 'ignore' } as const
    this.child = spawn('/bin/sh', ['-c', SET_CTTY_SCRIPT, 'console', path, ...command], options)
    this.child.on('error', error => {
      if (!this.isClosed) this.events.onOutput(Buffer.from(`${error.message}\r\n`))
      this.end(127)
    })
    this.child.on('exit', (code, signal) => {
      this.readRest()
      this.end(shellExitCode(code, signal))
    })
  }

  private readRest(): void {
    while (!this.isClosed && this.reader.readableLength > 0) this.reader.read()
    for (let i = 0; i < LAST_READS_MAX && !this.isClosed; i++) {
      const bytes = Buffer.alloc(4_096)
      let length = 0
      try {
        length = readSync(this.fd, bytes)
      } catch {
        // EAGAIN: all is read.
      }
      if (length === 0) return
      this.events.onOutput(bytes.subarray(0, length))
    }
  }

  /** @returns false if input waits; {@link TerminalEvents.onWritable} follows then */
  write(bytes: Uint8Array): boolean {
    if (this.isClosed) return true
    this.input.push(bytes)
    return this.retry === null && this.flush()
  }

  private flush(): boolean {
    this.retry = null
    for (let first = this.input[0]; first !== undefined; first = this.input[0]) {
      try {
        const length = writeSync(this.fd, first)
        if (length === first.length) this.input.shift()
        else this.input[0] = first.subarray(length)
      } catch (error) {
        // The reader reports any other error.
        if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') this.input.length = 0
        else this.retry = setTimeout(() => this.flush() && this.events.onWritable(), RETRY_MS)
        return this.retry === null
      }
    }
    return true
  }

  resize({ columns, rows }: TerminalSize): void {
    if (!this.isClosed) this.addon.terminalResize(this.fd, columns, rows)
  }

  /** Stops or resumes reading the output. */
  setPaused(isPaused: boolean): void {
    if (isPaused) this.reader.pause()
    else if (!this.isClosed) this.reader.resume()
  }

  private end(exitCode: number | null): void {
    if (this.isClosed) return
    this.release()
    this.events.onEnd(exitCode)
  }

  private release(): void {
    this.isClosed = true
    if (this.retry !== null) clearTimeout(this.retry)
    this.reader.destroy()
    for (const fd of this.extraFds.splice(0)) closeSync(fd)
  }

  /** Closes the terminal, and ends all processes of its session. */
  async close(): Promise<void> {
    if (this.isClosed) return
    this.release()
    if (this.child?.pid !== undefined) await hangUpSession(this.child.pid)
  }
}
