/** A program in another process sees the zones of a node's links as the node does. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { checkNodeConfig, Node } from '../../../src/entry/node.ts'
import { Wires } from '../../../src/node/links/wires.ts'
import { createSocket } from '../../../src/stack/socket/dgram/dgram.ts'
import { netOn } from '../../../src/stack/socket/net/net.ts'
import { Arena } from '../../../src/stack/streams/mblk/arena.ts'
import { until } from '../../support/until.ts'

it('rinfo, remoteAddress and localAddress name the link, and an answer finds it', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'putnext-ipc-zones-'))
  const shared = { arena: new Arena({ sizeBytes: 16 * 1024 * 1024 }), wires: new Wires() }
  const path = join(directory, 'near.ipc')
  const start = (name: string, address: string, ipc?: { path: string }): Promise<Node> =>
    Node.start(
      checkNodeConfig({
        version: 1,
        name,
        ...(ipc === undefined ? {} : { ipc }),
        links: [{ name: 'east', driver: 'wire', wire: 'lan', addresses: [address] }],
      }),
      shared,
    )
  const [near, far] = [await start('near', 'fe80::1/64', { path }), await start('far', 'fe80::2/64')]
  const server = netOn(far).createServer(socket => socket.end())
  await new Promise<void>(resolve => server.listen(7_001, resolve))
  const program = spawn(process.execPath, [join(import.meta.dirname, 'zones.mjs'), path, 'fe80::2%east'])
  let said = ''
  for (const stream of [program.stdout, program.stderr]) stream.on('data', text => (said += text))
  await until(() => said.includes('ready'), 'the program listens')
  const socket = createSocket(far, 'udp6')
  socket.send('question', 7_000, 'fe80::1%east')
  expect(String((await once(socket, 'message'))[0])).toBe('answer')
  await once(program, 'close')
  expect(said).toBe('ready\ndatagram fe80::2%east\nconnected fe80::1%east fe80::2%east\n')
  socket.close()
  server.close()
  await near.close()
  await far.close()
  rmSync(directory, { recursive: true })
})
