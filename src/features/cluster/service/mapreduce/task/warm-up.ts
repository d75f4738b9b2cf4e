/** Makes V8 compile the task code before the first task. Otherwise a thread's first tasks take 50% longer. */

import type { Functions } from '../steps/functions.ts'
import { MemorySource, type Sink } from './bytes-source.ts'
import { runMap, runReduce, stepsOf } from './task.ts'

const ROUNDS = 4
const WORDS = 20_000
const DISTINCT_WORDS = 4_093
const SPACE = 32
const LAST_KEY = Uint8Array.of(97)

/** A word count, which resembles most jobs. */
const wordCount: Functions = {
  mapBytes: (bytes, from, to, emit) => {
    // A key at the very end of its buffer takes another path, whose first use would discard the compiled code.
    emit.bytes(LAST_KEY, 0, LAST_KEY.length, 1)
    for (let at = from; at < to; at++) {
      const start = at
      while (at < to && bytes[at]! > SPACE) at++
      if (start < at) emit.bytes(bytes, start, at, 1)
    }
  },
  reduce: 'sum',
}

/** Returns sample text with short and long words, each repeated several times. */
function sampleText(): Buffer {
  const words = Array.from({ length: WORDS }, (_, at) =>
    ((at * at) % DISTINCT_WORDS).toString(36).repeat(1 + (at % 5)),
  )
  return Buffer.from(`${words.join(' ').replace(/((?:\S+ ){9})/g, '$1\n')}\n`)
}

export async function warmUp(): Promise<void> {
  const steps = stepsOf(wordCount)
  const text = sampleText()
  const order = { start: 0, end: text.length, origin: { file: '', input: 0 }, reduces: 2, skip: [] }
  for (let round = 0; round < ROUNDS; round++) {
    const written: Buffer[] = []
    const sink: Sink = { write: bytes => void written.push(Buffer.from(bytes)) }
    const { parts } = await runMap(steps, { ...order, input: new MemorySource(text) }, sink)
    const source = new MemorySource(Buffer.concat(written))
    await runReduce(
      steps,
      [...parts, ...parts].map(part => ({ source, ...part })),
      [],
      { write: () => {} },
    )
  }
}
