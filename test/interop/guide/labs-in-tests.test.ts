/** The guide "Labs in tests and CI". nginx.test.ts and real-clients.test.ts run its other examples. */
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { attachToLab } from '../../../src/entry/lab.ts'
import { missing, missingProgram, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { HANG_MS } from '../../support/until.ts'

const FOR_VITEST = 'docs/examples/labs/nginx/nginx.spec.ts'
const FOR_NODE = 'docs/examples/labs/lossy.spec.mjs'
const CLIENTS = ['redis', 'postgres'].map(name => `docs/examples/labs/clients/${name}.spec.mjs`)
const GLOBAL_SETUP = 'docs/examples/labs/global-setup.mjs'

const read = (path: string): string => readFileSync(path, 'utf8')
const reason = missing('shim', 'tun') || missingProgram('curl')

it('the guide shows its examples whole', () => {
  const blocks = read('docs/guides/labs-in-tests.md').matchAll(/^```[jt]s\n([\s\S]*?)^```/gm)
  expect([...blocks].map(([, code]) => code)).toEqual(
    [FOR_VITEST, FOR_NODE, ...CLIENTS, GLOBAL_SETUP].map(read),
  )
})

it.skipIf(reason !== '')(titleWithSkipReason('the example for node:test passes', reason), async () => {
  const { stdout } = await promisify(execFile)(process.execPath, ['--test-reporter=tap', FOR_NODE], {
    timeout: HANG_MS,
  })
  expect(stdout).toContain('# pass 1\n')
})

it.skipIf(reason !== '')(
  titleWithSkipReason('the global set-up provides a lab to attach to', reason),
  async () => {
    const provided = new Map<string, string>()
    const { default: setup } = await import(resolve(GLOBAL_SETUP))
    onTestFinished(await setup({ provide: (key: string, value: string) => provided.set(key, value) }))
    await using lab = await attachToLab(provided.get('lab')!)
    expect((await lab.status()).nodes.map(({ name }) => name)).toEqual(['app', 'db'])
  },
)
