/** A connection module in an attached program knows its role, and autopush chooses its connections by port. */
import { once } from 'node:events'
import { expect, it, onTestFinished } from 'vitest'
import { tryShim } from '../../src/stack/host/shim.ts'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { defineConnectionModule } from '../../src/stack/module/connection.ts'
import { netOn } from '../../src/stack/socket/net/net.ts'
import { NEAR, Pair } from './programs.ts'

const reason = tryShim() === null ? 'no native addon' : ''

it.skipIf(reason !== '').each(['program', 'node'])(
  titleWithSkipReason('a module in the %s knows its role', reason),
  async place => {
    const pair = await Pair.start({})
    onTestFinished(async () => void (await pair.finish()))
    const program = await pair.attach()
    const { registry } = (place === 'node' ? pair.near : program).runtime
    const seen: string[] = []
    registry.register(
      defineConnectionModule({
        name: 'role',
        open: () => null,
        greet(_send, _state, { isClient, local, remote }) {
          seen.push(isClient ? `client of ${remote.port}` : `server on ${local.port}`)
        },
      }),
    )
    registry.setAutopush('tcp', [{ module: 'role', port: 80 }])
    const net = netOn(program)
    for (const port of [80, 81]) {
      const server = net.createServer(socket => socket.resume().end()).listen(port)
      await once(server, 'listening')
      await once(net.connect(port, NEAR).resume(), 'close')
      await once(server.close(), 'close')
    }
    expect(seen.toSorted()).toEqual(['client of 80', 'server on 80'])
  },
)
