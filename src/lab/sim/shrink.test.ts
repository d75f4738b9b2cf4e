import { expect, it } from 'vitest'
import { shrink } from './shrink.ts'

const NUMBERS = Array.from({ length: 16 }, (_, i) => i)

it.each([[[]], [[3]], [[0, 15]], [[4, 5, 11]], [NUMBERS]])(
  'what %j need is all that is left',
  async needed => {
    let attempts = 0
    const isBad = async (some: readonly number[]): Promise<boolean> => {
      attempts++
      return needed.every(one => some.includes(one))
    }
    expect(await shrink(NUMBERS, isBad)).toEqual(needed)
    expect(attempts).toBeLessThan(50)
  },
)

it('ends when it is told to, with what still fails', async () => {
  let attempts = 0
  const left = await shrink(
    NUMBERS,
    async some => some.includes(9),
    () => ++attempts > 2,
  )
  expect(left).toContain(9)
  expect(left.length).toBeLessThan(16)
})
