/** The check of a balancer's configuration agrees with the start of its node. */
import * as v from 'valibot'
import { expect, it } from 'vitest'
import { FEATURES } from '../../entry/features.ts'
import { checkNodeConfig, Node } from '../../entry/node.ts'
import { nodeSchema } from '../../node/config/schema.ts'

const backends = (net: number): object => ({
  port: net,
  backends: Array.from({ length: 400 }, (_, i) => `10.${net}.${i >> 8}.${i & 255}`),
})

it.each([
  ['come from naming', [{ service: 'web' }]],
  ['balanced twice', [{ backends: ['10.0.0.2'] }, { backends: ['10.0.0.3'] }]],
  ['1200 backends', [backends(1), backends(2), backends(3)]],
])('refuses what the start would refuse: %s', async (message, farms) => {
  const file = {
    version: 1,
    name: 'n1',
    arena: { size: '4MiB' },
    links: [{ name: 'w0', driver: 'wire', wire: 'x', addresses: ['10.0.0.1/24'] }],
    forwarding: true,
    services: { balancer: farms.map(farm => ({ address: '10.0.0.9', port: 80, check: 'none', ...farm })) },
  }
  expect(() => checkNodeConfig(file)).toThrow(message)
  await expect(Node.open(FEATURES, v.parse(nodeSchema(FEATURES), file), { shim: null })).rejects.toThrow()
})
