// @module-tag heavy
/** Upgrades under faults, with whole nodes: a few small runs, and before a release a hundred seeds with a hundred nodes. */
import { expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { runUpgrade } from '../../src/features/centre/lab/upgrade/run.ts'
import { seedsOf, sized } from '../support/run-size.ts'

type Run = [kind: 'bad' | 'good', seed: number, nodes: number]
const runs = (kind: Run[0], count: number, nodes: number): Run[] =>
  Array.from({ length: count }, (_, at) => [kind, at + 1, nodes])

it.each([
  ...runs('bad', sized(seedsOf(8).length, 2), 7),
  ...runs('good', 1, 7),
  ...runs('bad', sized(0, 100), 100),
  ...runs('good', sized(0, 10), 100),
])('a %s upgrade: seed %i, %i nodes', async (kind, seed, nodes) => {
  const { problems } = await runUpgrade(FEATURES, kind, seed, { nodes })
  expect(problems, `again: putnext sim run ${kind}-upgrade --seeds ${seed} --nodes ${nodes} -v`).toEqual([])
})
