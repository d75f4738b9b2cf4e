import { describe, expect, it } from 'vitest'
import { EVICTED, MacPairs, PAIRS, RECEIVED, SENT } from './mac-pairs.ts'

const hex = (text: string): Buffer => Buffer.from(text, 'hex')
const host = (n: number): string => `02${n.toString(16).padStart(10, '0')}`
const [FAR, NEAR, GROUP] = [host(1), host(2), '01005e000005']

function written(macs: MacPairs, way: number, nextHop: number): string | null {
  const slot = macs.find(nextHop)
  if (slot === EVICTED) return null
  const frame = Buffer.alloc(12 + macs.tagBytes(slot))
  macs.write(frame, 0, way, slot)
  return frame.toString('hex')
}

describe('MacPairs', () => {
  it('gives a held packet its own addresses, and swaps them for one that is sent back', () => {
    const macs = new MacPairs(hex(FAR), hex(NEAR))
    const sent = macs.read(hex(host(3) + host(4)), 0, SENT)
    const received = macs.read(hex(host(5) + host(6)), 0, RECEIVED)
    expect(written(macs, SENT, sent)).toBe(host(3) + host(4))
    expect(written(macs, RECEIVED, sent)).toBe(host(4) + host(3))
    expect(written(macs, RECEIVED, received)).toBe(host(5) + host(6))
  })

  it("gives a module's own packet the addresses of its cause, or of the latest unicast frame", () => {
    const macs = new MacPairs(hex(FAR), hex(NEAR))
    expect(written(macs, SENT, 0)).toBe(FAR + NEAR)
    macs.read(hex(host(3) + host(4)), 0, SENT)
    const multicast = macs.read(hex(GROUP + host(5)), 0, SENT)
    expect(written(macs, SENT, 0)).toBe(host(3) + host(4))
    macs.current = multicast
    expect(written(macs, SENT, 0)).toBe(GROUP + host(5))
    expect(written(macs, RECEIVED, 0)).toBe(host(5) + host(3))
  })

  it('keeps the VLAN of each packet', () => {
    const macs = new MacPairs(hex(FAR), hex(NEAR))
    const all = ['81000007', '', '81000008', '88a8000581000007']
    const numbers = all.map(tags => macs.read(hex(FAR + NEAR + tags), 0, SENT, tags.length / 2))
    expect(numbers.map(number => written(macs, RECEIVED, number))).toEqual(all.map(tags => NEAR + FAR + tags))
  })

  it('forgets a pair only after many other pairs, and then refuses its packets', () => {
    const macs = new MacPairs(hex(FAR), hex(NEAR))
    const held = macs.read(hex(FAR + NEAR), 0, SENT)
    for (let i = 0; i < 2 * PAIRS; i++) macs.read(hex(FAR + host(3 + (i % 2))), 0, SENT)
    expect(written(macs, SENT, held)).toBe(FAR + NEAR)
    for (let i = 0; i < PAIRS; i++) macs.read(hex(FAR + host(5 + i)), 0, SENT)
    expect(written(macs, SENT, held)).toBeNull()
  })
})
