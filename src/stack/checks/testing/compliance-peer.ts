/**
 * Decides if a connection module is checked against itself. A framing or a cipher must undo its own output. A client of
 * some protocol, or a pair of filters, need not: it is recognized by an `up` that works on other data.
 */

import { freemsg } from '../../streams/mblk/alloc.ts'
import { messageFrom } from '../../streams/mblk/pullup.ts'
import { M_DATA, M_ERROR } from '../../streams/mblk/types.ts'
import type { AnyModule } from '../../streams/module.ts'
import { makePrimitive, ORDREL_IND, ORDREL_REQ } from '../../transport/primitives.ts'
import type { Bench, Direction } from './compliance-bench.ts'
import { flat } from './messages.ts'
import { insertBetween, makeRig } from './probe.ts'
import { makeTestRuntime } from './runtime.ts'

/** Bytes of the short sample, which has every value. */
export const SHORT_BYTES = 301
/** Text that a filter accepts and a decoder does not: it is shorter than any of its letters, read as a length. */
const PLAIN_TEXT = Buffer.from('One line\r\n\r\nAnd another one\r\n')
const ARENA_BYTES = 4 * 1024 * 1024

type Functions = Partial<Record<'greet' | 'isReady' | 'down' | 'downEnd' | 'up' | 'upEnd', unknown>>

/** The functions of a connection module; null for another kind of module. */
export function connectionDefinition(info: AnyModule): Functions | null {
  const { kind, definition } = info as { kind?: string; definition?: Functions }
  return kind === 'connection' ? definition! : null
}

export const completesHandshake = (definition: Functions | null): boolean =>
  definition?.greet !== undefined || definition?.isReady !== undefined

/** Whole messages of the module's own, or else lines with every value of a byte. */
export function sample(bench: Bench, size: number): Buffer {
  if (bench.options.message === undefined)
    return Buffer.from(
      Array.from({ length: size }, (_, at) => (at === size - 1 ? 0x0a : (at + (at >> 8)) & 0xff)),
    )
  const parts: Uint8Array[] = []
  for (let total = 0; total < size; total += parts.at(-1)!.length || 1) {
    const mp = bench.message(parts.length)
    parts.push(flat(mp))
    freemsg(mp)
  }
  return Buffer.concat(parts)
}

/** @returns the reason not to check the module against itself; null if there is none */
export function peerSkipReason(bench: Bench): string | null {
  const { peer } = bench.options
  const definition = connectionDefinition(bench.info)!
  if (peer !== undefined) return peer === false ? '"compliance" has "peer: false"' : null
  const { greet, down, downEnd, up } = definition
  if (!up || !(greet || down || downEnd)) return 'the module works in one direction'
  if (completesHandshake(definition)) return null
  const data = sample(bench, SHORT_BYTES)
  const wire = convert(bench, 'down', data)
  if (wire.hasThrown) return null
  if (wire.isRefused)
    return '"down" refused the sample; in "compliance", "message" makes data that it accepts'
  const back = convert(bench, 'up', wire.bytes)
  if (!back.isRefused && back.bytes.equals(data)) return null
  const isFilter = wire.bytes.equals(data) || upWorksOn(bench, PLAIN_TEXT)
  const isClient = back.isRefused && back.bytes.length === 0 && upWorksOn(bench, data)
  if (!isFilter && !isClient) return null
  return '"up" does not undo "down", and reads other data; if it should undo it, add "peer: true" to "compliance"'
}

/** True if `up` delivers something for the input, and loses or alters none of it when it comes byte by byte. */
function upWorksOn(bench: Bench, input: Buffer): boolean {
  const unsplit = convert(bench, 'up', input)
  const cut = convert(bench, 'up', input, 1)
  if (unsplit.isRefused || cut.isRefused || unsplit.bytes.length === 0) return false
  return cut.bytes.length > unsplit.bytes.length || cut.bytes.equals(unsplit.bytes)
}

interface Conversion {
  readonly bytes: Buffer
  /** The module reset the connection. */
  readonly isRefused: boolean
  /** It did so with another error than a `StackError`. */
  readonly hasThrown: boolean
}

/**
 * Passes data and its end through a new instance: down at this end, or up at its peer. The instance has its own runtime,
 * since a fault here breaks no rule.
 */
function convert(
  { info, options }: Bench,
  direction: Direction,
  input: Buffer,
  size = input.length,
): Conversion {
  const test = makeTestRuntime({ arenaOptions: { sizeBytes: ARENA_BYTES, poison: false } })
  const rig = makeRig(test, { isClient: (direction === 'down') === (options.isClient ?? true) })
  insertBetween(rig, info, options.open)
  const [from, to] = direction === 'down' ? [rig.top, rig.bottom] : [rig.bottom, rig.top]
  const parts: Uint8Array[] = []
  let isRefused = false
  const settle = (): void => {
    test.settle()
    isRefused ||= rig.top.got.some(mp => mp.type === M_ERROR)
    parts.push(...to.got.filter(mp => mp.type === M_DATA).map(flat))
    rig.top.discard()
    rig.bottom.discard()
  }
  for (let at = 0; at < input.length && !isRefused; at += size) {
    from.send(messageFrom(test.arena, input, at, Math.min(at + size, input.length), 'stack')!)
    settle()
  }
  from.send(makePrimitive(test.arena, direction === 'down' ? ORDREL_REQ : ORDREL_IND)!)
  settle()
  rig.stream.close()
  return { bytes: Buffer.concat(parts), isRefused, hasThrown: test.runtime.counters['module-faults'] > 0 }
}
