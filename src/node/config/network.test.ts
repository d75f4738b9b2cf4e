// @module-tag long
/** The check of a configuration agrees with the start of its node. */
import * as v from 'valibot'
import { describe, expect, it } from 'vitest'
import { FEATURES } from '../../entry/features.ts'
import type { NodeConfig } from '../../entry/node.ts'
import { checkNodeConfig, Node } from '../../entry/node.ts'
import { LINKS_MAX, nodeSchema } from './schema.ts'

const link = (more: object = {}): object => ({
  name: 'w0',
  driver: 'wire',
  wire: 'x',
  addresses: ['10.0.0.1/24'],
  ...more,
})
const many = <T>(count: number, make: (text: string) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(`${i >> 8}.${i & 255}`))
const routes = (count: number): object => ({ routes: many(count, n => ({ to: `11.${n}.0/24`, link: 'w0' })) })
const addresses = (count: number): object => ({
  links: [link({ addresses: many(count, n => `10.1.${n}/8`) })],
})
const via = (...gateways: string[]): object => ({ routes: gateways.map(via => ({ to: 'default', via })) })

const whole = (part: object): object => ({
  version: 1,
  name: 'n1',
  arena: { size: '4MiB' },
  links: [link()],
  ...part,
})
const run = async (config: NodeConfig): Promise<unknown> => (await Node.start(config, { shim: null })).close()

describe('node/config-network', () => {
  it.each([
    ['needs 4097 routes', routes(4_094)],
    ['needs 4097 routes', { ...routes(4_093), links: [link({ ethernet: true })] }],
    ['too many addresses', addresses(2_047)],
    ['the broadcast of the subnet', { links: [link({ addresses: ['10.0.0.255/24'] })] }],
    ['loopback addresses belong', { links: [link({ silent: ['127.0.0.2/32'] })] }],
    [
      'is an address of w0 already',
      { links: [link({ addresses: ['fd00::1/64'], silent: ['FD00:0::1/128'] })] },
    ],
    ['the name of the loopback', { links: [link({ name: 'lo' })] }],
    ['a third end', { links: ['a', 'b', 'c'].map(name => link({ name, addresses: [] })) }],
    ['needs 25 modules', { links: [link({ ethernet: true, modules: many(24, () => 'null') })] }],
    ['loss', { links: [link({ modules: [{ impair: { loss: '200%' } }] })] }],
    ['on no subnet', via('10.0.1.1')],
    ['is a multicast address', via('224.0.0.2')],
    ['such a route', via('10.0.0.2', '10.0.0.2')],
    ['such a route', { routes: [{ to: '10.0.0.7/24', link: 'w0' }] }],
    ['must be 2 to', { limits: { reassemblyDatagrams: 1 } }],
  ])('refuses what the start would refuse: %s', async (message, part) => {
    expect(() => checkNodeConfig(whole(part))).toThrow(message)
    const shaped = v.safeParse(nodeSchema(FEATURES), whole(part))
    if (shaped.success) await expect(run(shaped.output as NodeConfig)).rejects.toThrow()
  })

  it.each([
    ['as many routes as fit', routes(4_093)],
    ['as many addresses as fit', addresses(2_046)],
    [
      'as many links as fit, each with a gateway',
      {
        links: many(LINKS_MAX, n => link({ name: `w${n}`, wire: n, addresses: [`10.${n}.1/24`] })),
        routes: many(LINKS_MAX, n => ({ to: `11.${n}.0/24`, via: `10.${n}.2` })),
      },
    ],
    [
      'as many modules as fit',
      { links: [link({ ethernet: true, modules: ['ether', ...many(23, () => 'null')] })] },
    ],
    ['two default routers', via('10.0.0.2', '10.0.0.3')],
    ['a link-local router', { ...via('fe80::1'), links: [link({ ethernet: true })] }],
    ['a router outside the subnet', { routes: [{ to: 'default', via: '10.9.9.9', link: 'w0', metric: 5 }] }],
  ])('passes %s, and the node starts', async (_what, part) => {
    await expect(run(checkNodeConfig(whole(part)))).resolves.toMatchObject({ arenaWhole: true })
  })
})
