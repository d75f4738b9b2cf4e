import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { type Keyed, NOW, SortedKeys } from './sorted-keys.ts'

interface Entry extends Keyed {
  /** The revisions at which it began and ceased to exist, in turns. */
  readonly turns: number[]
}
const existsAt = ({ turns }: Entry, revision: number): boolean =>
  turns.filter(turn => turn <= revision).length % 2 === 1

it('keeps any keys in the order of their bytes, and visits and counts any span at any revision', async () => {
  const key = fc.string({ unit: fc.constantFrom('\0', 'a', 'b', '\xff'), maxLength: 4 })
  const step = fc.record({ key, start: key, end: fc.option(key), past: fc.nat(7), forgets: fc.nat(30) })
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 300, size: 'max' }), steps => {
      const keys = new SortedKeys<Entry>(existsAt, 4)
      const model = new Map<string, Entry>()
      let oldest = 0
      for (const [i, { key, start, end, past, forgets }] of steps.entries()) {
        expect(keys.get(key)).toBe(model.get(key))
        const entry = model.get(key) ?? { key, leaf: null, turns: [] }
        if (!model.has(key)) keys.add(entry)
        model.set(key, entry)
        entry.turns.push(i + 1)
        keys.changed(entry, existsAt(entry, NOW) ? 1 : -1, i + 1)
        if (forgets === 0) {
          oldest = i + 1
          for (const one of model.values()) if (!existsAt(one, NOW) && model.delete(one.key)) keys.delete(one)
        }
        const revision = Math.max(oldest, past * 40)
        const span = { start, end }
        const inSpan = [...model.keys()].filter(name => name >= start && (end === null || name < end)).sort()
        const existing = inSpan.filter(name => existsAt(model.get(name)!, revision))
        const [all, back]: [string[], string[]] = [[], []]
        keys.visit(span, one => all.push(one.key) > 0)
        keys.visit(span, one => !existsAt(one, revision) || back.push(one.key) > 0, revision, true)
        let count = 0
        for (let next: string | null = start; next !== null;) {
          const part = keys.count({ start: next, end }, revision, 1 + forgets)
          count += part.count
          next = part.next
        }
        expect([all, back.reverse(), count]).toEqual([inSpan, existing, existing.length])
      }
      expect(keys.existing).toBe([...model.values()].filter(one => existsAt(one, NOW)).length)
    }),
    { numRuns: 40 },
  )
})

it('ten thousand keys, added and deleted in any order', () => {
  const keys = new SortedKeys<Entry>(existsAt)
  const names = Array.from({ length: 10_000 }, (_, i) => String((i * 7_919) % 10_000).padStart(5, '0'))
  const listed = (): string[] => {
    const seen: string[] = []
    keys.visit({ start: '', end: null }, ({ key }) => seen.push(key) > 0)
    return seen
  }
  for (const key of names) keys.add({ key, leaf: null, turns: [] })
  for (const key of names.filter((_, i) => i % 3 > 0)) keys.delete(keys.get(key)!)
  expect(listed()).toEqual(names.filter((_, i) => i % 3 === 0).sort())
  for (const key of listed()) keys.delete(keys.get(key)!)
  keys.add({ key: 'again', leaf: null, turns: [] })
  expect(listed()).toEqual(['again'])
})
