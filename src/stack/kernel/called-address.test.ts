/** An answer over the kernel's UDP leaves from the address that was called. Loopback has enough addresses to show it. */
import { once } from 'node:events'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { Plain } from '../../../test/support/kernel/plain.ts'
import { missing, skipFor } from '../host/testing/requirements.ts'
import { destination, UdpEndpoint } from '../socket/endpoint.ts'
import { freemsg } from '../streams/mblk/alloc.ts'
import { LOCAL } from '../transport/unitdata.ts'
import { type KernelHost, kernelHost } from './host.ts'
import { hostAddresses } from './host-addresses.ts'

let host: KernelHost
let plain: Plain

beforeEach(() => {
  host = kernelHost({ arenaBytes: 8 * 1024 * 1024, poison: true })
  plain = new Plain()
})

afterEach(async () => {
  await host.close()
  plain.close()
  host.runtime.arena.assertWhole()
})

it('whichever of the machine’s addresses a caller names, that one answers', async () => {
  const server = UdpEndpoint.open(host.runtime, { bind: { port: 0 } })
  server.onMessage = mp => expect(server.reply(mp)).toBe(true)
  const { port } = server.names.local!
  const addresses = hostAddresses()
  expect(addresses.map(({ text }) => text)).toContain('127.0.0.1')
  for (const { text, family } of addresses) {
    // From loopback where that may be: the routes alone would answer it from loopback.
    const from = family === 4 ? '127.0.0.1' : text
    const client = await plain.datagram(family === 4 ? 'udp4' : 'udp6', from)
    client.send('who is there?', port, text)
    const [, answer] = await once(client, 'message')
    expect(answer).toMatchObject({ address: text, port })
  }
})

it('IPv4 alone, IPv6 alone: the other family’s port is free for others', async context => {
  skipFor(context, missing('::1'))
  const four = UdpEndpoint.open(host.runtime, { family: 4, bind: { port: 0 } })
  const { port } = four.names.local!
  const six = UdpEndpoint.open(host.runtime, { ipv6Only: true, bind: { port } })
  for (const [endpoint, type, address] of [
    [four, 'udp4', '127.0.0.1'],
    [six, 'udp6', '::1'],
  ] as const) {
    endpoint.onMessage = mp => expect(endpoint.reply(mp)).toBe(true)
    const client = await plain.datagram(type, address)
    client.send('x', port, address)
    expect((await once(client, 'message'))[1]).toMatchObject({ address, port })
  }
})

it.for(['', '127.0.0.1', '::1'])(
  'the port stays ours: no other endpoint can bind it at "%s"',
  (address, context) => {
    if (address === '::1') skipFor(context, missing('::1'))
    const server = UdpEndpoint.open(host.runtime, { bind: { port: 0 } })
    const { port } = server.names.local!
    expect(() =>
      UdpEndpoint.open(host.runtime, { bind: address === '' ? { port } : { port, address } }),
    ).toThrow(expect.objectContaining({ code: 'ERR_ADDR_IN_USE' }))
  },
)

it('connected, an endpoint hears its peer alone; disconnected, it answers as before', async () => {
  const peer = await plain.datagram('udp4', '127.0.0.1')
  const endpoint = UdpEndpoint.open(host.runtime, { family: 4, bind: { port: 0 } })
  const called: number[] = []
  endpoint.onMessage = mp => {
    called.push(mp.dblk.arena.words[(mp.rptr >> 2) + LOCAL + 3]!)
    endpoint.reply(mp)
  }
  const { port } = endpoint.names.local!
  for (const isConnected of [false, true, false]) {
    if (isConnected) await endpoint.connect('127.0.0.1', peer.address().port)
    else if (endpoint.names.remote !== null) await endpoint.disconnect()
    peer.send('x', port, '127.0.0.1')
    expect((await once(peer, 'message'))[1]).toMatchObject({ address: '127.0.0.1', port })
  }
  expect(called).toEqual([0x7f000001, 0x7f000001, 0x7f000001])
})

it('a link-local peer on a link that is not there: the error says so, and nothing is sent', async context => {
  skipFor(context, missing('ipv6'))
  expect(() => UdpEndpoint.open(host.runtime, { connect: { address: 'fe80::1%none', port: 9 } })).toThrow(
    /fe80::1%none: this machine has no link named none that is up/,
  )
  const endpoint = UdpEndpoint.open(host.runtime)
  const error = await new Promise(resolve => {
    endpoint.onMessage = freemsg
    endpoint.onError = resolve
    endpoint.sendTo(null, destination('fe80::1%none', 9))
  })
  expect(error).toMatchObject({
    address: 'fe80::1%none',
    refusedHere: true,
    error: { code: 'ERR_BAD_ADDRESS' },
  })
})
