// @module-tag long
import { describe, expect, it } from 'vitest'
import { MaglevTable, mix, NO_BACKEND, slotOf, TABLE_SIZE, type TableMember } from './maglev.ts'

type Change = (index: number) => Partial<TableMember>

const farm = (count: number, change: Change = () => ({})): TableMember[] =>
  Array.from({ length: count }, (_, i) => ({
    ...{ name: `10.0.${i >> 8}.${i & 255} 0`, number: i, weight: 1, share: 1 },
    ...change(i),
  }))

function dealt(members: readonly TableMember[]): Uint16Array {
  const table = new MaglevTable()
  table.set(members)
  return table.slots
}

function counts(slots: Uint16Array, count: number): number[] {
  const found = new Array<number>(count).fill(0)
  for (const slot of slots) if (slot !== NO_BACKEND) found[slot]!++
  return found
}

const moved = (a: Uint16Array, b: Uint16Array): number =>
  a.reduce((sum, slot, i) => sum + (slot === b[i] ? 0 : 1), 0)

describe('inet/balancer: the table', () => {
  it('gives each backend what its weight says', () => {
    const members = farm(100, i => ({ weight: 1 + (i % 4) }))
    const unit = TABLE_SIZE / members.reduce((sum, { weight }) => sum + weight, 0)
    for (const [i, count] of counts(dealt(members), 100).entries())
      expect(count / (unit * members[i]!.weight)).toBeCloseTo(1, 1)
  })

  it('is the same whatever the order of the backends, and whatever was before', () => {
    const members = farm(20)
    const table = new MaglevTable()
    table.set(farm(7))
    table.set(farm(20, i => ({ share: i === 3 ? 0 : 1 })))
    table.set(members.toReversed())
    expect(table.slots).toEqual(dealt(members))
  })

  // While one of two balancers is upgraded, both have to place connections alike.
  it('is the same in every version', () => {
    const members = farm(100, i => ({ weight: 1 + (i % 3), share: i === 7 ? 0 : i === 8 ? 0.5 : 1 }))
    expect(dealt(members).reduce((hash, slot) => mix(hash ^ slot), 0)).toBe(-1_690_335_596)
    const places = [slotOf(0, 0, 0xffff, 0x0a000001, (4_000 << 16) | 80), slotOf(1, 2, 3, 4, 5)]
    expect(places).toEqual([56_660, 39_901])
  })

  it.each([2, 5, 100, 500])(
    'of %i backends, one that is ill loses its share, and no other slot moves',
    count => {
      const before = dealt(farm(count))
      const after = dealt(farm(count, i => ({ share: i === 1 ? 0 : 1 })))
      const own = counts(before, count)[1]!
      expect(own).toBeLessThanOrEqual(Math.ceil(TABLE_SIZE / count))
      expect(moved(before, after)).toBe(own)
      const shares = counts(after, count).filter((_, i) => i !== 1)
      expect(Math.max(...shares) - Math.min(...shares)).toBeLessThanOrEqual(3)
    },
  )

  // Only connections that the balancer does not know follow the table: test/balancer has those that it knows, of which none moves.
  it.each([
    [5, 0.002],
    [100, 0.006],
    [500, 0.01],
  ])(
    'when one joins %i others or leaves them, its share moves, and of the rest at most %d',
    (count, rest) => {
      const [without, having] = [dealt(farm(count)), dealt(farm(count + 1))]
      const own = counts(having, count + 1)[count]!
      expect(own).toBeLessThanOrEqual(Math.ceil(TABLE_SIZE / (count + 1)))
      expect(moved(without, having) - own).toBeLessThanOrEqual(rest * TABLE_SIZE)
    },
  )

  it('gives one that begins a part of its share', () => {
    const slots = dealt(farm(10, i => ({ share: i === 4 ? 0.3 : 1 })))
    expect(counts(slots, 10)[4]! / TABLE_SIZE).toBeCloseTo(0.3 / 9.3, 2)
  })

  it('has nobody while none is well, and leaves out who has no weight', () => {
    expect(dealt([]).every(slot => slot === NO_BACKEND)).toBe(true)
    expect(dealt(farm(3, () => ({ share: 0 }))).every(slot => slot === NO_BACKEND)).toBe(true)
    expect(counts(dealt(farm(3, i => ({ weight: i }))), 3)[0]).toBe(0)
  })
})
