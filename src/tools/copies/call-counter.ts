/** Counts calls of JavaScript that copy, by their stack trace. Runs in each thread of the program. */
import { AsyncLocalStorage } from 'node:async_hooks'
import { type CopySize, runsProgramCode } from './copying-calls.ts'
import { type CountingLibrary, SHORT_BYTES } from './library.ts'
import { LineSampler } from './line-sampler.ts'
import { type AnyFunction, copyProperties } from './replace.ts'
import type { UnseenKind } from './table.ts'
import { FRAME_COUNT, Tracer } from './tracer.ts'

/** The parts of Node that work for an earlier caller. Other code may inherit that caller's context by chance. */
const DEFERRED_WORK = /node:internal\/(deps\/undici|fs\/read)/
/** Number of traces whose row a thread remembers. */
const TRACES_MAX = 20_000

/** A place in the program, for which Node copies later. */
export interface Caller {
  readonly trace: string
  /** The rows of the calls that were counted for it. */
  readonly rows: Map<string, number>
}

const newCaller = (trace: string): Caller => ({ trace, rows: new Map() })

function joinedTrace(here: Caller, earlier: Caller): string {
  const lines = `${here.trace}\n${earlier.trace}`.split('\n').filter(line => !line.includes(__filename))
  return lines.slice(0, 2 * FRAME_COUNT).join('\n')
}

function getOrCompute<Key, Value>(known: Map<Key, Value>, key: Key, compute: () => Value): Value {
  if (!known.has(key)) {
    if (known.size === TRACES_MAX) known.clear()
    known.set(key, compute())
  }
  return known.get(key)!
}

export class CallCounter {
  /** The caller on whose behalf Node is working. Its frames continue the traces of that work. */
  readonly callers = new AsyncLocalStorage<Caller | undefined>()
  private readonly native: CountingLibrary
  private readonly shortestBytes: number
  private readonly tracedBytes: number
  private readonly tracer = new Tracer()
  private readonly joined = new WeakMap<Caller, Map<Caller, Caller>>()
  private readonly traces = new Map<string, Caller>()
  /** A counted call is running. The calls that it makes belong to it. */
  private isInCall = false

  constructor(native: CountingLibrary, shortestBytes: number) {
    this.native = native
    this.shortestBytes = shortestBytes
    this.tracedBytes = native.tracedBytes()
  }

  /** Replaces methods of an object by ones that count. */
  wrap(owner: object, label: string, methods: Readonly<Record<string, CopySize>>): void {
    for (const [name, size] of Object.entries(methods))
      if (name in owner) Reflect.set(owner, name, this.counting(Reflect.get(owner, name), label + name, size))
  }

  /** @returns the place that is running now */
  caller(): Caller {
    return this.uncounted(() => this.callerBelow(this.uncounted as AnyFunction))
  }

  /**
   * Gives a caller the copy of `bytes` that native code has just made.
   * @returns false if there was no such copy
   */
  claim(caller: Caller, call: string, bytes: number): boolean {
    if (!(bytes >= SHORT_BYTES) || this.native.takeBack(bytes) === 0) return false
    this.uncounted(() => this.native.add(this.rowOf('script', call, caller), bytes))
    return true
  }

  /** No later {@link claim} gets a copy that was made before now. */
  forgetRecent(): void {
    this.native.forget()
  }

  noteUnseen(kind: UnseenKind, ...details: string[]): void {
    this.uncounted(() => this.native.add(this.native.rowOf(['unseen', kind, ...details].join('\n')), 0))
  }

  /** Leaves out the copies of the counting itself. */
  uncounted<Result>(action: () => Result): Result {
    if (this.isInCall) return action()
    this.isInCall = true
    this.native.divert()
    try {
      return action()
    } finally {
      this.isInCall = false
      this.native.resume()
    }
  }

  private counting(original: AnyFunction, call: string, size: CopySize): AnyFunction {
    const counter = this
    const { native, shortestBytes, tracedBytes } = this
    const withinRow = native.rowOf(`within\n${call}`)
    const shortOnes = new LineSampler()
    function counted(this: unknown, ...args: unknown[]): unknown {
      if (counter.isInCall || runsProgramCode(call, args)) return Reflect.apply(original, this, args)
      counter.isInCall = true
      native.divert()
      try {
        const result = Reflect.apply(original, this, args)
        const seen = native.resume()
        // The copies of the counting itself are left out.
        native.divert()
        const bytes = Math.max(0, size(result, this, args) ?? seen)
        const caller = bytes >= tracedBytes ? counter.callerBelow(counted) : null
        if (caller !== null) native.add(counter.rowOf('script', call, caller), bytes)
        else if (bytes >= shortestBytes) {
          if (shortOnes.isDue(bytes))
            shortOnes.hold(bytes, counter.rowOf('script', call, counter.callerBelow(counted)))
          native.add(shortOnes.rowFor(bytes), bytes)
        }
        // A small rest is not worth a line of its own.
        const hasLine = caller !== null && seen > 1.5 * bytes
        if (seen > bytes)
          native.add(hasLine ? counter.rowOf('within', call, caller) : withinRow, seen - bytes)
        return result
      } finally {
        counter.isInCall = false
        native.resume()
      }
    }
    return copyProperties(counted, original)
  }

  private callerBelow(below: AnyFunction): Caller {
    const here = getOrCompute(this.traces, this.tracer.identity(below), () =>
      newCaller(this.tracer.text(below)),
    )
    const earlier = this.callers.getStore()
    if (earlier === undefined) return here
    const joined = this.joined.get(earlier) ?? new Map<Caller, Caller>()
    this.joined.set(earlier, joined)
    return getOrCompute(joined, here, () => {
      if (!DEFERRED_WORK.test(here.trace)) return here
      // Equal traces share a caller. Otherwise a loop of callbacks would hold one for each of its turns.
      const trace = joinedTrace(here, earlier)
      return getOrCompute(this.traces, trace, () => newCaller(trace))
    })
  }

  private rowOf(kind: 'script' | 'within', call: string, caller: Caller): number {
    return getOrCompute(caller.rows, kind + call, () =>
      this.native.rowOf(`${kind}\n${call}\n${caller.trace}`),
    )
  }
}
