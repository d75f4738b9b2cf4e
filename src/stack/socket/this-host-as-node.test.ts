/** 0.0.0.0 and :: as destinations: on the kernel's sockets and on ours they are this host. */
import { describe, expect, it } from 'vitest'
import { close, event, runOnBoth, type Scenarios } from '../../../test/support/socket/compare.ts'
import * as net from '../../../test/support/socket/compare-net.ts'

const datagrams: Scenarios = {
  'send and connect': async (module, log) => {
    for (const [type, at, to] of [
      ['udp4', '0.0.0.0', '0.0.0.0'],
      ['udp4', '127.0.0.2', '0.0.0.0'],
      ['udp6', '::', '::'],
      ['udp6', '::1', '::'],
      ['udp6', '::', '::ffff:0.0.0.0'],
    ] as const) {
      const socket = module.createSocket(type)
      socket.bind(0, at)
      await event(socket, 'listening')
      const came = new Promise<void>(resolve =>
        socket.once('message', (data, from) => {
          log(type, at, to, data.toString(), from.address)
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
    }
  },
}

const streams: net.Scenarios = {
  connect: async (module, log) => {
    for (const [at, to] of [
      ['0.0.0.0', '0.0.0.0'],
      ['::', '::'],
      ['::', '0.0.0.0'],
      ['127.0.0.1', '0.0.0.0'],
    ] as const) {
      const server = module.createServer(peer => peer.end())
      const client = module.connect(await net.listen(log, server, at), to).resume()
      client.on('connect', () => log.add(`${at} ${to}`, client.remoteAddress, client.localAddress))
      await net.closed(client)
      await net.close(server)
    }
  },
}

describe('socket: the unspecified address as a destination', () => {
  it.each(Object.entries(datagrams))('dgram: %s', async (_, scenario) => {
    const { theirs, ours } = await runOnBoth(scenario)
    expect(ours).toEqual(theirs)
    expect(theirs).toHaveLength(10)
  })

  it.each(Object.entries(streams))('net: %s', async (_, scenario) => {
    const { theirs, ours } = await net.runOnBoth(scenario)
    expect(ours).toEqual(theirs)
    expect(Object.keys(theirs as object)).toHaveLength(4)
  })
})
