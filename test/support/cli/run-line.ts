/** Runs a command line in the test's own process and gathers what it said. */

import { PassThrough } from 'node:stream'
import { FEATURES } from '../../../src/entry/features.ts'
import type { CommandHost } from '../../../src/tools/cli/output.ts'
import { type CliProgram, runCli } from '../../../src/tools/cli/program.ts'

export interface Said {
  readonly code: number
  readonly stdout: string
  readonly stderr: string
  /** The same as `stdout`, where it is no text. */
  readonly bytes: Buffer
}

export interface RunOptions {
  readonly env?: Readonly<Record<string, string | undefined>>
  readonly stdin?: string
  readonly tty?: boolean
  /** Width of the terminal. */
  readonly columns?: number
  readonly signal?: AbortSignal
  /** Called with all of the standard output so far, whenever it grows. */
  readonly onOutput?: (stdout: string) => void
}

/** @param line - the words behind `putnext`, or one text that is cut at spaces */
export async function runLine(
  program: CliProgram,
  line: string | readonly string[],
  options: RunOptions = {},
): Promise<Said> {
  const stdin = new PassThrough()
  stdin.end(options.stdin ?? '')
  const host = {
    features: async () => FEATURES,
    stdin,
    ...gather(options.tty === true),
    env: options.env ?? {},
  }
  Object.assign(host.stdout, { columns: options.columns })
  host.stdout.on('data', () => options.onOutput?.(host.stdout.text))
  const words = typeof line === 'string' ? line.split(' ').filter(word => word !== '') : line
  const code = await runCli(program, words, host, options.signal ?? new AbortController().signal)
  const { text, chunks } = host.stdout
  return { code, stdout: text, stderr: host.stderr.text, bytes: Buffer.concat(chunks) }
}

function gather(isTTY: boolean): {
  stdout: CommandHost['stdout'] & { text: string; chunks: Buffer[] }
  stderr: CommandHost['stderr'] & { text: string }
} {
  const make = () => {
    const stream = Object.assign(new PassThrough(), { isTTY, text: '', chunks: [] as Buffer[] })
    stream.on('data', (chunk: Buffer) => {
      stream.text += chunk.toString('utf8')
      stream.chunks.push(chunk)
    })
    return stream
  }
  return { stdout: make(), stderr: make() }
}
