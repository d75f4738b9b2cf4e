// @module-tag long

import { expect, it } from 'vitest'
import { FEATURES } from '../../../entry/features.ts'
import { readLab } from '../../../entry/lab.ts'
import { simulateLab } from '../../../lab/sim/lab.ts'
import type { ElectionReports } from './lab-elections.ts'

const example = (name: string): string => `docs/examples/labs/${name}.yaml`

it('election.yaml: a node that hears nobody does not keep the others from electing one; who comes late hears of it', async () => {
  const { elections } = await simulateLab<ElectionReports>(FEATURES, readLab(example('election')))
  const of = (number: number, label: string): unknown[] =>
    elections.flatMap(step => (step.election === number && step.what === label ? [step] : []))
  // The members nominate and judge after random pauses.
  const memberOf = (step: unknown): string => (step as { member: string }).member
  expect(of(1, 'nominates').map(memberOf).sort()).toEqual(['n1', 'n2', 'n3'])
  expect(of(1, 'judges').sort((a, b) => memberOf(a).localeCompare(memberOf(b)))).toMatchObject([
    { member: 'n1', who: 'n3', by: 'n3' },
    { member: 'n2', who: 'n3', by: 'n3' },
    { member: 'n3', who: 'n3', by: 'n3' },
  ])
  expect(of(1, 'has-majority')).toMatchObject([{ member: 'n3', members: ['n1', 'n2', 'n3'] }])
  expect(of(1, 'announces')).toMatchObject([{ member: 'n3', who: 'n3' }])
  expect(of(1, 'has-quorum')).toMatchObject([{ who: 'n3', members: ['n1', 'n2', 'n3'] }])
  expect(of(1, 'hears-winner')).toMatchObject([
    { member: 'n1' },
    { member: 'n2' },
    { member: 'n5', who: 'n3' },
    { member: 'n4', who: 'n3' },
  ])
  expect(of(2, 'has-quorum')).toMatchObject([{ who: 'n5' }])
  expect(of(2, 'hears-winner')).toHaveLength(4)
})
