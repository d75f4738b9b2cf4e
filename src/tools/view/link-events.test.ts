// @module-tag long
/** `from=`, `keep=yes` and `reset` in a simulation, and on its timeline. */

import { expect, it } from 'vitest'
import { storiesOf } from '../../../test/support/lab/lab-stories.ts'
import { FEATURES } from '../../entry/features.ts'
import { parseLab } from '../../entry/lab.ts'
import { simulateLab } from '../../lab/sim/lab.ts'
import { capabilitiesOf } from '../../lab/topology/mode.ts'
import { checkLabEvent } from './abilities.ts'

const LINK = '{name: w, endpoints: [a, b], impair: {delay: 10ms}, from: {b: {impair: {delay: 30ms}}}}'
const labWith = (...events: string[]) =>
  parseLab(
    'f',
    `version: 1\nname: x\nmode: sim\nnodes: {a: , b: }\nlinks: [${LINK}]\nevents: [${events.map((what, i) => `at ${i}s: ${what}`)}]`,
  )
const AS_WRITTEN = { 'a.delay': '10ms', 'b.delay': '30ms' }

it.each([
  [['impair w delay=1ms'], 2, { delay: '1ms' }],
  [['impair w from=a delay=1ms'], 31, { ...AS_WRITTEN, 'a.delay': '1ms' }],
  [['clear w from=b'], 10, { 'a.delay': '10ms' }],
  [['impair w keep=yes rate=1gbit'], 40, { ...AS_WRITTEN, rate: '1gbit' }],
  [['impair w keep=yes from=a delay='], 30, { 'b.delay': '30ms' }],
  [['impair w delay=1ms for=500ms'], 40, AS_WRITTEN],
  [['clear w', 'impair w from=a delay=1ms for=500ms'], 10, { 'a.delay': '10ms' }],
  [['cut w', 'impair w keep=yes delay=1ms'], 0, { delay: '1ms' }],
  [['clear w from=a', 'cut w', 'reset w'], 40, AS_WRITTEN],
  [['clear w', 'kill b', 'reset w'], 0, AS_WRITTEN],
  [['clear w', 'kill b', 'pause a', 'partition a', 'reset'], 40, AS_WRITTEN],
])('after %j a round trip takes %i ms (0: lost)', async (events, ms, shown) => {
  const topology = labWith(...events, 'ping a b')
  expect((await simulateLab(FEATURES, topology)).traffic[0]!.maxMs).toBeCloseTo(ms, 1)
  const { timeline } = await storiesOf(topology, 6)
  expect(timeline.moment().links['w']!.impair).toEqual(shown)
})

it('the timeline shows what a reset undid, and nothing if nothing differed', async () => {
  const { lines } = await storiesOf(labWith('clock a speed=2', 'cut w from=a', 'reset', 'reset'), 4)
  expect(lines('fault').slice(2)).toEqual(['clock a', 'join w'])
})

it.each([
  ['impair w keep=yes loss=much', '"much" is not'],
  ['impair w keep=no loss=1%', 'not a value for "keep"'],
  ['impair w keep=yes los=', 'unknown key "los"'],
  ['clear w from=c', '"c" is not an end of w'],
  ['reset w w', 'reset takes 1 link'],
  ['reset loss=1%', 'reset takes no "loss"'],
])('refuses %s', (event, message) => expect(() => labWith(event)).toThrow(message))

it.each(['netns', 'inproc', 'sim'] as const)('the page cannot name a file in mode %s', mode => {
  expect(() => checkLabEvent(FEATURES, capabilitiesOf({ mode }), 'impair w keep=yes\ttrace=a.trace')).toThrow(
    'cannot set a trace',
  )
})
