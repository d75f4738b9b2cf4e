/** Root's state directory on a tmpfs of its own, as in a container. */
import { expect, it } from 'vitest'
import { missing, missingProgram, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { run } from './host-state.ts'

const ENTRY = new URL('../../dist/lab/index.js', import.meta.url).href
const reason = missing('root', 'namespaces') || missingProgram('unshare')

it.skipIf(reason !== '')(
  titleWithSkipReason('is closed to other users, and a lab starts there', reason),
  () => {
    const program = `import { startLab } from '${ENTRY}'
    await (await startLab({ nodes: { a: {} } }, { mode: 'inproc' })).close()`
    const script = `mount -t tmpfs -o mode=755 none /run && mkdir /run/putnext && mount -t tmpfs none /run/putnext &&
    env -u PUTNEXT_STATE_DIR "$@" && stat -c %a /run/putnext`
    const node = [process.execPath, '--input-type=module', '-e', program]
    expect(run('unshare', ['--mount', 'sh', '-c', script, 'sh', ...node])).toEqual({ code: 0, text: '700\n' })
  },
)
