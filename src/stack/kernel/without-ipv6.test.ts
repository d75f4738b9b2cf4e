// @module-tag long
/** Kernel sockets on a kernel without IPv6, which a seccomp filter imitates. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, it, onTestFinished } from 'vitest'
import { missing, missingProgram, titleWithSkipReason } from '../host/testing/requirements.ts'

const ROOT = fileURLToPath(new URL('../../../', import.meta.url))
const reason = missing('linux') || missingProgram('cc', 'setpriv')

const PROGRAM = `
import { kernelHost } from 'putnext/kernel'
import { RpcServer } from 'putnext/rpc'
import { UdpEndpoint } from 'putnext'
const host = kernelHost()
const udp = options => {
  try {
    return UdpEndpoint.open(host.runtime, options).names.local.address
  } catch (error) {
    return error.code
  }
}
const places = await new RpcServer(host).listen({ port: 0 })
console.log(JSON.stringify({
  rpc: places.map(({ transport, address }) => transport + ' ' + address).sort(),
  both: [udp({ bind: {} }), udp({ bind: { address: '::' } })],
  ipv6: [udp({ family: 6, bind: {} }), udp({ ipv6Only: true, bind: {} })],
}))
process.exit()`

it.skipIf(reason !== '')(
  titleWithSkipReason('sockets for both families cover IPv4, and those for IPv6 fail', reason),
  () => {
    const folder = mkdtempSync(join(tmpdir(), 'putnext-ipv6-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const refuse = join(folder, 'refuse')
    execFileSync('cc', ['-o', refuse, join(ROOT, 'scripts/project/elsewhere/refuse.c')])
    // With no_new_privs, an ordinary user may install the filter too.
    const words = ['--no-new-privs', refuse, 'ipv6', process.execPath, '--input-type=module', '-e', PROGRAM]
    expect(JSON.parse(execFileSync('setpriv', words, { cwd: ROOT, encoding: 'utf8' }))).toEqual({
      rpc: ['tcp 0.0.0.0', 'udp 0.0.0.0'],
      both: ['0.0.0.0', '0.0.0.0'],
      ipv6: ['ERR_NOT_SUPPORTED', 'ERR_NOT_SUPPORTED'],
    })
  },
)
