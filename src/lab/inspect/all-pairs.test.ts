import { expect, it } from 'vitest'
import { parseLab } from '../../entry/lab.ts'
import { sampleSize } from './all-pairs.ts'

const lab = (nodes: number) => parseLab('f', `{version: 1, name: x, nodes: {n1..${nodes}: {kind: linux}}}`)

it('lab ping takes a sample only above 256 nodes, or if it is asked for fewer than all', () => {
  const [small, large] = [lab(256), lab(257)]
  expect([undefined, 254, 255].map(asked => sampleSize(small, asked))).toEqual([null, 254, null])
  expect([undefined, 255, 256].map(asked => sampleSize(large, asked))).toEqual([4, 255, null])
})
