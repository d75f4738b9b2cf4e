// @module-tag long
import { expect, it } from 'vitest'
import { startSimulation } from '../../../test/support/sim/simulation.ts'
import { FEATURES } from '../../entry/features.ts'
import { parseLab } from '../../entry/lab.ts'
import { startLab } from '../../entry/sim.ts'
import { createSocket } from '../../stack/socket/index.ts'
import { readEvent } from '../file/events/events.ts'

const DELAY = 'delay: 100ms'
/** A packet takes 50 ms. */
const SLOW = `${DELAY}, rate: 160kbit`

it.each([
  [DELAY, 'kill a', [100, 100]],
  [DELAY, 'stop a', [100, 100]],
  [DELAY, 'power-off a', [100, 100]],
  [DELAY, 'restart a', [100, 100]],
  [DELAY, 'pause a', [100, 100]],
  [DELAY, 'kill a; partition a b; heal', []],
  [DELAY, 'kill a; clear a--b', [20, 20]],
  [DELAY, 'kill a; kill b', []],
  [`${SLOW}, queue: fq_codel`, 'kill a', [150, 200]],
  [SLOW, 'pause a', [150, 200]],
  [SLOW, 'pause a; impair a--b keep=yes rate=320kbit', [135, 160]],
  [SLOW, 'pause a; continue a; impair a--b keep=yes rate=320kbit', [140, 165]],
  [SLOW, 'pause a; kill a', [150, 200]],
])('packets on a link with %s, after "%s", arrive at %j ms', async (impair, faults, expected) => {
  const text = `version: 1\nname: x\nnodes: {a: , b: }\nlinks: [{endpoints: [a, b], impair: {${impair}}}]\n`
  const topology = parseLab('f', text, { mode: 'sim' })
  const events = faults
    .split('; ')
    .map((what, at) => readEvent(FEATURES, `at ${10 * (at + 1)}ms`, what, topology))
  const simulation = await startSimulation({ ...topology, events }, { log() {}, isSilent: true })
  const { world } = simulation
  const times: number[] = []
  createSocket(world.node('b'), 'udp4', () => times.push(world.nowMs)).bind(7_000)
  const sender = createSocket(world.node('a'), 'udp4')
  sender.send(Buffer.alloc(972), 7_000, 'b')
  sender.send(Buffer.alloc(972), 7_000, 'b')
  await new Promise(resolve => setImmediate(resolve))
  await simulation.runTo(1_000)
  expect(times).toEqual(expected)
  await world.end()
})

it.each([
  [['restart a'], 240],
  [['restart a', 'cut a--b', 'join a--b'], 50],
  [['pause a', 'continue a', 'cut a--b', 'join a--b'], 50],
])('behind four packets of 50 ms and %j, a fifth takes %d ms', async (faults, expected) => {
  const links = [{ endpoints: ['a', 'b'], impair: { rate: '160kbit' } }]
  const { world, lab } = await startLab({ nodes: { a: {}, b: {} }, links })
  let lastMs = 0
  createSocket(world.node('b'), 'udp4', () => (lastMs = world.nowMs)).bind(7_000)
  const send = async (count: number, ms: number): Promise<void> => {
    const sender = createSocket(world.node('a'), 'udp4')
    for (let i = 0; i < count; i++) sender.send(Buffer.alloc(972), 7_000, 'b')
    await new Promise(resolve => setImmediate(resolve))
    await world.run(ms)
  }
  await send(4, 10)
  for (const fault of faults) await lab.happen(fault)
  await send(1, 1_000)
  expect(lastMs - 10).toBe(expected)
  await world.end()
})
