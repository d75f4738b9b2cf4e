import { ok } from 'node:assert/strict'
import { freemsg, Mblk } from 'putnext/streams'
import { chainOf, flat, makeTestRuntime } from 'putnext/testing'

export const lab = 'lab.yaml'
export const opening = { plumbing: 'copier' }

const BYTES = Uint8Array.from({ length: 3_000 }, (_, at) => at % 251)
/** Offsets and lengths: within a block, across two and three blocks, up to the end, and everything. */
const CUTS = [
  [0, 500],
  [500, 1_000],
  [900, 1_300],
  [2_500, 500],
  [0, 3_000],
]

/** Calls `look` with the packet of each cut, made from a chain of three blocks. */
function forEachPacket({ packetOf }, look) {
  const { arena } = makeTestRuntime()
  for (const [offset, length] of CUTS) {
    const data = chainOf(arena, BYTES, [1_000, 2_000])
    const packet = packetOf(data, offset, length)
    const call = `packetOf(data, ${offset}, ${length})`
    ok(packet instanceof Mblk, `${call} returned no message: begin with dupmsg(data)`)
    ok(packet !== data, `${call} returned data itself: make a second message with dupmsg`)
    look({ arena, data, packet, offset, length, call })
  }
}

const blocksOf = mp => (mp === null ? [] : [mp, ...blocksOf(mp.cont)])

export const checks = {
  'a packet has the header, and the bytes that were asked for': exercise =>
    forEachPacket(exercise, ({ packet, offset, length, call }) => {
      const got = Buffer.from(flat(packet))
      ok(got.length === 4 + length, `${call} has ${got.length} bytes, and should have 4 + ${length}`)
      ok(
        got.readUInt32BE(0) === offset,
        `the header of ${call} says ${got.readUInt32BE(0)}: call writeHeader`,
      )
      const isRight = got.subarray(4).equals(BYTES.subarray(offset, offset + length))
      ok(isRight, `${call} has other bytes than those from ${offset} on: check both cuts`)
    }),

  'the data stays as it was, for a retransmission': exercise =>
    forEachPacket(exercise, ({ data, call }) => {
      const isSame = Buffer.from(flat(data)).equals(BYTES)
      ok(isSame, `${call} changed the data: cut the duplicate, and let prepend find room for the header`)
    }),

  'no byte is copied': exercise =>
    forEachPacket(exercise, ({ arena, data, packet, length, call }) => {
      const memory = new Set(blocksOf(data).map(block => block.dblk))
      const views = blocksOf(packet).filter(block => memory.has(block.dblk))
      const shared = views.reduce((sum, block) => sum + block.wptr - block.rptr, 0)
      ok(shared >= length, `${call} shares ${shared} of ${length} bytes with the data: the others are copies`)
      const copied = arena.copies.stack.bytes + arena.copies.edge.bytes
      ok(copied === 0, `${call} copied ${copied} bytes on the way: dupmsg shares memory, copymsg does not`)
    }),

  'all memory comes back when packet and data are freed': exercise =>
    forEachPacket(exercise, ({ arena, data, packet, call }) => {
      freemsg(packet)
      freemsg(data)
      try {
        arena.assertWhole()
      } catch {
        throw new Error(`${call} left a block behind: return each message that you make, or call freemsg`)
      }
    }),
}
