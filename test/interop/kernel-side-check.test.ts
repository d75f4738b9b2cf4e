/** The check of a dry run and the kernel agree on the kernel's side of a device. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { kernelSideErrors } from '../../src/node/links/kernel-side.ts'
import { createNamespace, deleteNamespace } from '../../src/stack/host/namespace.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'

const reason = missing('shim', 'namespaces', 'tun')
const netns = `pxk-${process.pid}`

const link = (kernel: object, more: object = {}) => ({ driver: 'tun', netns, kernel, ...more })
const routed = (...routes: object[]) => link({ addresses: ['10.1.0.1/24', 'fd01::1/64'], routes })
const direct = (to: string, more: object = {}) => link({ routes: [{ to }] }, more)

const REFUSED = {
  'a next hop on no subnet': [routed({ to: 'default', via: '10.3.0.2' })],
  'an IPv6 next hop on no subnet': [routed({ to: 'default', via: 'fd03::2' })],
  'its own IPv6 address as next hop': [routed({ to: 'default', via: 'fd01::1' })],
  'a group as next hop': [routed({ to: 'default', via: 'ff02::1' })],
  'a zone': [routed({ to: 'default', via: 'fe80::2%l0' })],
  'bits behind an IPv4 prefix': [direct('10.5.0.1/16')],
  'a route to its subnet': [routed({ to: '10.1.0.0/24' })],
  'one route on two devices': [direct('fd05::/64'), direct('fd05::/64')],
  'an IPv6 route with a small MTU': [direct('fd05::/64', { mtu: 1_000 })],
  'a group as address': [link({ addresses: ['ff02::1/64'] })],
  'a reserved name': [link({}, { device: 'all' })],
  'too large a frame': [link({}, { driver: 'tap', mtu: 65_522 })],
  'a bridge that is the device': [link({ bridge: 'k0' }, { driver: 'tap', device: 'k0' })],
}

const TAKEN = [
  routed(
    ...[{ to: '10.3.0.0/24' }, { to: '10.3.0.0/24' }, { to: '10.4.0.0/16', via: '10.3.0.2' }],
    ...[{ to: '10.5.0.0/16', via: '10.1.0.1' }, { to: '10.6.0.0/16', via: '0.0.0.0' }, { to: '10.7.0.1/32' }],
    ...[{ to: 'fd05::1/64' }, { to: 'fd01::/64' }, { to: 'default', via: 'fe80::2' }],
  ),
  link({}, { driver: 'tap', mtu: 65_521 }),
]

/** @returns whether the check passes the links, and whether they start */
async function verdicts(given: readonly object[], label: number): Promise<boolean[]> {
  const links = given.map((keys, i) => ({ name: `l${i}`, device: `k${label}-${i}`, ...keys }))
  const config = checkNodeConfig({ version: 1, name: 'n', arena: { size: '4MiB' }, links })
  const node = await Node.start(config).catch(() => null)
  await node?.close()
  return [kernelSideErrors(config, true).length === 0, node !== null]
}

describe.skipIf(reason !== '')(titleWithSkipReason("the check of the kernel's side", reason), () => {
  beforeAll(() => void createNamespace(shim!, netns))
  afterAll(() => void deleteNamespace(shim!, netns))

  it.for(Object.entries(REFUSED).map(([name, links], i) => ({ name, links, i })))(
    'refuses $name',
    async ({ links, i }) => expect(await verdicts(links, i + 1)).toEqual([false, false]),
  )

  it('passes odd routes that the kernel takes', async () => {
    expect(await verdicts(TAKEN, 0)).toEqual([true, true])
  })
})
