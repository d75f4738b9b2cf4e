import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type { Outline, OutlineLink } from '../../node/watch/entries.ts'
import { type CentredBox, fitScale } from './geometry.ts'
import { layOutMap, linkId, type MapLayout, nodeId } from './layout.ts'

const names = (count: number, prefix = 'n'): string[] =>
  Array.from({ length: count }, (_, i) => `${prefix}${i}`)
const link = (kind: OutlineLink['kind'], name: string, nodes: string[]): OutlineLink => ({
  ...{ kind, name, impair: null },
  ends: nodes.map(node => ({ node, interfaces: [] })),
})
const pair = (a: string, b: string): OutlineLink => link('pair', `${a}--${b}`, [a, b])
const chain = (count: number): OutlineLink[] => names(count - 1).map((name, i) => pair(name, `n${i + 1}`))
const ring = (count: number): OutlineLink[] => [...chain(count), pair(`n${count - 1}`, 'n0')]
const star = (hub: string, leaves: string[]): OutlineLink[] => leaves.map(name => pair(name, hub))
const mesh = (count: number): OutlineLink[] => names(count).flatMap((name, i) => star(name, names(i)))
const racks = (count: number): OutlineLink[] =>
  names(count, 's').flatMap(hub => star(hub, names(25, `${hub}n`)))

function outlineOf(links: OutlineLink[], alone: string[] = []): Outline {
  const nodes = [...new Set([...links.flatMap(({ ends }) => ends.map(({ node }) => node)), ...alone])]
  return {
    ...{ name: 'lab', mode: 'sim', links },
    nodes: nodes.map(name => ({ name, kind: 'stack', addresses: [], services: [] })),
  }
}

const LABS: Readonly<Record<string, Outline>> = {
  'one node': outlineOf([], ['n0']),
  'nodes without links': outlineOf([], names(5)),
  'two links between two nodes': outlineOf([pair('a', 'b'), pair('b', 'a')]),
  'a chain of 256': outlineOf(chain(256)),
  'a ring of 5': outlineOf(ring(5)),
  'a mesh of 4': outlineOf(mesh(4)),
  'a mesh of 20': outlineOf(mesh(20)),
  'a star of 8, and a node apart': outlineOf(star('s', names(8)), ['apart']),
  'a star of 255': outlineOf(star('s', names(255))),
  'a segment of 3': outlineOf([link('segment', 'lan', names(3))]),
  'a segment of 100': outlineOf([link('segment', 'lan', names(100))]),
  'a tree of 100': outlineOf(names(99).map((_, i) => pair(`n${i + 1}`, `n${Math.floor(i / 3)}`))),
  'four switches with 25 nodes each': outlineOf([...racks(4), ...star('s0', ['s1', 's2', 's3'])]),
  'three such switches and a router': outlineOf([...racks(3), ...star('router', names(3, 's'))]),
  'a router between a switch and a segment': outlineOf([
    ...star('s', [...names(20), 'router']),
    link('segment', 'lan', [...names(30, 'm'), 'router']),
  ]),
}

describe('the layout of the map', () => {
  it.each(Object.keys(LABS))('has every node in the picture, and none on another: %s', name => {
    const { positions, tile, width, height, cables } = layOutMap(LABS[name]!, 1.5)
    const all = LABS[name]!.nodes.map(node => positions.get(nodeId(node.name))!)
    const inside = all.filter(
      ({ x, y }) =>
        Math.abs(x - width / 2) <= (width - tile.width) / 2 &&
        Math.abs(y - height / 2) <= (height - tile.height) / 2,
    )
    const covered = all.filter(a =>
      all.some(b => a !== b && Math.abs(a.x - b.x) < tile.width && Math.abs(a.y - b.y) < tile.height),
    )
    expect([inside.length, covered]).toEqual([all.length, []])
    const middles = new Set(cables.map(({ middle }) => `${middle.x} ${middle.y}`))
    expect([middles.size, [...middles].join().includes('NaN')]).toEqual([cables.length, false])
  })

  it.each(['a chain of 256', 'a star of 255', 'a segment of 100'])(
    'fills a wide frame and a square one: %s',
    name => {
      for (const aspect of [1, 2.5]) {
        const { width, height } = layOutMap(LABS[name]!, aspect)
        expect(Math.abs(Math.log(width / height / aspect))).toBeLessThan(0.3)
      }
    },
  )

  it.each(['four switches with 25 nodes each', 'three such switches and a router'])(
    'keeps the links between racks in the aisle: %s',
    name => {
      const { positions, cables } = layOutMap(LABS[name]!, 1.5)
      const isLeaf = (id: string): boolean => /s\dn/.test(id)
      const ys = cables.filter(({ id }) => !isLeaf(id)).flatMap(({ from, to }) => [from.y, to.y])
      const inAisle = [...positions].filter(
        ([id, { y }]) => isLeaf(id) && y > Math.min(...ys) && y < Math.max(...ys),
      )
      expect(inAisle).toEqual([])
    },
  )

  it('folds a long ring so that each link joins neighbouring places', () => {
    for (let count = 13; count <= 40; count++) {
      const { cables, cell } = layOutMap(outlineOf(ring(count)), 1.5)
      const long = cables.filter(
        ({ from, to }) => Math.abs(from.x - to.x) > cell.width || Math.abs(from.y - to.y) > cell.height,
      )
      expect(
        long.map(({ id }) => id),
        `${count} nodes`,
      ).toEqual([])
    }
  })
})

