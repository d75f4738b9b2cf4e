import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { runLine } from '../../../../test/support/cli/run-line.ts'
import { COMMANDS, GROUPS } from '../../../entry/commands.ts'
import { checkNodeConfig, Node } from '../../../entry/node.ts'
import { ControlPort } from '../../../node/control/control.ts'
import { decimalBytesText } from '../../../stack/base/text/quantities.ts'
import { createSocket } from '../../../stack/socket/index.ts'

it('a datagram that comes back: what was copied, where, and for each byte of payload', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'putnext-copies-'))
  const config = checkNodeConfig({
    version: 1,
    name: 'n1',
    arena: { size: '4MiB' },
    services: ['echo'],
  })
  const node = await Node.start(config, { shim: null })
  const port = await ControlPort.open(node, { path: join(directory, 'n1.sock') })
  try {
    const socket = createSocket(node, 'udp4')
    socket.send(Buffer.alloc(1_000), 7, '127.0.0.1')
    await once(socket, 'message')
    const copied = node.runtime.arena.copies.edge.bytes
    const env = { PUTNEXT_STATE_DIR: directory }
    const run = (line: string) => runLine({ commands: COMMANDS, groups: GROUPS }, line, { env })
    const lines = (await run('copies n1 --count 2 --interval 100ms --json')).stdout.trim().split('\n')
    const [first, second] = lines.map(line => JSON.parse(line) as object)
    // Out and in, at both ends.
    expect(first).toMatchObject({ seconds: null, movedBytes: 4_000, copiedBytes: { edge: copied, stack: 0 } })
    // The data twice; addresses are copied there, too.
    expect(copied).toBeGreaterThanOrEqual(2_000)
    expect(second).toMatchObject({ movedBytes: 0, perByte: null })
    const { stdout } = await run('copies n1 --count 1')
    expect(stdout).toMatch(
      /^ +moved .* link +port .*copied\/byte\n +4\.0 kB( +2\.0 kB){2} .* 2\.\d kB .* 1\.\d{3}\n$/,
    )
    node.counters = () => ({ ip: { 'packets-forwarded': 10 } })
    const router = await run('copies n1 --count 1')
    expect(router.stdout).toMatch(/ -\n$/)
    expect(router.stderr).toContain('forwards packets')
    socket.close()
  } finally {
    await port.close()
    await node.close()
    rmSync(directory, { recursive: true })
  }
})

it.each([
  ['copies u8.mjs', 'putnext copies -- node u8.mjs'],
  ['copies ./u8.ts', 'putnext copies -- node ./u8.ts'],
  ['copies u8.mjs --limit 1', 'putnext copies -- node u8.mjs'],
  ['copies --compare u8.mjs ./other.cjs', "--compare 'node u8.mjs' 'node ./other.cjs'"],
  ['copies --compare true other.js', "--compare 'true' 'node other.js'"],
])('%s suggests %s', async (line, hint) => {
  const env = { PUTNEXT_STATE_DIR: join(tmpdir(), 'putnext-no-nodes') }
  expect((await runLine({ commands: COMMANDS, groups: GROUPS }, line, { env })).stderr).toContain(hint)
})

it.each([
  [0, '0 B'],
  [999, '999 B'],
  [1_000, '1.0 kB'],
  [2_345_678, '2.3 MB'],
])('%i bytes are %s', (bytes, text) => {
  expect(decimalBytesText(bytes)).toBe(text)
})
