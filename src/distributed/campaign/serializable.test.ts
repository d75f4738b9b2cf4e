import { describe, expect, it } from 'vitest'
import { Prng } from '../../stack/base/prng.ts'
import type { Operation } from './history.ts'
import { findDisorder, type Step } from './serializable.ts'

/** `1-4 ax5 ry5,6`: between the first and the fourth moment it appended 5 to x, and read 5 and 6 in y. `1-` has not ended. */
function transactions(...lines: string[]): Operation[] {
  return lines.map((line, process) => {
    const [time = '', ...words] = line.split(' ')
    const [start, end] = time.split('-')
    const steps = words.map((word): Step => {
      const [key, rest] = [word[1]!, word.slice(2)]
      return word[0] === 'a'
        ? ['append', key, Number(rest)]
        : ['r', key, rest === '' ? null : rest.split(',').map(Number)]
    })
    const times = { start: Number(start), end: end === '' ? Number.POSITIVE_INFINITY : Number(end) }
    const result = end === '' ? undefined : { value: steps }
    return { process, f: 'txn', key: undefined, argument: steps, result, ...times }
  })
}

describe('campaign/serializable', () => {
  it.each([
    ['one after the other', null, ['1-2 ax1', '3-4 rx1 ay2', '5-6 rx1 ry2']],
    ['beside each other, in any order', null, ['1-9 ax1 ay1', '1-9 rx ry', '1-9 rx1 ry1']],
    ['half of a transaction', /did not read in y/, ['1-9 ax1 ay1', '1-9 rx1 ry']],
    ['write skew', /no order/, ['1-9 rx ay1', '1-9 ry ax1', '10-11 rx1 ry1']],
    ['a lost append', /ended before the start/, ['1-2 ax1', '3-4 rx']],
    ['an old state', /ended before the start/, ['1-2 ax1', '3-4 ax2', '5-6 rx1', '7-8 rx1,2']],
    ['what nobody knows may have been done', null, ['1- ax1', '2-3 rx', '4-5 rx1']],
    ['or not', null, ['1- ax1', '4-5 rx']],
    ['but not half of it', /no order/, ['1- ax1 ay1', '4-5 rx1 ry']],
    ['its own appends', null, ['1-2 ax1', '3-4 ax2 rx1,2 ax3', '5-6 rx1,2,3']],
    ['a state in the middle of a transaction', /no order/, ['1-9 ax1 ax2', '1-9 rx1', '10-11 rx1,2']],
    ['a read without its own append', /does not end with its own appends \[1\]/, ['1-2 ax1 rx']],
    ['a read of its own later append', /reads 1 before it appends it/, ['1-2 rx1 ax1']],
    ['its own appends in the wrong order', /does not end with/, ['1-2 ax1 ax2 rx2,1']],
    ['an append of another behind its own', /does not end with/, ['1-9 ax1 rx1,2', '1-9 ax2']],
    ['appends of another in the wrong order', /appended \[1,2\] in this order/, ['1- ax1 ax2', '3-4 rx2,1']],
    ['two reads that differ', /no order/, ['1-9 rx rx1', '1-9 ax1']],
    ['two orders', /two orders/, ['1-9 ax1', '1-9 ax2', '10-11 rx1,2', '10-11 rx2,1']],
    ['done twice', /there twice/, ['1-2 ax1', '3-4 rx1,1']],
    ['what failed was not done', /no transaction appended 7/, ['3-4 rx7']],
  ])('%s', (_, problem, lines) => {
    const found = findDisorder(transactions(...lines))
    if (problem === null) expect(found).toBeNull()
    else expect(found?.text).toMatch(problem)
  })

  it.each([
    ['a read without its own append', ['1-2 ax1 ay1 ry']],
    ['an element that is there twice', ['1-2 ax1 ay1', '3-4 rx1 ry1,1']],
    ['a cycle that begins with the times', ['1-2 ax1 ay1', '3-4 ry']],
  ])('names the list of %s', (_, lines) => {
    expect(findDisorder(transactions(...lines))?.key).toBe('y')
  })

  it('agrees with a search through all orders, for 5,000 small histories with random reads', () => {
    const random = new Prng(1)
    /** Whether the transactions can run in some order, starting from these lists. */
    const fits = (left: readonly Step[][], lists: Readonly<Record<string, unknown[]>>): boolean =>
      left.length === 0 ||
      left.some(steps => {
        const now = { x: [...lists['x']!], y: [...lists['y']!] } as Record<string, unknown[]>
        const isRight = steps.every(([f, key, value]) =>
          f === 'append' ? now[key]!.push(value) : `${value}` === `${now[key]}`,
        )
        const others = left.filter(other => other !== steps)
        return isRight && fits(others, now)
      })
    let serializable = 0
    for (let round = 0; round < 5_000; round++) {
      const appended: Record<string, number[]> = { x: [], y: [] }
      let next = 0
      const step = (): Step => {
        const key = random.below(4) === 0 ? 'y' : 'x'
        if (random.below(3) === 0) return ['r', key, null]
        appended[key]!.push(++next)
        return ['append', key, next]
      }
      const some = (key: string): number[] => {
        const list = appended[key]!.filter(() => random.below(3) > 0)
        return random.below(3) === 0 ? list.reverse() : list
      }
      const all = Array.from({ length: 1 + random.below(3) }, () =>
        Array.from({ length: 1 + random.below(3) }, step),
      ).map(steps => steps.map(([f, key, value]): Step => [f, key, f === 'r' ? some(key) : value]))
      const operations = all.map((steps, process): Operation => {
        return {
          process,
          f: 'txn',
          key: undefined,
          argument: steps,
          result: { value: steps },
          start: 0,
          end: 1,
        }
      })
      const expected = fits(all, { x: [], y: [] })
      expect(findDisorder(operations) === null, JSON.stringify(all)).toBe(expected)
      serializable += Number(expected)
    }
    expect(serializable).toBeGreaterThan(1_000)
    expect(serializable).toBeLessThan(4_000)
  })

  it.each([1, 2, 3])(
    'seed %i: 400 transactions that overlap have an order; with one old read they have none',
    seed => {
      const random = new Prng(seed)
      const lists = new Map(['x', 'y', 'z'].map(key => [key, [] as number[]]))
      const operations = Array.from({ length: 400 }, (_, at): Operation => {
        const steps = Array.from({ length: 1 + random.below(4) }, (__, step): Step => {
          const key = 'xyz'[random.below(3)]!
          if (random.below(2) === 0) return ['r', key, [...lists.get(key)!]]
          lists.get(key)!.push(at * 4 + step)
          return ['append', key, at * 4 + step]
        })
        // Each happens at once, at ten times its number.
        const [start, end] = [at * 10 - random.below(40), at * 10 + 1 + random.below(40)]
        return {
          process: at,
          f: 'txn',
          key: undefined,
          argument: steps,
          result: { value: steps },
          start,
          end,
        }
      })
      expect(findDisorder(operations)).toBeNull()
      const late = operations.findLast(({ argument }) => (argument as Step[]).every(([f]) => f === 'r'))!
      const old = (late.argument as Step[]).map(([f, key, list]) => [
        f,
        key,
        (list as number[]).slice(0, -40),
      ])
      const changed = operations.map(one => (one === late ? { ...one, result: { value: old } } : one))
      expect(findDisorder(changed)?.text).toContain('no order')
    },
  )
})
