// TCP GSO packets over an impaired link, cut and joined as the argument says. Prints what that allocated, as JSON.

import { ACK } from '../../src/stack/base/wire.ts'
import { Lockstep } from '../../src/stack/checks/lockstep.ts'
import { SegmentJoiner } from '../../src/stack/driver/tun-join.ts'
import { makeWire } from '../../src/stack/driver/wire.ts'
import { impairModule } from '../../src/stack/module/impair/impair.ts'
import { LINK_TSO4 } from '../../src/stack/streams/link-info.ts'
import { dupmsg, freemsg } from '../../src/stack/streams/mblk/alloc.ts'
import { Arena } from '../../src/stack/streams/mblk/arena.ts'
import { OFFLOAD_CSUM_NEEDED, OFFLOAD_GSO_TCP4 } from '../../src/stack/streams/mblk/mblk.ts'
import { messageFrom } from '../../src/stack/streams/mblk/pullup.ts'
import type { ModuleInfo } from '../../src/stack/streams/module.ts'
import { getq, putq, Queue } from '../../src/stack/streams/queue.ts'
import { Stream } from '../../src/stack/streams/stream.ts'
import { measureAllocation } from './allocation.ts'

/** Each run is one GSO packet. */
const PACKETS = 100_000
const SEGMENTS = 8
const SEGMENT_BYTES = 1_000
/** A packet takes 67 µs at 1 Gbit/s, so FQ-CoDel has to drop. */
const GAP_US = 60
const IMPAIRMENTS: Record<string, object> = {
  loss: { loss: '10%', delay: '100us' },
  jitter: { delay: '1ms', jitter: '100us' },
  fair: { rate: '1gbit', queue: 'fq_codel' },
  // Any chance of reordering needs single segments.
  join: { reorder: '0.01%' },
}
const kind = process.argv[2]!

const arena = new Arena({ sizeBytes: 32 * 1024 * 1024 })
const time = new Lockstep(arena)
const runtime = Object.assign(time.add(1), { processorUsage: () => ({ user: 0, system: 0 }) })
const [near, far] = makeWire({ mtu: 65_535 }).map(end => Stream.open(runtime, end)) as [Stream, Stream]
near.push(impairModule, IMPAIRMENTS[kind])

const bytes = Buffer.alloc(40 + SEGMENTS * SEGMENT_BYTES)
bytes.set([0x45, 0, bytes.length >> 8, bytes.length, 0, 0, 0, 0, 64, 6])
bytes.writeUInt16BE(0xffff - (0x4500 + bytes.length + 0x4006), 10)
bytes.set([0x50, ACK], 32)
const packet = Object.assign(messageFrom(arena, bytes, 0, bytes.length, 'edge')!, {
  offload: OFFLOAD_CSUM_NEEDED | OFFLOAD_GSO_TCP4,
  gsoSize: SEGMENT_BYTES,
  csumStart: 20,
  csumOffset: 16,
})

/** It stands for a device's queue, and has no service procedure. */
const HOLDER: ModuleInfo<null> = {
  name: 'holder',
  hiwat: 65_536,
  lowat: 0,
  open: () => null,
  close() {},
  read: { put: putq },
  write: { put: putq },
}
const held = new Queue(far, HOLDER, false, null)
const joiner = new SegmentJoiner({ linkBytes: 0, capabilities: LINK_TSO4, options: { mtu: 1_500 } })

function loop(packets: number): void {
  let pieces = 0
  for (let i = 0; i < packets; i++) {
    if (!near.putmsg(dupmsg(packet)!)) throw new Error('the link is full')
    time.moveTo(time.clock.now() + GAP_US)
    for (let mp = far.getmsg(); mp !== null; mp = far.getmsg())
      if (kind !== 'join' || !joiner.join(held, mp)) putq(held, mp)
    joiner.end()
    for (let mp = getq(held); mp !== null; mp = getq(held)) {
      if (mp.gsoSize !== 0) pieces++
      freemsg(mp)
    }
  }
  if (pieces < packets / 2) throw new Error(`only ${pieces} GSO packets arrived, of ${packets}`)
}

console.log(JSON.stringify(await measureAllocation(PACKETS, loop)))
