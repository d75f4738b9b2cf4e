/**
 * Starts programs with pipes as their standard streams. Node would use sockets, which Linux cannot open by path, so
 * `echo > /dev/stderr` and `cat /dev/stdin` would fail.
 */
import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process'
import { once } from 'node:events'
import { Socket } from 'node:net'
import type { Readable, Writable } from 'node:stream'
import { orThrow } from '../host-error.ts'
import { type Shim, tryShim } from '../shim.ts'

export interface PipedProgram {
  readonly child: ChildProcess
  /** Null unless `hasInput` was set. */
  readonly stdin: Writable | null
  readonly stdout: Readable
  readonly stderr: Readable
}

export interface PipedOptions extends Omit<SpawnOptions, 'stdio'> {
  /** Give the program a stdin pipe. Otherwise it reads /dev/null. */
  readonly hasInput?: boolean
  /** Give the program a socket as descriptor 3, which is `child.stdio[3]` here. It needs the native shim. */
  readonly hasChannel?: boolean
}

/** Falls back to Node's sockets if the native shim is missing. @throws StackError if no descriptors are left */
export function spawnPiped(file: string, args: readonly string[], options: PipedOptions = {}): PipedProgram {
  const shim = tryShim()
  const { hasInput = false, hasChannel = false, ...rest } = options
  if (shim === null) {
    const child = spawn(file, args, { ...rest, stdio: [hasInput ? 'pipe' : 'ignore', 'pipe', 'pipe'] })
    return { child, stdin: child.stdin, stdout: child.stdout!, stderr: child.stderr! }
  }
  const open = new Set<number>()
  const adoptFd = (fd: number, readable: boolean): Socket => {
    open.delete(fd)
    return new Socket({ fd, readable, writable: !readable })
  }
  try {
    const input = hasInput ? makePipe(shim, open) : null
    const [output, errors] = [makePipe(shim, open), makePipe(shim, open)]
    const streams = [input?.read ?? ('ignore' as const), output.write, errors.write]
    const child = spawn(file, args, { ...rest, stdio: hasChannel ? [...streams, 'pipe'] : streams })
    const stdin = input === null ? null : adoptFd(input.write, false)
    // Destroy stdin when the program ends, as Node does, so that a writer does not wait for ever.
    for (const event of ['exit', 'error']) child.once(event, () => stdin?.destroy())
    return { child, stdin, stdout: adoptFd(output.read, true), stderr: adoptFd(errors.read, true) }
  } finally {
    for (const fd of open) shim.fdClose(fd)
  }
}

function makePipe(shim: Shim, open: Set<number>): { readonly read: number; readonly write: number } {
  const ends = new Int32Array(2)
  orThrow(shim.pipeMake(ends), 'make a pipe')
  for (const fd of ends) open.add(fd)
  return { read: ends[0]!, write: ends[1]! }
}

/** Waits until the program has ended and its output is read. Call it right after {@link spawnPiped}. */
export async function whenClosed({
  child,
  stdout,
  stderr,
}: PipedProgram): Promise<[code: number | null, signal: NodeJS.Signals | null]> {
  const [[code, signal]] = await Promise.all([
    once(child, 'exit'),
    once(stdout, 'close'),
    once(stderr, 'close'),
  ])
  return [code, signal]
}
