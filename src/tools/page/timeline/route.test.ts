import { expect, it } from 'vitest'
import { type ArrowPoint, type CardBox, routeOf } from './route.ts'

const LANE = 100
const card = (lane: number, row: number, height = 40): CardBox => ({
  ...{ left: lane * LANE + 4, right: (lane + 1) * LANE - 4, top: row * 60, bottom: row * 60 + height },
})

it('an arrow is straight while no card is in its way', () => {
  const ends: [ArrowPoint, ArrowPoint] = [
    [50, 41],
    [250, 116],
  ]
  expect(routeOf(...ends, [card(0, 0), card(2, 2)])).toEqual(ends)
})

it('an arrow touches no card, however three rows of three lanes are filled', () => {
  for (let filled = 0; filled < 2 ** 7; filled++) {
    const others = [card(1, 0), card(2, 0), card(0, 1), card(1, 1), card(2, 1, 20), card(0, 2), card(1, 2)]
    const cards = [card(0, 0, 20), card(2, 2), ...others.filter((_, at) => (filled >> at) & 1)]
    const way = routeOf([50, 21], [250, 116], cards)
    const points = way.slice(1).flatMap(([x, y], at) => {
      const [fromX, fromY] = way[at]!
      return Array.from(
        { length: 50 },
        (_, step) => [fromX + ((x - fromX) * step) / 50, fromY + ((y - fromY) * step) / 50] as const,
      )
    })
    const isCovered = ([x, y]: ArrowPoint): boolean =>
      cards.some(one => x > one.left && x < one.right && y > one.top && y < one.bottom)
    expect(points.find(isCovered), `filling ${filled}`).toBeUndefined()
  }
})
