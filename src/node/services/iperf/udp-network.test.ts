import { expect, it, onTestFinished, vi } from 'vitest'
import { checkNodeConfig, Node } from '../../../entry/node.ts'
import { UdpEndpoint } from '../../../stack/socket/endpoint.ts'
import { runClient } from './client.ts'
import { readParameters } from './parameters.ts'
import { IperfServer } from './server.ts'
import { TcpNetwork } from './tcp-network.ts'

it('gives the UDP sockets of client and server the buffer that -w asks for', async () => {
  const node = await Node.start(checkNodeConfig({ version: 1, name: 'n', control: false }))
  const network = new TcpNetwork(node.runtime)
  const place = { network, address: '127.0.0.1', port: 5_201, intervalSeconds: 1, report: () => {} }
  const server = await IperfServer.start(place)
  const open = vi.spyOn(UdpEndpoint, 'open')
  onTestFinished(async () => {
    open.mockRestore()
    server.close()
    network.close()
    await node.close()
  })
  const read = readParameters({ udp: true, len: 1_000, num: 1_000, bandwidth: 1e6, window: 8_192 })
  if (read.kind === 'refused') throw new Error(read.reason)
  await runClient({ ...place, parameters: read.parameters, timeoutMs: 60_000 }, new AbortController().signal)
  expect(open.mock.calls.map(([, options]) => options?.receiveBytes)).toEqual([8_192, 8_192])
})
