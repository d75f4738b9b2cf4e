// @module-tag heavy
import { expect, it } from 'vitest'
import { FEATURES } from '../../../entry/features.ts'
import { readLab } from '../../../entry/lab.ts'
import { simulateLab } from '../../../lab/sim/lab.ts'

const example = (name: string): string => `docs/examples/labs/${name}.yaml`

it('master.yaml: a master dies, and others have its place and its work; a link that comes and goes is left alone at last', async () => {
  const messages: string[] = []
  await simulateLab(FEATURES, readLab(example('master')), { say: line => messages.push(line) })
  const find = (from: number, pattern: RegExp): number =>
    Number.parseFloat(messages.find(line => Number.parseFloat(line) >= from && pattern.test(line)) ?? 'NaN')
  expect(find(0, /n1 \(master\), n2, n3$/)).toBeLessThan(1)
  expect(find(0, /n1: \d \d, n2: \d \d, n3: \d \d$/)).toBeLessThan(1)
  const [view, work] = [find(5, /n2 \(master\), n3$/), find(5, /n2: \d \d \d, n3: \d \d \d$/)]
  expect(view).toBeLessThan(5 + 4.6)
  expect(work).toBeLessThan(view + 0.1)
  // It is back at 56 s, and its last drop was noticed at 54 s.
  expect(messages.filter(line => /n3 dropped out/.test(line))).toHaveLength(4)
  expect(find(47, /view \d+ .*n3/)).toBeGreaterThan(113)
  expect(find(113, /n1: \d \d, n2: \d \d, n3: \d \d$/)).toBeLessThan(116)
})

it('workers.yaml: a node dies that leads the store and the cluster; the others have its work, and share it when it is back', async () => {
  const messages: string[] = []
  await simulateLab(FEATURES, readLab(example('workers')), { say: line => messages.push(line) })
  const find = (from: number, pattern: RegExp): number =>
    Number.parseFloat(messages.find(line => Number.parseFloat(line) >= from && pattern.test(line)) ?? 'NaN')
  expect(find(2, /n[23] leads: /)).toBeLessThan(12)
  expect(find(10, /view \d+ of shop: n2 \(master\), n3$/)).toBeLessThan(17)
  expect(find(10, /work of n2: \d \d \d, n3: \d \d \d$/)).toBeLessThan(17)
  expect(find(25, /work of n1: \d \d, n2: \d \d, n3: \d \d$/)).toBeLessThan(28)
})
