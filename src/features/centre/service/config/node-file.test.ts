import { describe, expect, it } from 'vitest'
import { FEATURES } from '../../../../entry/features.ts'
import type { NodeFile } from '../protocol/messages.ts'
import { buildNodeFile, packagesIn, withPackages } from './node-file.ts'

const fileOf = (own: NodeFile, values: NodeFile, local: string[] = []) =>
  buildNodeFile(FEATURES, own, { values, local })

describe('buildNodeFile', () => {
  it("adds options to a node's program, which may be a package", () => {
    const file = fileOf({ services: { app: 'package:web' } }, { services: { app: { processors: 1 } } })
    expect(file).toEqual({ services: { app: { module: 'package:web', processors: 1 } } })
    expect(packagesIn(file)).toEqual(['web'])
  })

  it("finds the package of a link's driver", () => {
    const links = [
      { driver: 'package:slip' },
      { driver: { 'package:bond': { probeMs: 1 } } },
      { driver: 'tun' },
    ]
    expect(packagesIn({ links })).toEqual(['bond', 'slip'])
  })

  it('merges maps, replaces lists, and leaves other keys as they are written', () => {
    const own = {
      name: 'n1',
      tcp: { ecn: 1, sack: true },
      dns: { servers: ['10.0.0.1'] },
      services: ['echo'],
    }
    expect(fileOf(own, { tcp: { ecn: 2 }, dns: { servers: ['10.0.0.2'] } })).toEqual({
      ...own,
      tcp: { ecn: 2, sack: true },
      dns: { servers: ['10.0.0.2'] },
    })
  })

  it('takes the keys that run unsigned code only from an own file that has modules.trusted', () => {
    const services = {
      echo: true,
      console: { shell: true },
      nfs: { exports: {} },
      centre: { power: true, port: 1 },
    }
    const values = { services, trust: { allow: { console: ['node:*'], echo: [] } } }
    const own = { trust: { root: 'r' }, modules: { trusted: ['k'] } }
    expect(fileOf(own, values)).toEqual({
      ...own,
      services: { echo: true, centre: { port: 1 } },
      trust: { root: 'r', allow: { echo: [] } },
    })
    expect(fileOf({ ...own, services: ['console'] }, values)['services']).toHaveProperty('console', true)
    expect(fileOf({ trust: own.trust }, values)['services']).toEqual(services)
  })

  it('merges the short forms of services', () => {
    const own = { services: { own: { greeter: './greeter.mjs' } } }
    expect(fileOf(own, { services: { own: { greeter: { text: 'hi' } } } })).toEqual({
      services: { own: { greeter: { module: './greeter.mjs', text: 'hi' } } },
    })
    expect(fileOf({ services: ['echo'] }, { services: ['iperf'] })).toEqual({
      services: { echo: true, iperf: true },
    })
  })

  it('merges links by name, and skips values for a link that the node lacks', () => {
    const own = {
      links: [
        { name: 'b', driver: 'tun' },
        { name: 'a', driver: 'tun' },
      ],
    }
    const links = { a: { mtu: 1400 }, c: { mtu: 1300 }, d: { driver: 'tap' } }
    expect(fileOf(own, { links })).toEqual({
      links: [own.links[0], { name: 'a', driver: 'tun', mtu: 1400 }, { name: 'd', driver: 'tap' }],
    })
  })

  it('removes a key for null, and turns no service on by that', () => {
    const values = {
      tcp: { ecn: null },
      filter: null,
      services: { echo: { port: null }, iperf: { port: null } },
    }
    expect(fileOf({ tcp: { ecn: 1 }, filter: 'x', services: { echo: false } }, values)).toEqual({
      tcp: {},
      services: { echo: false },
    })
  })

  it('lets the own file win for local keys, if it has them', () => {
    const values = { tcp: { ecn: 2, sack: false }, limits: { ttl: 9 }, seed: 2 }
    expect(fileOf({ tcp: { ecn: 1 }, seed: 1 }, values, ['tcp', 'limits.ttl'])).toEqual({
      ...values,
      tcp: { ecn: 1, sack: false },
    })
  })

  it("keeps the node's identity and the keys that it trusts", () => {
    const trust = { root: 'r', certificate: 'c', key: 'k' }
    const own = { version: 1, name: 'n1', centre: '10.0.0.1', trust, modules: { trusted: ['a'] } }
    const values = {
      ...{ version: 2, name: 'n2', centre: null, control: 'x' },
      trust: { root: 'other', revoked: 'other', allow: { echo: ['anyone'] } },
      modules: { trusted: ['b'], allowOlder: true, files: ['m.mjs'] },
    }
    expect(fileOf(own, values)).toEqual({
      ...own,
      trust: { ...trust, allow: { echo: ['anyone'] } },
      modules: { trusted: ['a'], files: ['m.mjs'] },
    })
    expect(fileOf(own, { trust: null, modules: null })).toEqual(own)
    expect(fileOf(own, { modules: ['m.mjs'] })['modules']).toEqual({ trusted: ['a'], files: ['m.mjs'] })
    expect(fileOf({ name: 'n1' }, values)).toEqual({ name: 'n1', modules: ['m.mjs'] })
  })
})

describe('packages in a node file', () => {
  const file = {
    modules: ['package:a', './own.mjs'],
    links: [{ name: 'w', modules: ['package:b', { 'package:c': { every: 3 } }] }],
    autopush: { tcp: ['package:a'] },
    services: { own: { x: 'package:d', y: { module: 'package:@me/e', text: 'package:no' } } },
  }

  it('lists those that stand for a file', () => {
    expect(packagesIn(file)).toEqual(['@me/e', 'a', 'b', 'c', 'd'])
  })

  it('replaces only those', () => {
    expect(JSON.stringify(withPackages(file, name => `/p/${name}`))).toBe(
      JSON.stringify(file).replace(/package:(?!no)/g, '/p/'),
    )
  })
})
