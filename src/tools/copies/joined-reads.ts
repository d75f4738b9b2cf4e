/** Gives a line to the copy by which a stream's `read` joins the chunks that have waited. */
import { Readable } from 'node:stream'
import type { CallCounter } from './call-counter.ts'
import { SHORT_BYTES } from './library.ts'
import { replace } from './replace.ts'

interface Read {
  readonly stream: Readable & { readonly readableBuffer?: Iterable<Uint8Array | null> }
  /** The buffers that may be the result, each with the lengths of the chunks that would fill it. */
  joins?: WeakMap<object, readonly number[]>
}

function partsOf({ stream }: Read, bytes: number): number[] {
  const parts: number[] = []
  let left = bytes
  for (const chunk of stream.readableBuffer ?? []) {
    if (left === 0) break
    if (chunk === null) continue
    parts.push(Math.min(chunk.length, left))
    left -= parts.at(-1)!
  }
  return parts
}

/**
 * `read` also runs the program's code, so it cannot be counted as a whole. It may fetch more chunks first, so they are
 * known only when it allocates its result.
 */
export function traceJoinedReads(counter: CallCounter): void {
  let running: Read | undefined
  replace(Buffer, 'allocUnsafe', (allocate, self, args) => {
    const buffer = Reflect.apply(allocate, self, args) as Buffer
    const { length } = buffer
    if (running !== undefined && length >= SHORT_BYTES && length <= running.stream.readableLength) {
      running.joins ??= new WeakMap()
      running.joins.set(buffer, partsOf(running, length))
    }
    return buffer
  })
  replace(Readable.prototype, 'read', (original, stream, args) => {
    const outer = running
    const read: Read = { stream: stream as Readable }
    running = read.stream.readableObjectMode ? undefined : read
    try {
      const result = Reflect.apply(original, stream, args)
      const parts = read.joins?.get(result as object)
      if (parts !== undefined) {
        const caller = counter.caller()
        for (const bytes of parts) counter.claim(caller, 'chunks joined by read', bytes)
      }
      return result
    } finally {
      running = outer
    }
  })
}
