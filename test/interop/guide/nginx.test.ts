/** Runs the example of a test that puts nginx behind a lossy link. */
import { existsSync } from 'node:fs'
import { describe } from 'vitest'
import { PACKAGE_ROOT } from '../../../src/stack/host/package-path.ts'
import { missing, missingProgram, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'

const reason =
  missing('shim', 'tun') || missingProgram('curl') || (existsSync('/usr/sbin/nginx') ? '' : 'no nginx')

describe.skipIf(reason !== '')(titleWithSkipReason('docs/examples/labs/nginx', reason), async () => {
  await import(`${PACKAGE_ROOT}docs/examples/labs/nginx/nginx.spec.ts`)
})
