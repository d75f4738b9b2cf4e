import { expect, it } from 'vitest'
import { FEATURES } from '../../entry/features.ts'
import { checkNodeConfig } from '../../entry/node.ts'
import type { Network } from '../../node/network/network.ts'
import { publishedHost } from '../../node/process/publish.ts'

it('a published port leads to the farm that the node balances there, or else to the node', () => {
  const backends = ['10.0.0.1']
  const config = checkNodeConfig({
    ...{ version: 1, name: 'front', forwarding: true },
    links: [{ name: 'w0', driver: 'wire', wire: 'lan', addresses: ['10.0.0.2/24'] }],
    services: {
      balancer: [
        { address: '10.0.0.100', port: [80, 443], backends },
        { address: '10.0.0.101', port: 81, protocol: 'http', backends },
        { address: '10.0.0.102', port: 82, mode: 'direct', backends },
        { address: '10.0.0.103', port: 83, protocol: 'udp', backends },
      ],
    },
  })
  const network = { describe: () => ({ interfaces: [] }) } as unknown as Network
  const hosts = [443, 81, 82, 83, 22].map(port =>
    publishedHost({ config, features: FEATURES, network }, port),
  )
  expect(hosts).toEqual(['10.0.0.100', '10.0.0.101', '10.0.0.2', '10.0.0.2', '10.0.0.2'])
})
