import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import { until } from '../../../test/support/until.ts'
import { checkNodeConfig } from '../../node/config/config.ts'
import { parseLab } from '../file/lab-file.ts'
import { InprocLab } from './inproc-lab.ts'
import { ThisProcess } from './node-place.ts'

const PAIR = parseLab('f', 'version: 1\nname: x\nmode: inproc\nnodes: {a: , b: }\nlinks: [a -- b]')

const ping = async (lab: InprocLab, sequence: number, timeoutMs: number): Promise<string> =>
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

it('the keeper of a paused node does not start it again until it continues', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'pn-place-'))
  const place = new ThisProcess()
  onTestFinished(() => place.kill('a').finally(() => rmSync(directory, { recursive: true })))
  let lives = 0
  const centre = { address: '127.0.0.1', directory }
  await place.start(checkNodeConfig({ version: 1, name: 'a', centre }), () => lives++)
  await place['kept'].get('a')!.crash('a test')
  place.setPaused('a', true)
  // The keeper waits 250 ms after a crash.
  await delay(600)
  expect(lives).toBe(1)
  place.setPaused('a', false)
  await until(() => lives === 2)
})
