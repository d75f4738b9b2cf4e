/** The commands of docs/operation/centre.md on operation, and the examples of a systemd unit and of alert rules. */
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { missingProgram, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { fleetPart } from './fleet-page.ts'
import { testPage } from './shell.ts'

const [noCurl, noPromtool, noSystemd] = [
  missingProgram('curl'),
  missingProgram('promtool'),
  missingProgram('systemd-analyze'),
]

const example = (name: string): string =>
  fileURLToPath(new URL(`../../../docs/examples/nodes/${name}`, import.meta.url))

testPage({
  ...fleetPart('operation'),
  lacks: section => (section === 'Metrics with mutual TLS' ? noCurl || noPromtool : ''),
  lab: [],
  data: [],
})

it.skipIf(noSystemd !== '')(titleWithSkipReason('systemd-analyze verify accepts the unit', noSystemd), () => {
  const unit = example('putnext@.service')
  const { status, stderr } = spawnSync('systemd-analyze', ['verify', unit], { encoding: 'utf8' })
  // It only warns of a key or value that it ignores, and also of the machine's own units.
  expect(stderr).not.toContain('putnext@')
  expect(status).toBe(0)
})

it.skipIf(noPromtool !== '')(titleWithSkipReason('promtool accepts the alert rules', noPromtool), () => {
  const { status, stdout } = spawnSync('promtool', ['check', 'rules', example('alerts.yaml')], {
    encoding: 'utf8',
  })
  expect(stdout).toContain('SUCCESS: 10 rules found')
  expect(status).toBe(0)
})
