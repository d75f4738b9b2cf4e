import { expect, it } from 'vitest'
import { parseLab } from '../../entry/lab.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { deviationText, exitedVerdict } from '../../stack/base/verdict-rules.ts'
import { locateVerdict } from '../../stack/base/verdict-span.ts'
import { CLEAN_VERDICT } from '../../stack/base/verdict-sum.ts'
import type { LabStatus } from '../inspect/status.ts'
import { conditionDeviations } from './lab-condition.ts'

const LAB = parseLab(
  'l.yaml',
  `{ version: 1, name: l, nodes: { a: {}, b: {}, c: {} }, links: [a -- b, b -- c],
     events: [{ at 0s: flows a b for=1s }, { at 1s: cut b--a }, { at 1s: kill c }] }`,
)

const statusWith = (more: object = {}): LabStatus =>
  ({ name: 'l', mode: 'netns', nodes: [], links: [], partition: null, differences: [], ...more }) as LabStatus

const found = (before: object, after: object, verdict: Verdict = CLEAN_VERDICT): string[] =>
  conditionDeviations(LAB, verdict, statusWith(before), statusWith(after), 0).map(deviationText)

const cut = (target: string): object => ({ kind: 'cut', target, text: `${target} is cut` })
const ended = (name: string, state: string, problem?: string): object => ({
  nodes: [{ name, state, healthy: false, problem }],
  differences: [{ kind: 'ended', target: name, text: `${name} does not run` }],
})

it('reports a fault from before once, even one that the events repeat', () => {
  const status = { differences: [cut('a--b')] }
  expect(found(status, status)).toEqual([
    'a--b (cut): 1 fault in force from before the measurement: a--b is cut',
  ])
})

it('excuses at the end only the faults that the events ask for', () => {
  expect(found({}, { differences: [cut('a--b'), cut('b--c')] })).toEqual([
    'b--c (cut): 1 fault that no event asked for: b--c is cut',
  ])
  expect(found({}, ended('c', 'stopped'))).toEqual([])
  expect(found({}, ended('a', 'stopped'))).toEqual([
    'a (ended): 1 fault that no event asked for: a does not run',
  ])
})

it('reports faults from outside that were undone, and one that stays only once', () => {
  const places = (after: object): string[] =>
    conditionDeviations(LAB, CLEAN_VERDICT, statusWith(), statusWith(after), 0, 2).map(({ place }) => place)
  expect(places({ differences: [cut('a--b')] })).toEqual(['the lab'])
  expect(places({ differences: [cut('b--c')] })).toEqual(['b--c (cut)'])
})

it('reports ill health before and after, unless the verdict has it already', () => {
  const host = { nodes: [{ name: 'b', state: 'up', healthy: false, problem: 'its container has ended' }] }
  expect(found({ router: 'dead' }, host)).toEqual([
    'the process that routes around faults: 1 problem before the measurement: it does not run',
    'b: health: 1 problem after the measurement: its container has ended',
  ])
  const dead = ended('c', 'dead', 'it has crashed')
  expect(found({}, dead)).toEqual(['c: health: 1 problem after the measurement: it has crashed'])
  expect(found({}, dead, locateVerdict({ node: 'c' }, exitedVerdict(0)))).toEqual([])
})

it('takes a problem for late only if the process was silent, whatever its words', () => {
  const kinds = (after: object): string[] =>
    conditionDeviations(LAB, CLEAN_VERDICT, statusWith(), statusWith(after), 0).map(({ kind }) => kind)
  const ill = { name: 'a', state: 'running', healthy: false }
  const problem = 'its program has ended: the database does not answer'
  expect(kinds({ nodes: [{ ...ill, problem }] })).toEqual(['skipped'])
  expect(kinds({ nodes: [{ ...ill, problem: 'is slow', isSilent: true }] })).toEqual(['late'])
  expect(kinds({ machines: [{ name: 'm', problem }] })).toEqual(['skipped'])
  expect(kinds({ machines: [{ name: 'm', problem: 'is slow', isSilent: true }] })).toEqual(['late'])
  expect(kinds({ cableProblem: 'is slow' })).toEqual(['late'])
})
