/** The checks of the plain arguments of the checked calls. */

import { shown } from '../../base/user-code.ts'
import type { Arena } from '../../streams/mblk/arena.ts'
import type { AnyQueue } from '../../streams/module.ts'
import { type Call, misuse } from './misuse.ts'

/** @param name - of the parameter */
export function mustBeInteger(call: Call, name: string, value: number, min: number, max: number): void {
  if (Number.isInteger(value) && value >= min && value <= max) return
  const range = max === Infinity ? (min === -Infinity ? '' : ` from ${min} up`) : ` from ${min} to ${max}`
  throw misuse(call, null, `${name} must be a whole number${range}, not ${shown(value)}`)
}

/** Checks that `length` bytes from `offset` are within `size` bytes. @param subject - has that size */
export function mustFit(call: Call, subject: string, offset: number, length: number, size: number): void {
  // Joining the name allocates, unless V8 has inlined this function, so it is done only for an error.
  if (!Number.isInteger(offset) || offset < 0)
    mustBeInteger(call, `the offset in ${subject}`, offset, 0, Infinity)
  mustBeInteger(call, 'the length', length, 0, Infinity)
  if (offset + length <= size) return
  const text = `${length} bytes at offset ${offset} do not fit in ${subject}, which has ${size}; check its size first`
  throw misuse(call, null, text)
}

/** Checks a destination that may be `bytes(mp)`. That is the whole arena, so its length alone protects no other block. */
export function mustStayInBlock(
  call: Call,
  arena: Partial<Arena>,
  to: Uint8Array,
  at: number,
  length: number,
): void {
  // An arena over given blocks has no such order.
  if (to !== arena.bytes || arena.classes![1]!.base === 0) return
  const { base, blockBytes } =
    arena.classes![at < arena.classes![1]!.base ? 0 : at < arena.classes![2]!.base ? 1 : 2]!
  const size = arena.partBytesAt!(at) || blockBytes
  mustFit(call, 'the block', ((at - base) % blockBytes) % size, length, size)
}

export function mustBeQueue(call: Call, q: AnyQueue): void {
  if (typeof q?.isRead !== 'boolean')
    throw misuse(call, null, `the first argument must be a queue, such as the "q" of put, not ${shown(q)}`)
}

export function mustBeArena(call: Call, arena: Arena): void {
  if (typeof arena?.take !== 'function')
    throw misuse(call, null, `the arena must be q.stream.runtime.arena, not ${shown(arena)}`)
}

/** @param name - of the parameter */
export function mustBeBytes(call: Call, name: string, bytes: ArrayLike<number>): void {
  // An array of another realm, as under Jest, is no instance of ours.
  if (!ArrayBuffer.isView(bytes) || (bytes as Uint8Array).BYTES_PER_ELEMENT !== 1)
    throw misuse(call, null, `${name} must be a Buffer or Uint8Array, not ${shown(bytes)}`)
}

export function mustBeCopyPlace(call: Call, { copies }: Pick<Arena, 'copies'>, place: string): void {
  if (!Object.hasOwn(copies, place))
    throw misuse(call, null, `"place" names the counter of the copy: pass 'stack', not ${shown(place)}`)
}
