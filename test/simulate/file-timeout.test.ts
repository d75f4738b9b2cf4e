/** Before Node 24, `node --test --test-timeout` kills a whole file without a signal to its tests. */
import { spawnSync } from 'node:child_process'
import { expect, it } from 'vitest'

const TEST = `import { setTimeout } from 'node:timers/promises'
import { simulate } from '${new URL('../../dist/simulate/index.js', import.meta.url)}'
await simulate({ seeds: [17], record: false }, sim => sim.outside(() => setTimeout(20)))`

it('a simulation gives up before that kill, and only then', () => {
  // The file is started as the runner does, but nothing kills it.
  const args = ['--test-timeout', '1', '--input-type=module', '--eval', TEST]
  const env = { NODE_TEST_CONTEXT: 'child-v8' }
  const { stderr } = spawnSync(process.execPath, args, { env, encoding: 'utf8' })
  const isKilled = Number.parseInt(process.versions.node, 10) < 24
  expect(stderr).toMatch(
    isKilled ? /^seed 17 was given up at 0 s.*Again: PUTNEXT_SEED=17 node --test/s : /^$/,
  )
})
