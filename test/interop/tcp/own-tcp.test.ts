/** The example of a minimal TCP in place of the built-in one, against the kernel. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, it } from 'vitest'
import { PACKAGE_ROOT } from '../../../src/stack/host/package-path.ts'
import { missing, missingProgram, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { HANG_MS } from '../../support/until.ts'

const reason = missing('shim', 'namespaces', 'tun') || missingProgram('curl')
const FILES = ['test/interop/tcp/own-tcp.mjs', 'docs/examples/modules/mini-tcp.ts']

it.skipIf(reason !== '')(
  titleWithSkipReason(
    'the minimal TCP serves curl and calls the kernel, at 2 % loss and with offload',
    reason,
  ),
  async () => {
    const words = ['--net', process.execPath, ...FILES]
    const { stdout } = await promisify(execFile)('unshare', words, { cwd: PACKAGE_ROOT, timeout: HANG_MS })
    expect(JSON.parse(stdout)).toEqual({
      ...{ server: true, client: true, offload: true },
      ...{ hasLoss: true, hasGso: true, malformed: 0, failed: [] },
    })
  },
)
