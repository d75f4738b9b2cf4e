import { describe, expect, it } from 'vitest'
import { explore, type Model, type Move } from './explore.ts'

type Jugs = readonly [small: number, large: number]

/** Two jugs of 3 and 5 litres; somebody wants exactly so many in the large one. */
const jugs = (wanted: number): Model<Jugs> => ({
  initial: [0, 0],
  keyOf: jugs => jugs.join(),
  *moves([small, large]): Generator<Move<Jugs>> {
    yield [() => 'fill the small one', [3, large]]
    yield [() => 'fill the large one', [small, 5]]
    yield [() => 'empty the small one', [0, large]]
    yield [() => 'empty the large one', [small, 0]]
    const over = Math.min(small, 5 - large)
    yield [() => 'small into large', [small - over, large + over]]
    const back = Math.min(large, 3 - small)
    yield [() => 'large into small', [small + back, large - back]]
  },
  problemOf: ([, large]) => (large === wanted ? `${wanted} litres` : null),
})

describe('campaign/explore', () => {
  it('finds one of the shortest runs to a problem', () => {
    expect(explore(jugs(4))).toMatchObject({
      problem: '4 litres',
      trace: [
        'fill the large one',
        'large into small',
        'empty the small one',
        'large into small',
        'fill the large one',
        'large into small',
      ],
    })
  })

  it('sees all states if there is none, and says if there are too many', () => {
    expect(explore(jugs(6))).toEqual({ states: 16, isComplete: true, problem: null, trace: [] })
    expect(explore(jugs(6), () => null, 10)).toMatchObject({ isComplete: false, problem: null })
    const checkState = ([small]: Jugs): string | null => (small === 3 ? 'the small one is full' : null)
    expect(explore(jugs(6), checkState)).toMatchObject({ trace: ['fill the small one'] })
  })
})
