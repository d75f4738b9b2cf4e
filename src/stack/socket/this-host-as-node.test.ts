/** 0.0.0.0 and :: as destinations: on the kernel's sockets and on ours they are this host. */
import { describe, expect, it } from 'vitest'
import { close, event, runOnBoth } from '../../../test/support/socket/compare.ts'
import * as net from '../../../test/support/socket/compare-net.ts'
import { missing, skipFor } from '../host/testing/requirements.ts'

describe('socket: the unspecified address as a destination', () => {
  it.for([
    ['udp4', '0.0.0.0', '0.0.0.0', ''],
    ['udp4', '127.0.0.2', '0.0.0.0', ''],
    ['udp6', '::', '::', missing('::1')],
    ['udp6', '::1', '::', missing('::1')],
    ['udp6', '::', '::ffff:0.0.0.0', missing('ipv6')],
  ] as const)('dgram: %s at %s sends and connects to %s', async ([type, at, to, reason], context) => {
    skipFor(context, reason)
    const { theirs, ours } = await runOnBoth(async (module, log) => {
      const socket = module.createSocket(type)
      socket.bind(0, at)
      await event(socket, 'listening')
      const came = new Promise<void>(resolve =>
        socket.once('message', (data, from) => {
          log(data.toString(), from.address)
          resolve()
        }),
      )
      socket.send('to myself', socket.address().port, to)
      await came
      const client = module.createSocket(type)
      client.connect(socket.address().port, to)
      await event(client, 'connect')
      log(client.remoteAddress().address, client.address().address)
      await close(socket, client)
    })
    expect(ours).toEqual(theirs)
    expect(theirs).toHaveLength(2)
  })

  it.for([
    ['0.0.0.0', '0.0.0.0', ''],
    ['::', '::', missing('::1')],
    ['::', '0.0.0.0', missing('ipv6')],
    ['127.0.0.1', '0.0.0.0', ''],
  ] as const)('net: a server at %s is reached at %s', async ([at, to, reason], context) => {
    skipFor(context, reason)
    const { theirs, ours } = await net.runOnBoth(async (module, log) => {
      const server = module.createServer(peer => peer.end())
      const client = module.connect(await net.listen(log, server, at), to).resume()
      client.on('connect', () => log.add('client', client.remoteAddress, client.localAddress))
      await net.closed(client)
      await net.close(server)
    })
    expect(ours).toEqual(theirs)
    expect(theirs).toHaveProperty('client')
  })
})