function expectApart({ positions, labels, tile, segment, width, height }: MapLayout): void {
  const boxes: CentredBox[] = [
    ...labels.values(),
    ...[...positions].map(([id, at]) => ({ ...at, ...(id.startsWith('node') ? tile : segment) })),
  ]
  const sides = boxes.map(
    box =>
      [box.x - box.width / 2, box.y - box.height / 2, box.x + box.width / 2, box.y + box.height / 2] as const,
  )
  expect(sides.filter(a => !(a[0] >= 0 && a[1] >= 0 && a[2] <= width && a[3] <= height))).toEqual([])
  expect(
    sides.filter(a => sides.some(b => a !== b && a[0] < b[2] && b[0] < a[2] && a[1] < b[3] && b[1] < a[3])),
  ).toEqual([])
}

const roomsOf = (links: readonly OutlineLink[], width: number, height: number) =>
  new Map(links.map(({ name }) => [linkId(name), { width, height }]))

describe('the labels of the map', () => {
  it('cover no label and no node in drawn labs, also after they have grown', async () => {
    const ends = fc.uniqueArray(fc.constantFrom(...names(9)), { minLength: 2, maxLength: 3 })
    await fc.assert(
      fc.property(
        fc.array(ends, { minLength: 1, maxLength: 12 }),
        fc.constantFrom(1, 1.5, 2.5),
        (all, aspect) => {
          const links = all.map((nodes, i) => link(nodes.length > 2 ? 'segment' : 'pair', `l${i}`, nodes))
          const layout = layOutMap(outlineOf(links), aspect, roomsOf(links, 70, 26))
          for (const one of [layout, layout.withLabelSizes(roomsOf(links, 140, 90))]) {
            expect(one.labels.size).toBe(links.length)
            expectApart(one)
          }
        },
      ),
      { numRuns: 40 },
    )
  })

  it.each([2, 3, 4])('stand apart at %i parallel links, as these do', count => {
    const links = names(count).map((name, i) => link('pair', name, i % 2 ? ['a', 'b'] : ['b', 'a']))
    const layout = layOutMap(outlineOf(links), 1.5, roomsOf(links, 90, 65))
    expectApart(layout)
    for (const [i, { middle: a }] of layout.cables.entries())
      for (const { middle: b } of layout.cables.slice(0, i))
        expect(Math.hypot(a.x - b.x, a.y - b.y)).toBeGreaterThan(14)
  })

  it.each([
    ['a chain of seven', chain(7)],
    ['a chain with a fork and a second link', [...chain(6), pair('n4', 'db'), pair('n3', 'n2')]],
    ['a chain with two ways', [...chain(5), pair('n1', 'w'), pair('w', 'n3')]],
  ])('are readable in the panel of a laptop: %s', (_, links) => {
    const layout = layOutMap(outlineOf(links), 1.5, roomsOf(links, 70, 39))
    expect(fitScale(layout, { width: 560, height: 400 })).toBeGreaterThan(0.85)
    expect([...layout.labels.values()].flatMap(({ leader }) => leader)).toEqual([])
  })
})
