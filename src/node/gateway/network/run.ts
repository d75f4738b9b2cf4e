/** Runs a program of a guest to its end, and collects its output. */

import type { Socket } from 'node:net'
import type { Readable } from 'node:stream'
import { setImmediate } from 'node:timers/promises'
import type { GuestProgram } from '../../../stack/host/guest/guest.ts'

const OUTPUT_BYTES = 16 * 1024 * 1024

/** Options of `network.run`, which runs a program until it exits. */
export interface NetworkRunOptions {
  readonly cwd?: string
  /** The program's complete environment. Default: the environment of this process. */
  readonly env?: NodeJS.ProcessEnv
  /** Data for the program's standard input. */
  readonly input?: string | Uint8Array
  /** Time after which the program gets SIGKILL, in ms. */
  readonly timeout?: number
  /** Maximum number of bytes to keep of stdout, and separately of stderr. Default: 16 MiB. */
  readonly maxBuffer?: number
}

/** The exit status and the output of a program that has run to completion behind the gateway. */
export interface NetworkRunResult {
  /** Exit code; null after a signal. */
  readonly status: number | null
  readonly signal: NodeJS.Signals | null
  readonly stdout: string
  readonly stderr: string
  readonly timedOut: boolean
  /** True if output beyond `maxBuffer` was discarded. */
  readonly truncated: boolean
}

/** A descendant may hold the pipe open, so reading stops when the program has exited and the pipe is empty. */
async function collect(pipe: Readable, exited: Promise<unknown>, bytesMax: number) {
  const chunks: Buffer[] = []
  let bytes = 0
  const append = (chunk: Buffer): void => {
    if (bytes < bytesMax) chunks.push(chunk.subarray(0, bytesMax - bytes))
    bytes += chunk.length
  }
  pipe.on('data', append)
  await exited
  for (let before = -1; before < bytes && bytes <= bytesMax;) {
    before = bytes
    // The event loop polls between two immediates.
    await setImmediate()
    await setImmediate()
  }
  ;(pipe.off('data', append) as Socket).unref()
  return { text: Buffer.concat(chunks).toString(), isCut: bytes > bytesMax }
}

export async function runToEnd(program: GuestProgram, options: NetworkRunOptions): Promise<NetworkRunResult> {
  const { input = '', timeout, maxBuffer = OUTPUT_BYTES } = options
  let isLate = false
  const kill = (): void => {
    isLate = true
    program.kill('SIGKILL')
  }
  const timer = timeout === undefined ? undefined : setTimeout(kill, timeout)
  // A program need not read its input.
  program.stdin!.on('error', () => {}).end(input)
  const [{ status, signal }, out, err] = await Promise.all([
    program.exited.finally(() => clearTimeout(timer)),
    collect(program.stdout!, program.exited, maxBuffer),
    collect(program.stderr!, program.exited, maxBuffer),
  ])
  program.stdin!.destroy()
  const timedOut = isLate && signal === 'SIGKILL'
  return { status, signal, stdout: out.text, stderr: err.text, timedOut, truncated: out.isCut || err.isCut }
}
