// @module-tag long
/** Restarts of managed nodes in a lab in one process. */

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { expect, it, onTestFinished, vi } from 'vitest'
import { until } from '../../../../test/support/until.ts'
import { FEATURES } from '../../../entry/features.ts'
import { InprocLab, parseLab } from '../../../entry/lab.ts'
import { checkNodeConfig } from '../../../entry/node.ts'
import { LocalRunner } from '../../../lab/inproc/node-runner.ts'
import { StartQueue } from '../../../lab/inproc/start-queue.ts'
import { RemoteAuthority } from '../../trust/service/authority/client/remote-authority.ts'

const labIn = (directory: string): string => `version: 1
name: restarts
mode: inproc
trust: { allow: { store: [node:hub] } }
centre: { nodes: hub }
nodes:
  hub: { services: { authority: true, store: { directory: ${join(directory, 'store')} }, centre: true } }
  n1: { depends_on: { hub: healthy } }
links: [hub -- n1]
`

it('a node that restarts waits for its turn, and does not register its certificate again', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'pn-restarts-'))
  const register = vi.spyOn(RemoteAuthority.prototype, 'register')
  const wait = vi.spyOn(StartQueue.prototype, 'wait')
  onTestFinished(() => {
    vi.restoreAllMocks()
    rmSync(directory, { recursive: true })
  })
  const location = new LocalRunner(FEATURES)
  await using lab = await InprocLab.open(FEATURES, parseLab('f', labIn(directory)), { place: location })
  await until(() => register.mock.settledResults.some(({ type }) => type === 'fulfilled'))
  const first = lab.node('n1')
  vi.clearAllMocks()

  await location['supervisors'].get('n1')!.crash('a test')
  await until(() => lab.node('n1') !== first)
  await lab.node('n1').serving()
  expect(wait).toHaveBeenCalledOnce()
  expect(register).not.toHaveBeenCalled()
})

it('the keeper of a paused node does not start it again until it continues', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'pn-place-'))
  const location = new LocalRunner(FEATURES)
  onTestFinished(() => location.kill('a').finally(() => rmSync(directory, { recursive: true })))
  let incarnations = 0
  const centre = { address: '127.0.0.1', directory }
  await location.start(checkNodeConfig({ version: 1, name: 'a', centre }), () => incarnations++)
  await location['supervisors'].get('a')!.crash('a test')
  location.setPaused('a', true)
  // The supervisor waits 250 ms after a crash.
  await delay(600)
  expect(incarnations).toBe(1)
  location.setPaused('a', false)
  await until(() => incarnations === 2)
})
