import { describe, expect, it } from 'vitest'
import { pattern } from '../../../../../test/support/inet/packets.ts'
import { established, Peer } from '../../../../../test/support/inet/tcp/peer.ts'
import { makeTcpTest, type TcpTest } from '../../../../../test/support/inet/tcp/tcp-test.ts'
import { Prng } from '../../../base/prng.ts'
import { allocb, freemsg } from '../../../streams/mblk/alloc.ts'
import { takeDataCharged } from './receive.ts'
import { enqueue, unchargeReadData } from './receive-queue.ts'
import { acquireRcv } from './receive-scan.ts'

/** Memory of all blocks that are out. */
const blocksOut = ({ arena }: TcpTest): number =>
  arena['dblks'].reduce((sum, { ref, base, lim }) => (ref > 0 ? sum + lim - base : sum), 0)

describe('inet/tcp/receive-queue', () => {
  it('at any time what counts against the budget is the blocks that are out, and no byte is lost', () => {
    let copied = 0
    for (let seed = 1; seed <= 12; seed++) {
      const random = new Prng(seed)
      const memoryBytes = 300_000 + random.below(3_000_000)
      const t = makeTcpTest({
        settings: { memoryBytes },
        arenaOptions: { sizeBytes: 16 << 20, poison: false },
      })
      const listener = t.listen()
      const peers = [0, 1, 2].map(
        i => new Peer(t, { sack: random.below(2) === 0, windowScale: 4, port: 100 + i }),
      )
      for (const peer of peers) peer.open(listener)
      const begins = peers.map(peer => peer.next)
      const data = pattern(2_000_000, 3)
      const read = peers.map(() => 0)
      for (let step = 0; step < 500; step++) {
        const i = random.below(peers.length)
        const peer = peers[i]!
        const size = [1, 50, 200, 300, 1_400, 5_000, 30_000][random.below(7)]!
        const base = (peer.tcb.rcvNxt - begins[i]!) | 0
        const at = random.below(3) === 0 ? base : Math.max(0, base + random.below(40_000) - 3_000)
        if (at + size > data.length) continue
        peer.send('A', { seq: (begins[i]! + at) | 0, data: data.subarray(at, at + size) }, {}, false)
        if (random.below(20) === 0) {
          t.flush()
          t.take()
        }
        if (random.below(12) === 0) {
          const got = t.read(peer.tcb)
          if (!Buffer.from(got).equals(data.subarray(read[i]!, read[i]! + got.length)))
            throw new Error(`seed ${seed}: other bytes behind ${read[i]}`)
          read[i]! += got.length
        }
        expect(t.tcp.memoryUsed).toBe(blocksOut(t))
      }
      copied += t.counters.condensed
      t.flush()
      t.finish()
    }
    expect(copied).toBeGreaterThan(100)
  })

  it('what went up to the program counts against the budget until it is read', () => {
    const t = makeTcpTest()
    const { tcb } = established(t)
    const rcv = acquireRcv(t.tcp, tcb)
    const mp = allocb(t.arena, 1_900)!
    mp.wptr = mp.rptr + 1_500
    enqueue(t.tcp, rcv, mp, 1_500)
    tcb.user = { tcb }
    t.unreadHeld = () => 2_048
    expect(takeDataCharged(t.tcp, tcb)).toBe(mp)
    expect(t.tcp.memoryUsed).toBe(2_048)
    expect(takeDataCharged(t.tcp, tcb)).toBeNull()
    unchargeReadData(t.tcp, tcb)
    expect(t.tcp.memoryUsed).toBe(2_048)
    t.unreadHeld = () => 0
    unchargeReadData(t.tcp, tcb)
    expect(t.tcp.memoryUsed).toBe(0)
    freemsg(mp)
    t.finish()
  })
})
