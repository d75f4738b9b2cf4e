// Datagrams cut into three fragments and, with the argument `join`, put together again. Prints what that allocated, as JSON.

import { instant } from '../../src/stack/base/time.ts'
import { fragment } from '../../src/stack/inet/ip/fragments/fragment.ts'
import { Reassembly } from '../../src/stack/inet/ip/fragments/reassembly.ts'
import { freemsg } from '../../src/stack/streams/mblk/alloc.ts'
import { Arena } from '../../src/stack/streams/mblk/arena.ts'
import type { Mblk } from '../../src/stack/streams/mblk/mblk.ts'
import { copymsg, messageFrom } from '../../src/stack/streams/mblk/pullup.ts'
import { ipv4Packet, ipv6Packet, pattern } from '../support/inet/packets.ts'
import { measureAllocation } from './allocation.ts'

const DATAGRAMS = 333_334
const SIZE = 3_000
const joins = process.argv[2] === 'join'

const arena = new Arena({ sizeBytes: 8 * 1024 * 1024 })
const reassembly = new Reassembly({ onExpire: freemsg })
// They lie in the arena, since a copy into it from other memory makes a view when there is no shim.
const packets = [ipv4Packet(pattern(SIZE)), ipv6Packet(pattern(SIZE))].map(
  packet => messageFrom(arena, packet, 0, packet.length, 'edge')!,
)
let now = 0
let family: 4 | 6 = 4
let whole = 0

const emit = (mp: Mblk): void => {
  const datagram = joins ? reassembly.input(mp, family, instant(now)) : mp
  if (datagram === null) return
  whole++
  freemsg(datagram)
}

function loop(datagrams: number): void {
  whole = 0
  for (let i = 0; i < datagrams; i++) {
    now += 10
    family = (i & 1) === 0 ? 4 : 6
    const mp = copymsg(packets[i & 1]!)!
    fragment(mp, family, 1_500, i, emit)
  }
  if (whole !== (joins ? 1 : 3) * datagrams)
    throw new Error(`${whole} packets came of ${datagrams} datagrams`)
}

const measured = await measureAllocation(DATAGRAMS, loop, joins ? 1 : undefined)
for (const packet of packets) freemsg(packet)
arena.assertWhole()
console.log(JSON.stringify(measured))
