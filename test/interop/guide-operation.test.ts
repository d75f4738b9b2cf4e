/** The commands of docs/guides/operation.md, and its systemd unit. */
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { titled } from '../../src/host/testing/requirements.ts'
import { testPage } from './guide-shell.ts'

const lacking = (program: string): string =>
  spawnSync(program, ['--version']).status === 0 ? '' : `${program} is not installed`

const [noCurl, noSystemd] = [lacking('curl'), lacking('systemd-analyze')]

testPage({
  path: 'docs/guides/operation.md',
  sections: ['Run a node', 'Metrics', 'Back up', 'Restore'],
  lacks: section => (section === 'Metrics' ? noCurl : ''),
  lab: [],
  data: [],
})

it.skipIf(noSystemd !== '')(titled('systemd-analyze verify accepts the unit', noSystemd), () => {
  const unit = fileURLToPath(new URL('../../docs/examples/nodes/putnext@.service', import.meta.url))
  const { status, stderr } = spawnSync('systemd-analyze', ['verify', unit], { encoding: 'utf8' })
  // It only warns of a key or value that it ignores, and also of the machine's own units.
  expect(stderr).not.toContain('putnext@')
  expect(status).toBe(0)
})
