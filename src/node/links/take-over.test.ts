import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { NodeConfig } from '../../entry/node.ts'
import { checkNodeConfig, Node } from '../../entry/node.ts'
import { takeOver } from './take-over.ts'

const config = (links: string[], routes: object[] = [], hosts = {}): NodeConfig =>
  checkNodeConfig({
    ...{ version: 1, name: 'n1', arena: { size: '4MiB' }, routes, hosts },
    links: links.map((name, i) => ({ name, driver: 'wire', wire: name, addresses: [`10.0.${i}.1/24`] })),
  })
const to = (via: string, link: string): object => ({ to: '10.9.0.0/16', via, link })
let node: Node
const gateways = (): unknown[] =>
  (node.status().network as { routes: { prefix: string; gateway?: string }[] }).routes
    .filter(({ prefix }) => prefix === '10.9.0.0/16')
    .map(({ gateway }) => gateway)

describe('node/links/take-over', () => {
  beforeEach(async () => {
    node = await Node.start(config(['a', 'b'], [to('10.0.0.2', 'a')]), { shim: null })
  })
  afterEach(async () => {
    expect((await node.close()).arenaWhole).toBe(true)
  })

  it('links come and go, those that stay are the same; routes and names are those of the new file', () => {
    const [a, b] = [...node.links.values()]
    takeOver(node, config(['a', 'c'], [to('10.0.1.2', 'c')], { far: ['10.9.0.1'] }), [])
    expect([...node.links.keys()]).toEqual(['a', 'c'])
    expect([node.links.get('a') === a, node.runtime.streams.has(b!.stream)]).toEqual([true, false])
    expect(gateways()).toEqual(['10.0.1.2'])
    expect(node.hosts).toEqual({ far: ['10.9.0.1'] })
  })

  it('a link is opened anew on demand, and has its routes again', () => {
    const before = node.links.get('a')
    takeOver(node, node.config, ['a'])
    expect(node.links.get('a')).not.toBe(before)
    expect(gateways()).toEqual(['10.0.0.2'])
  })

  it('after a route that leads nowhere, the right file does all', () => {
    // Past the check, which would find it.
    const wrong = { ...config(['a', 'c'], []), routes: [{ to: '10.9.0.0/16', via: '10.7.0.1' }] }
    expect(() => takeOver(node, wrong, [])).toThrow('10.9.0.0/16')
    takeOver(node, config(['a', 'c'], [to('10.0.0.3', 'a')]), [])
    expect(gateways()).toEqual(['10.0.0.3'])
  })
})
