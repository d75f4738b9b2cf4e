import { describe, expect, it } from 'vitest'
import { ARRIVALS_CACHED, SeenArrivals } from './arrivals.ts'
import { HOLD_MS, TimeOrder } from './time-order.ts'

/** A TCP segment from 10.0.0.1 to 10.0.0.2. @param fragment - its offset in units of 8 bytes */
function segment({ ttl = 64, port = 1, sequence = 0, ack = 0, flags = 0x10, fragment = 0 } = {}): Buffer {
  const packet = Buffer.from(`450000280000000000060000${'0a0000010a000002'}${'00'.repeat(20)}`, 'hex')
  packet.writeUInt16BE(fragment, 6)
  packet[8] = ttl
  packet.writeUInt16BE(port, 20)
  packet.writeUInt32BE(sequence, 24)
  packet.writeUInt32BE(ack, 28)
  packet.writeUInt16BE(0x5000 | flags, 32)
  return packet
}

describe('capture/arrivals', () => {
  it.each([
    ['the same packet', {}, false],
    ['a segment that was cut from it', { sequence: 1_448 }, false],
    ['a later fragment of it', { fragment: 100, port: 9 }, false],
    ['a packet with a rewritten port', { port: 2 }, true],
    ["a reset in the sender's name", { flags: 0x14 }, true],
    ["the node's own packet, of which a loop has brought back a copy", { ttl: 66 }, true],
  ])('after an arrival, %s leaves', (_, fields, isNew) => {
    const arrivals = new SeenArrivals()
    expect(arrivals.isNew(segment(), false, 0, false)).toBe(true)
    expect(arrivals.isNew(segment({ ttl: 63, ...fields }), false, 1, true)).toBe(isNew)
  })

  it('a flooded frame counts once, and a retransmission again', () => {
    const arrivals = new SeenArrivals()
    const frame = Buffer.from(`ffffffffffff0200000000010806${'00'.repeat(28)}`, 'hex')
    const flood = (): boolean[] => [0, 1, 2].map(link => arrivals.isNew(frame, true, link, link > 0))
    expect([flood(), flood()]).toEqual(Array(2).fill([true, false, false]))
  })

  it("the node's own broadcast counts each time, though it comes back on another link", () => {
    const arrivals = new SeenArrivals()
    const frame = Buffer.from(`ffffffffffff0200000000010806${'00'.repeat(28)}`, 'hex')
    arrivals.addOwnMac(frame.subarray(6, 12))
    const ask = (): boolean[] => [0, 1].map(link => arrivals.isNew(frame, true, link, link === 0))
    expect([ask(), ask()]).toEqual(Array(2).fill([true, true]))
  })

  it('remembers a packet while a link holds it, but not for ever', () => {
    const arrivals = new SeenArrivals()
    const packet = segment()
    const arrive = (from: number, to: number): void => {
      for (let ack = from; ack < to; ack++) {
        packet.writeUInt32BE(ack, 28)
        arrivals.isNew(packet, false, 0, false)
      }
    }
    arrive(0, ARRIVALS_CACHED)
    expect(arrivals.isNew(segment({ ttl: 63 }), false, 1, true)).toBe(false)
    arrive(ARRIVALS_CACHED, 2 * ARRIVALS_CACHED)
    expect(arrivals.isNew(segment({ ttl: 63 }), false, 1, true)).toBe(true)
  })
})

describe('capture/time-order', () => {
  const at = (timeUs: number, isSent = false) => ({ timeUs, isSent, bytes: new Uint8Array() })

  it('waits for the batch of another link, and for a link with a backlog', () => {
    const order = new TimeOrder()
    order.add('eth1', [at(10, true), at(30)], 0)
    expect(order.take(HOLD_MS - 1)).toEqual([])
    order.add('eth0', [at(10)], HOLD_MS - 1)
    order.add('eth0', [at(20)], 2 * HOLD_MS - 2)
    expect(order.take(2 * HOLD_MS)).toEqual([at(10), at(10, true)])
    expect(order.take(3 * HOLD_MS)).toEqual([at(20), at(30)])
  })
})
