/**
 * Lets several TCP listeners or UDP endpoints have one port. Those with one address and `reusePort` share its flows, as
 * with SO_REUSEPORT on Linux.
 */
import { REMOTE } from './unitdata.ts'

/** Which local addresses of a family a socket accepts: none, any, or only its own. */
export const ACCEPT_NONE = 0
export const ACCEPT_ANY = 1
export const ACCEPT_EXACT = 2

type BoundSocket = Readonly<
  Record<'accept4' | 'accept6' | `local${0 | 1 | 2 | 3}`, number> &
    Record<'reuseAddress' | 'reusePort', boolean>
>

/**
 * Whether two sockets conflict on a port: their families and addresses overlap, and they have neither
 * `reuseAddress` nor `reusePort` in common.
 */
export function bindsConflict(a: BoundSocket, b: BoundSocket): boolean {
  if (a === b || (a.reuseAddress && b.reuseAddress) || (a.reusePort && b.reusePort)) return false
  const both4 = a.accept4 !== ACCEPT_NONE && b.accept4 !== ACCEPT_NONE
  if (both4 && (a.accept4 === ACCEPT_ANY || b.accept4 === ACCEPT_ANY || a.local3 === b.local3)) return true
  const both6 = a.accept6 !== ACCEPT_NONE && b.accept6 !== ACCEPT_NONE
  return both6 && (a.accept6 === ACCEPT_ANY || b.accept6 === ACCEPT_ANY || sameLocal(a, b))
}

function sameLocal(a: BoundSocket, b: BoundSocket): boolean {
  return a.local0 === b.local0 && a.local1 === b.local1 && a.local2 === b.local2 && a.local3 === b.local3
}

/** A listener or an endpoint, in the list of its port. */
interface PortMember<T> {
  readonly reusePort: boolean
  readonly nextOnPort: T | null
}

/**
 * Chooses the socket for a flow among those that match as well as `first` does. The choice stays the same until one of
 * them opens or closes.
 * @param first - the best match that comes first in its port's list
 * @param scoreOf - how well a socket matches the control block at `at`
 * @param hash - from {@link flowHash}
 */
export function selectReusePort<T extends PortMember<T>>(
  first: T,
  scoreOf: (socket: T, words: Int32Array, at: number, v4: boolean) => number,
  words: Int32Array,
  at: number,
  v4: boolean,
  hash: number,
): T {
  const score = scoreOf(first, words, at, v4)
  let count = 0
  for (let each: T | null = first; each !== null; each = each.nextOnPort)
    if (each.reusePort && scoreOf(each, words, at, v4) === score) count++
  let selected = first
  for (let left = hash % count; left > 0;) {
    selected = selected.nextOnPort!
    if (selected.reusePort && scoreOf(selected, words, at, v4) === score) left--
  }
  return selected
}

/** Hashes the peer's address in a control block, and its port. @returns 0 to 2^30 - 1 */
export function flowHash(seed: number, words: Int32Array, at: number, remotePort: number): number {
  let hash = seed ^ remotePort
  for (let i = 0; i < 4; i++) hash = Math.imul(hash ^ (hash >>> 15), 0x2c1b3c6d) ^ words[at + REMOTE + i]!
  hash = Math.imul(hash ^ (hash >>> 15), 0x297a2d39)
  return (hash ^ (hash >>> 16)) & 0x3fffffff
}
