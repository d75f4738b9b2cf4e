import { describe, expect, it } from 'vitest'
import { parseLab } from '../../entry/lab.ts'
import { routesOf } from '../file/routes/routes.ts'
import { withoutIpv6 } from './without-ipv6.ts'

const parse = (rest: string) => parseLab('f', `version: 1\nname: x\n${rest}`)

describe('lab/without-ipv6', () => {
  it('nodes, links and routes have IPv4 only', () => {
    const plain = withoutIpv6(
      parse('nodes: {a: , b: {kind: linux}, c: }\nlinks: [a -- b, {segment: s, members: [b, c]}]'),
    )
    expect(JSON.stringify(plain)).not.toContain('::')
    expect(plain.nodes.flatMap(node => node.addresses)).toEqual([
      '10.77.1.2/24',
      '10.77.2.2/24',
      '10.77.3.2/24',
    ])
    expect(routesOf(plain, plain.nodes[0]!).map(({ to }) => to)).toEqual([
      '10.77.2.2/32',
      '10.77.3.0/24',
      '10.78.1.0/24',
    ])
  })

  it('only addresses that the file asks for are refused', () => {
    const restricted = (rest: string) => withoutIpv6(parse(`${rest}\nlinks: [a -- b]`))
    const own = 'nodes: {a: {addresses: [10.9.0.2/24, "fd99::2/64"]}, b: }'
    expect(restricted('nodes: {a: , b: }').ignored).toBeUndefined()
    expect(() => restricted(own)).toThrow('would lack fd99::2/64')
    expect(restricted(`${own}\nexpect: [ignored]`).ignored).toBeUndefined()
  })

  it('a node that has nothing else is refused, with a way out', () => {
    expect(() => withoutIpv6(parse('nodes: {a: {addresses: ["fd99::2/64"]}}'))).toThrow(
      'a has no IPv4 address',
    )
  })
})
