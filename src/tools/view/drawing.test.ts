/** A picture names all nodes, segments and impairments, and no box covers another one. */
import { expect, it } from 'vitest'
import { parseLab } from '../../entry/lab.ts'
import { drawLab } from './drawing.ts'

const star = Array.from({ length: 12 }, (_, i) => `leaf${i} -- hub`)

it.each([
  ['a pair', '{ a: , b: }', '[{ endpoints: [a, b], impair: { delay: 5ms } }]', ['a', 'b', 'delay 5ms']],
  ['a segment', '{ a: , b: , c: }', '[{ segment: lan, members: [a, b, c] }]', ['a', 'b', 'c', 'lan']],
  [
    'a star',
    `{ hub: , ${star.map(link => `${link.split(' ')[0]}: `).join(', ')} }`,
    `[${star}]`,
    ['hub', 'leaf11'],
  ],
  ['one node', '{ alone: }', '[]', ['alone']],
  [
    'interfaces with their addresses, and ports of the host',
    '{ a: { ports: ["8080:80"] }, b: { kind: linux } }',
    '[a -- b, { segment: lan, members: [a, b] }]',
    ['10.77.1.2', 'eth0 10.76.0.1', 'eth1 10.78.1.1', 'port 8080 → 80', 'eth1 10.78.1.2', '10.78.1.0/24'],
  ],
])('%s', (_, nodes, links, texts) => {
  const picture = drawLab(parseLab('x.yaml', `version: 1\nname: x\nnodes: ${nodes}\nlinks: ${links}`))
  for (const text of texts) expect(picture).toContain(`>${text}</text>`)
  const boxes = [...picture.matchAll(/<rect x="([\d.-]+)" y="([\d.-]+)" width="(\d+)" height="(\d+)"/g)].map(
    ([, ...sides]) => sides.map(Number),
  )
  const isApart = (x: number, width: number, otherX: number, otherWidth: number): boolean =>
    x + width < otherX || otherX + otherWidth < x
  expect(boxes.length).toBeGreaterThan(0)
  for (const [i, [x, y, width, height]] of boxes.entries())
    for (const [otherX, otherY, otherWidth, otherHeight] of boxes.slice(i + 1))
      expect(isApart(x!, width!, otherX!, otherWidth!) || isApart(y!, height!, otherY!, otherHeight!)).toBe(
        true,
      )
  expect(Math.min(...boxes.flat())).toBeGreaterThanOrEqual(0)
})
