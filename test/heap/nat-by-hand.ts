/**
 * The example NAT without the kit, as fast as a careful author would write it: no allocation, and bounds checked. It
 * knows neither frames nor source routes, and gives no reasons.
 */

import { type PacketAddress, packetAddress } from '../../src/stack/base/address/packet-address.ts'
import { i32, putI32, putU16, u16 } from '../../src/stack/base/bytes.ts'
import { fold, sumBytes, swapSum } from '../../src/stack/base/checksum.ts'
import { type Mblk, OFFLOAD_CSUM_NEEDED } from '../../src/stack/streams/mblk/mblk.ts'
import { msgdsize } from '../../src/stack/streams/mblk/message.ts'
import { pullupmsg, unshare } from '../../src/stack/streams/mblk/pullup.ts'
import { M_DATA } from '../../src/stack/streams/mblk/types.ts'
import type { ModuleInfo } from '../../src/stack/streams/module.ts'
import { putnext } from '../../src/stack/streams/putnext.ts'
import type { Queue } from '../../src/stack/streams/queue.ts'

interface State {
  readonly inside: PacketAddress
  readonly outside: PacketAddress
  readonly mss: number
  packets: number
}

const HEADER_BYTES_MAX = 256

function mend(b: Uint8Array, at: number, delta: number, zero = 0): void {
  putU16(b, at, fold((u16(b, at) ^ 0xffff) + delta) ^ 0xffff || zero)
}

/** @returns the change of the sum, or 0 if the address is another */
function swap(b: Uint8Array, at: number, from: Int32Array, to: Int32Array): number {
  for (let i = 0; i < from.length; i++) if (i32(b, at + 4 * i) !== from[i]) return 0
  let delta = 0
  for (let i = 0; i < from.length; i++) {
    putI32(b, at + 4 * i, to[i]!)
    delta += (~from[i]! >>> 16) + (~from[i]! & 0xffff) + (to[i]! >>> 16) + (to[i]! & 0xffff)
  }
  return delta
}

function clamp(b: Uint8Array, tcp: number, limit: number, mss: number, isOpen: boolean): void {
  const end = Math.min(limit, tcp + 4 * (b[tcp + 12]! >> 4))
  for (let at = tcp + 20; at + 4 <= end && b[at] !== 0; at += b[at] === 1 ? 1 : Math.max(2, b[at + 1]!)) {
    if (b[at] !== 2 || u16(b, at + 2) <= mss) continue
    const delta = (u16(b, at + 2) ^ 0xffff) + mss
    putU16(b, at + 2, mss)
    if (!isOpen) mend(b, tcp + 16, (at - tcp) & 1 ? swapSum(delta) : delta)
  }
}

function translate(state: State, mp: Mblk, ip: number, isDown: boolean): void {
  const b = mp.dblk.bytes
  const end = mp.wptr
  const isQuote = ip !== mp.rptr
  const is4 = b[ip]! >> 4 === 4
  let at = ip + (is4 ? 4 * (b[ip]! & 15) : 40)
  if (at > end || at < ip + 20 || (!is4 && b[ip]! >> 4 !== 6)) return
  const from = isDown ? state.inside : state.outside
  const to = isDown ? state.outside : state.inside
  const isSource = isDown !== isQuote
  const delta = is4
    ? swap(b, ip + (isSource ? 12 : 16), from.v4!, to.v4!)
    : swap(b, ip + (isSource ? 8 : 24), from.v6!, to.v6!)
  if (is4) mend(b, ip + 10, delta)
  if (is4 && (u16(b, ip + 6) & 0x1fff) !== 0) return
  let protocol = b[ip + (is4 ? 9 : 6)]!
  while (!is4 && (protocol === 0 || protocol === 43 || protocol === 44 || protocol === 60)) {
    if (at + 8 > end || (protocol === 44 && u16(b, at + 2) > 7)) return
    protocol = b[at]!
    at += 8 + 8 * b[at + 1]!
  }
  const isIcmp = protocol === (is4 ? 1 : 58)
  const sum = at + (protocol === 6 ? 16 : protocol === 17 ? 6 : isIcmp ? 2 : end)
  if (sum + 2 > end) return
  const isOpen = (mp.offload & OFFLOAD_CSUM_NEEDED) !== 0
  if (isOpen) putU16(b, sum, fold(u16(b, sum) + delta))
  else if (protocol === 17 ? u16(b, sum) !== 0 : protocol !== 1)
    mend(b, sum, delta, protocol === 17 ? 0xffff : 0)
  if (isQuote) return
  if (protocol === 6 && (b[at + 13]! & 2) !== 0) clamp(b, at, end, state.mss, isOpen)
  if (!isIcmp || !(is4 ? b[at] === 3 || b[at] === 11 || b[at] === 12 : b[at]! < 128)) return
  const stop = Math.min(end, at + HEADER_BYTES_MAX)
  const before = sumBytes(b, at + 8, stop)
  translate(state, mp, at + 8, isDown)
  mend(b, sum, (before ^ 0xffff) + sumBytes(b, at + 8, stop))
}

function put(q: Queue<State>, mp: Mblk, isDown: boolean): void {
  if (mp.type !== M_DATA) return putnext(q, mp)
  const pulled = pullupmsg(mp, Math.min(msgdsize(mp), HEADER_BYTES_MAX))
  const own = pulled && unshare(pulled)
  if (own === null) return
  q.state.packets++
  translate(q.state, own, own.rptr, isDown)
  putnext(q, own)
}

export const natByHand: ModuleInfo<State> = {
  name: 'nat-by-hand',
  hiwat: 65_536,
  lowat: 16_384,
  open(_q, options) {
    const { inside, outside, mss } = options as { inside: string[]; outside: string[]; mss: number }
    return { inside: packetAddress(...inside), outside: packetAddress(...outside), mss, packets: 0 }
  },
  close() {},
  read: { put: (q, mp) => put(q, mp, false) },
  write: { put: (q, mp) => put(q, mp, true) },
}
