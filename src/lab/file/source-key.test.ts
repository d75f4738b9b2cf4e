import { describe, expect, it } from 'vitest'
import { InprocLab, parseLab } from '../../entry/lab.ts'
import type { InetNetwork } from '../../node/network/inet-network.ts'
import { formatAddress, parseAddress } from '../../stack/base/address/address.ts'
import { sourceFor } from '../../stack/inet/ip/control.ts'
import { cidrAddress } from '../topology/addressing.ts'

const text = (a: string): string => `version: 1
name: sources
nodes: {a: ${a}, b: , c: , d: }
links:
  - a -- b
  - {segment: lan, members: [b, c, d]}
`

async function start(keys = '', a = '') {
  const lab = await InprocLab.start(parseLab('f', text(a) + keys, { mode: 'inproc' }))
  const { nodes, links } = lab.topology
  return {
    [Symbol.asyncDispose]: () => lab[Symbol.asyncDispose](),
    own: (name: string): string[] => nodes.find(node => node.name === name)!.addresses.map(cidrAddress),
    on: (link: number, name: string): string[] =>
      links[link]!.ends.find(({ node }) => node === name)!.addresses.map(cidrAddress),
    sources: (name: string, destinations: string[]): string[] => {
      const { ip } = (lab.node(name).network as InetNetwork).stack.cores
      return destinations.map(to => formatAddress(sourceFor(ip, parseAddress(to)!)!))
    },
  }
}

describe("the source address of a lab's stack", () => {
  it('is its own, except towards the address of a link', async () => {
    await using lab = await start()
    const { own, on, sources } = lab
    for (const to of [own('b'), own('d')]) expect(sources('a', to)).toEqual(own('a'))
    expect(sources('d', own('c'))).toEqual(own('d'))
    for (const to of [on(0, 'b'), on(1, 'd')]) expect(sources('a', to)).toEqual(on(0, 'a'))
    for (const to of ['b', 'c']) expect(sources('d', on(1, to))).toEqual(on(1, 'd'))
  })

  it.each(['ethernet: true', 'routing: none'])("is the link's with %s", async keys => {
    await using lab = await start(keys, '{routes: [{to: 10.77.2.0/24, via: b}]}')
    expect(lab.sources('a', lab.own('b').slice(0, 1))).toEqual(lab.on(0, 'a').slice(0, 1))
  })
})
