/** The random numbers of the two directions of an `impair`. */
import { Prng, type Random, seedOf } from '../../base/prng.ts'
import type { Runtime } from '../../streams/runtime.ts'
import type { ImpairOptions } from './impair-options.ts'

/** Most named streams that a stack continues. Further ones start anew with each instance. */
const NAMED_MAX = 4_096

const named = new WeakMap<Runtime, Map<string, Random>>()

/** A link that is cleared and impaired again must not repeat its losses, so the stack keeps the stream. */
function namedStream(runtime: Runtime, name: string): Random {
  const streams = named.get(runtime) ?? new Map<string, Random>()
  const random = streams.get(name) ?? new Prng(seedOf(runtime.siblings?.index ?? 0, name))
  if (streams.size < NAMED_MAX) named.set(runtime, streams.set(name, random))
  return random
}

/** @returns the generators for outgoing and incoming packets */
export function randomStreams(runtime: Runtime, { seed, randomStream }: ImpairOptions): [Random, Random] {
  if (seed === null && randomStream !== null)
    return [namedStream(runtime, randomStream), namedStream(runtime, `${randomStream} in`)]
  // With equal seeds, all processors would lose their n-th packet.
  const own = (seed ?? runtime.random.int32()) ^ Math.imul(runtime.siblings?.index ?? 0, 0x9e3779b1)
  return [new Prng(own), new Prng(~own)]
}
