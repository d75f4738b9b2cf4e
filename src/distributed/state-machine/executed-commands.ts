/** The commands that an undo must repeat. They are kept as bytes, which cost the garbage collector nothing. */
import { FALSE, TRUE, UNSIGNED } from './values/cbor.ts'
import { CborReader } from './values/reader.ts'
import { CborWriter } from './values/writer.ts'

/** All that a command's effect depends on, besides the state. */
export interface CommandInput {
  readonly name: string
  readonly argument: Uint8Array
  readonly nowMs: number
  readonly seed: number
  /** How many scheduled commands were waiting, and the size of their arguments. */
  readonly waitingCount: number
  readonly waitingBytes: number
}

/** A buffer that has held more is not used again. */
const RETAINED_BYTES_MAX = 1024 * 1024

export class ExecutedCommands {
  private writer = new CborWriter(Number.POSITIVE_INFINITY)
  /** Most commands differ from the one before only in seed and argument. The rest is then left out. */
  private last: CommandInput | null = null

  get isEmpty(): boolean {
    return this.last === null
  }

  clear(): void {
    if (this.writer.length > RETAINED_BYTES_MAX) this.writer = new CborWriter(Number.POSITIVE_INFINITY)
    this.writer.length = 0
    this.last = null
  }

  add(input: CommandInput): void {
    const { writer, last } = this
    const { name, nowMs, waitingCount, waitingBytes } = input
    const isSame =
      last?.name === name &&
      last.nowMs === nowMs &&
      last.waitingCount === waitingCount &&
      last.waitingBytes === waitingBytes
    writer.byte(isSame ? TRUE : FALSE)
    if (!isSame) for (const field of [name, nowMs, waitingCount, waitingBytes]) writer.value(field)
    writer.head(UNSIGNED, input.seed)
    writer.byteString(input.argument)
    this.last = input
  }

  *[Symbol.iterator](): Generator<CommandInput> {
    const reader = new CborReader(this.writer.written, 0)
    const next = <Field>(): Field => reader.value() as Field
    let common: Omit<CommandInput, 'seed' | 'argument'> | undefined
    while (!reader.isAtEnd) {
      if (!next<boolean>())
        common = { name: next(), nowMs: next(), waitingCount: next(), waitingBytes: next() }
      const { name, nowMs, waitingCount, waitingBytes } = common!
      const seed = next<number>()
      yield { name, argument: reader.byteString(), nowMs, seed, waitingCount, waitingBytes }
    }
  }
}
