import { expect, it } from 'vitest'
import { FEATURES } from '../../entry/features.ts'
import { InprocLab, parseLab } from '../../entry/lab.ts'
import type { InprocLab as CoreLab } from './inproc-lab.ts'
import { type InprocPlace, LocalRunner } from './node-runner.ts'

const PAIR = parseLab('f', 'version: 1\nname: x\nmode: inproc\nnodes: {a: , b: }\nlinks: [a -- b]')

const ping = async (lab: Pick<CoreLab, 'node'>, sequence: number, timeoutMs: number): Promise<string> =>
  (await lab.node('a').network.ping({ address: '10.77.2.2', sequence, bytes: 8, timeoutMs })).kind

it('a paused node answers nothing, and catches up when it continues', async () => {
  await using lab = await InprocLab.start(PAIR)
  await lab.happen('pause b')
  const patient = ping(lab, 1, 60_000)
  const hasty = ping(lab, 2, 30)
  // As a program does that is attached to the node.
  setImmediate(() => lab.node('b').loop.run())
  expect(await hasty).toBe('timeout')
  await lab.happen('continue b')
  expect(await patient).toBe('reply')
})

it.each(['stop', 'kill'])('%s ends a paused node, and it starts only once', async action => {
  const lab = await InprocLab.start(PAIR)
  await lab.happen('pause b')
  await lab.happen(`${action} b`)
  const starts = await Promise.allSettled([lab.happen('start b'), lab.happen('start b')])
  expect(starts).toMatchObject([{ status: 'fulfilled' }, { reason: { message: 'b runs' } }])
  expect(await ping(lab, 1, 60_000)).toBe('reply')
  await lab.happen('pause a')
  expect(await lab.close()).toBe(true)
})

it('a place with only start, stop and kill runs a lab, which refuses to pause a node', async () => {
  const inner = new LocalRunner(FEATURES)
  const place: InprocPlace = {
    start: config => inner.start(config, () => {}),
    stop: name => inner.stop(name),
    kill: name => inner.kill(name),
  }
  await using lab = await InprocLab.open(FEATURES, PAIR, { place })
  await expect(lab.happen('pause b')).rejects.toMatchObject({ code: 'ERR_NOT_SUPPORTED' })
  await lab.happen('kill b')
  await lab.happen('start b')
  expect(await ping(lab, 1, 60_000)).toBe('reply')
})
