/** Keeps the newest output of a program, through all its runs. */
import type { Socket } from 'node:net'
import type { Readable } from 'node:stream'
import { setImmediate } from 'node:timers/promises'
import type { StartedProgram } from './started-program.ts'

const OUTPUT_BYTES = 16 * 1024 * 1024
/** Most bytes that are read after the exit: more than a pipe holds. A child may go on writing for ever. */
const AFTER_EXIT_BYTES = 2 * 1024 * 1024

class ProgramOutput {
  /** Number of bytes that the program has written. */
  written = 0
  private readonly bytesMax: number
  private chunks: Buffer[] = []
  private bufferedBytes = 0

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax
  }

  /** @returns false if older output is lost */
  add(chunk: Buffer): boolean {
    this.chunks.push(chunk)
    this.written += chunk.length
    this.bufferedBytes += chunk.length
    if (this.bufferedBytes > 2 * this.bytesMax) this.since(0)
    return this.written <= this.bytesMax
  }

  /** @param offset - an earlier value of {@link written} */
  since(offset: number): Buffer {
    if (this.chunks.length !== 1 || this.bufferedBytes > this.bytesMax)
      this.chunks = [Buffer.concat(this.chunks).subarray(-this.bytesMax)]
    this.bufferedBytes = this.chunks[0]!.length
    return this.chunks[0]!.subarray(Math.max(0, this.bufferedBytes - (this.written - offset)))
  }

  /** Call it after the exit. A child may hold the pipe open, so this waits only until the pipe is empty. */
  async drain(pipe: Readable): Promise<void> {
    const limit = this.written + AFTER_EXIT_BYTES
    for (let before = -1; before < this.written && this.written < limit;) {
      before = this.written
      // The event loop polls between two immediates.
      await setImmediate()
      await setImmediate()
    }
    ;(pipe as Socket).unref()
  }
}

/** A place in a program's output: the bytes of stdout and of stderr before it. */
export type OutputMark = readonly [stdout: number, stderr: number]

export class ProgramOutputs {
  /** Called when stdout or stderr exceeds its limit. */
  onOverflow: (() => void) | null = null
  readonly stdout: ProgramOutput
  readonly stderr: ProgramOutput

  constructor(bytesMax: number = OUTPUT_BYTES) {
    this.stdout = new ProgramOutput(bytesMax)
    this.stderr = new ProgramOutput(bytesMax)
  }

  /** @returns a function that reads the rest after the exit */
  follow(started: StartedProgram): () => Promise<unknown> {
    const names = ['stdout', 'stderr'] as const
    for (const name of names) started[name].on('data', chunk => this[name].add(chunk) || this.onOverflow?.())
    return () => Promise.all(names.map(name => this[name].drain(started[name])))
  }

  mark(): OutputMark {
    return [this.stdout.written, this.stderr.written]
  }

  since([stdout, stderr]: OutputMark): [stdout: Buffer, stderr: Buffer] {
    return [this.stdout.since(stdout), this.stderr.since(stderr)]
  }

  /** @returns the first match in stdout, or else in stderr */
  find(wanted: string | RegExp, mark: OutputMark): string | undefined {
    const outputs = this.since(mark)
    if (typeof wanted === 'string') return outputs.some(bytes => bytes.includes(wanted)) ? wanted : undefined
    return outputs[0].toString().match(wanted)?.[0] ?? outputs[1].toString().match(wanted)?.[0]
  }
}
