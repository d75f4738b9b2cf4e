// @module-tag long
import { expect, it } from 'vitest'
import { FEATURES } from '../../entry/features.ts'
import { InprocLab, parseLab } from '../../entry/lab.ts'
import { type InprocPlace, LocalRunner } from './node-runner.ts'

const MIB = 1024 * 1024

it('nodes whose arenas come from one batch exchange packets, and free all their blocks', async () => {
  const inner = new LocalRunner(FEATURES)
  const place: InprocPlace = {
    start: config => inner.start({ ...config, arena: { ...config.arena, size: MIB } }, () => {}),
    stop: name => inner.stop(name),
    kill: name => inner.kill(name),
  }
  const pair = parseLab('f', 'version: 1\nname: x\nmode: inproc\nnodes: {a: , b: }\nlinks: [a -- b]')
  await using lab = await InprocLab.open(FEATURES, pair, { place })
  for (let round = 0; round < 2; round++)
    for (const event of ['stop a', 'start a', 'stop b', 'start b']) await lab.happen(event)
  const [a, b] = [lab.node('a'), lab.node('b')]
  expect(a.runtime.arena.bytes.buffer === b.runtime.arena.bytes.buffer).toBe(false)
  const answer = await a.network.ping({ address: '10.77.2.2', sequence: 1, bytes: 4_000, timeoutMs: 60_000 })
  expect(answer.kind).toBe('reply')
  await lab.close()
  expect(inner.isWhole).toBe(true)
})
