/** A proxy on `relay` between Linux's sockets, over a TUN device. */
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { createNamespace, deleteNamespace } from '../../src/stack/host/namespace.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { connect, createServer, relay } from '../../src/stack/socket/net/net.ts'
import { HANG_MS } from '../support/until.ts'

const reason = missing('shim', 'namespaces', 'tun', 'ip')

it.skipIf(reason !== '')(
  titleWithSkipReason('relay survives resets from both sides, and hardly copies', reason),
  async () => {
    const netns = `pxr-${process.pid}`
    createNamespace(shim!, netns)
    onTestFinished(() => deleteNamespace(shim!, netns))
    const kernel = { addresses: ['10.77.0.1/24'] }
    const links = [{ name: 'tun0', driver: 'tun', netns, addresses: ['10.77.0.2/24'], kernel }]
    const node = await Node.start(checkNodeConfig({ version: 1, name: 'proxy', links }))
    onTestFinished(async () => expect((await node.close()).arenaWhole).toBe(true))
    const relayed: Promise<number>[] = []
    const server = createServer(node, client => {
      const origin = connect(node, 9000, '10.77.0.1')
      relayed.push(relay(client, origin).then(() => client.bytesRead + origin.bytesRead))
    })
    await once(server.listen(8000), 'listening')
    const peer = [process.execPath, 'test/interop/relay-peer.mjs', '10.77.0.2', '8000', '9', '4', '--resets']
    const { stdout } = await promisify(execFile)('ip', ['netns', 'exec', netns, ...peer], {
      timeout: HANG_MS,
    })
    expect(stdout).toBe('3\n')
    const bytes = (await Promise.all(relayed)).reduce((sum, each) => sum + each)
    const { stack, edge } = node.runtime.arena.copies
    expect((stack.bytes + edge.bytes) / bytes).toBeLessThan(0.15)
    server.close()
  },
)
