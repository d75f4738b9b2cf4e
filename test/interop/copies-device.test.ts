/** The profiler's count of the kernel's copies at a TUN device, against the kernel's own statistics. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import type { CopyProfile } from '../../src/tools/copies/profile.ts'
import { profilerProblem } from '../../src/tools/copies/profiler.ts'
import { NODE, startCopies } from '../copies/command.ts'

const reason = profilerProblem() ?? missing('root', 'tun', 'namespaces')
const PROGRAM = `import { readFileSync } from 'node:fs'
  import { connect } from 'node:net'
  import { checkNodeConfig, Node } from 'putnext/node'
  const link = { name: 'tun0', driver: 'tun', offload: 'off', addresses: ['10.9.0.2/24'], kernel: { addresses: ['10.9.0.1/24'] } }
  const node = await Node.start(checkNodeConfig({ version: 1, name: 'n1', links: [link], services: { echo: true } }))
  connect(7, '10.9.0.2').end(Buffer.alloc(2e7)).resume().on('close', () => {
    console.log(/tun0: *(.*)/.exec(readFileSync('/proc/net/dev', 'utf8'))[1])
    node.close()
  })`

it.skipIf(reason !== '')(titleWithSkipReason('copies at a device and at a socket', reason), async () => {
  const words = ['-q', '-o', 'p.json', '--', 'unshare', '--net', NODE, 'main.mjs']
  const { folder, ended } = startCopies(words, { 'main.mjs': PROGRAM })
  const { code, stdout, stderr } = await ended
  expect(code, stderr).toBe(0)
  const { kernel }: CopyProfile = JSON.parse(readFileSync(join(folder, 'p.json'), 'utf8'))
  const bytes = Object.fromEntries(kernel.map(one => [`${one.channel} ${one.direction}`, one.bytes]))
  const statistics = stdout.split(/ +/).map(Number)
  expect(bytes).toMatchObject({ 'network sent': 2e7, 'network received': 2e7 })
  expect(bytes['device sent']! / statistics[0]!).toBeCloseTo(1, 1)
  expect(bytes['device received']! / statistics[8]!).toBeCloseTo(1, 1)
})
