import { describe, expect, it } from 'vitest'
import { MAC_TABLE_SIZE, MacTable } from './mac-table.ts'

const HIGH = 0x0200

describe('switch/mac-table', () => {
  it('IEEE 802.1D §7.8: learns where an address is, again when it moves, and forgets it after five minutes', () => {
    const recent = new Float64Array(1)
    const table = new MacTable(recent, 1)
    expect(table.find(HIGH, 7)).toBe(0)
    table.learn(HIGH, 7, 3)
    table.learn(HIGH, 7, 4)
    expect([table.find(HIGH, 7), table.find(HIGH, 8), table.count(4)]).toEqual([4, 0, 1])
    recent[0] = 299e6
    expect(table.find(HIGH, 7)).toBe(4)
    recent[0] = 300e6
    expect(table.find(HIGH, 7)).toBe(0)
  })

  it('a port that goes takes its addresses with it', () => {
    const table = new MacTable(new Float64Array(1), 1)
    table.learn(HIGH, 7, 3)
    table.learn(HIGH, 8, 4)
    table.flushPort(3)
    expect([table.find(HIGH, 7), table.find(HIGH, 8)]).toEqual([0, 4])
  })

  it.each([1, 2, 3])(
    'holds every host until it is full, and then keeps those that it knows (seed %i)',
    seed => {
      const recent = new Float64Array(1)
      const table = new MacTable(recent, seed)
      const hosts = Array.from({ length: MAC_TABLE_SIZE }, (_, i) => i)
      const portOf = (host: number): number => 1 + (host % 200)
      const learnAll = (high: number): boolean =>
        hosts.every(host => table.learn(high, host * 256, portOf(host)))
      const lost = (high: number): number[] =>
        hosts.filter(host => table.find(high, host * 256) !== portOf(host))
      expect(learnAll(HIGH)).toBe(true)
      expect(table.learn(HIGH + 2, 1, 1)).toBe(false)
      expect(lost(HIGH)).toEqual([])
      recent[0] = 300e6
      expect(learnAll(HIGH + 2)).toBe(true)
      expect([lost(HIGH + 2).length, lost(HIGH).length]).toEqual([0, MAC_TABLE_SIZE])
    },
  )
})
