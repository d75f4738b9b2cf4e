/** The guide "Labs in tests and CI". nginx.test.ts runs its example for vitest. */
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { promisify } from 'node:util'
import { expect, it } from 'vitest'
import { missing, missingProgram, titled } from '../../../src/stack/host/testing/requirements.ts'
import { HANG_MS } from '../../support/until.ts'

const FOR_VITEST = 'docs/examples/labs/nginx/nginx.spec.ts'
const FOR_NODE = 'docs/examples/labs/lossy.spec.mjs'

const read = (path: string): string => readFileSync(path, 'utf8')
const reason = missing('shim', 'tun') || missingProgram('curl')

it('the guide shows both examples whole', () => {
  const blocks = read('docs/guides/labs-in-tests.md').matchAll(/^```[jt]s\n([\s\S]*?)^```/gm)
  expect([...blocks].map(([, code]) => code)).toEqual([read(FOR_VITEST), read(FOR_NODE)])
})

it.skipIf(reason !== '')(titled('the example for node:test passes', reason), async () => {
  const { stdout } = await promisify(execFile)(process.execPath, ['--test-reporter=tap', FOR_NODE], {
    timeout: HANG_MS,
  })
  expect(stdout).toContain('# pass 1\n')
})
