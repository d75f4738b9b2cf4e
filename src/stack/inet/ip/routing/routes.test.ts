// @module-tag long
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { IpFixture } from '../../../../../test/support/inet/ip-fixture.ts'
import { countSteps } from '../../../../../test/support/inet/steps.ts'
import { seedsOf } from '../../../../../test/support/run-size.ts'
import { type IpAddress, parseAddress, parsePrefix, prefixContains } from '../../../base/address/address.ts'
import { Prng } from '../../../base/prng.ts'
import type { IpInterface } from '../addresses/interfaces.ts'
import { addRoute, removeRoute } from '../control.ts'
import type { RouteOptions } from './route-options.ts'
import { describeRoute, type InstalledRoute, RouteTable } from './routes.ts'

let fixture: IpFixture
beforeEach(() => {
  fixture = new IpFixture()
  fixture.addLink('tun1', [])
})
afterEach(() => fixture.finish())

const add = (route: RouteOptions): void => addRoute(fixture.ip, route)

describe('ip/routes', () => {
  it('sorts by the length of the prefix, then by metric, then by age', () => {
    const routes = Array.from({ length: 60 }, (_, i) => ({
      prefix: `${20 + i}.0.0.0/${8 + ((i * 7) % 5)}`,
      interface: 'tun1',
      metric: (i * 5) % 3,
    }))
    routes.forEach(add)
    const lengthOf = ({ prefix }: RouteOptions): number => parsePrefix(prefix)!.length
    expect(
      fixture.ip.routes.all.filter(({ origin }) => origin === 'static').map(describeRoute),
    ).toMatchObject(routes.toSorted((a, b) => lengthOf(b) - lengthOf(a) || a.metric - b.metric))
  })

  it('refuses a route only while it has one with the same prefix, interface, gateway and metric', () => {
    const first = { prefix: '0.0.0.0/0', interface: 'tun0' }
    const changes = [
      {},
      { prefix: '::/0' },
      { prefix: '0.0.0.0/1' },
      { prefix: '128.0.0.0/1' },
      { interface: 'tun1' },
      { gateway: '192.0.2.1' },
      { gateway: '192.0.2.2' },
      { metric: 1 },
    ]
    for (const change of changes) add({ ...first, ...change })
    for (const change of changes) expect(() => add({ ...first, ...change })).toThrow('there is a route to')
    removeRoute(fixture.ip, { ...first, metric: 1 })
    add({ ...first, metric: 1 })
  })

  it('adds a route without visiting all the others', () => {
    const addHosts = (subnet: number): void => {
      for (let host = 0; host < 200; host++) add({ prefix: `20.0.${subnet}.${host}`, interface: 'tun1' })
    }
    const first = countSteps('routing/routes.ts', () => addHosts(0))
    for (let subnet = 1; subnet < 10; subnet++) addHosts(subnet)
    expect(first).toBeGreaterThan(0)
    expect(countSteps('routing/routes.ts', () => addHosts(10))).toBeLessThan(2 * first)
  })

  it('finds a route, removes one and looks for a fallback without visiting all the others', () => {
    const { routes } = fixture.ip
    const route = (i: number): RouteOptions => ({
      prefix: `20.${i >> 8}.${i & 255}.0/24`,
      interface: 'tun1',
      gateway: `192.0.2.${i === 0 ? 1 : 2}`,
    })
    const stepsWith = (from: number, count: number): number => {
      for (let i = from; i < count; i++) add(route(i))
      return countSteps('routing/routes.ts', () => {
        expect(routes.find(4, parseAddress('21.0.0.1')!.words, null)).toBeNull()
        expect(routes.hasFallback(routes.find(4, parseAddress('20.0.0.1')!.words, null)!.nextHop)).toBe(false)
        removeRoute(fixture.ip, route(count - 1))
      })
    }
    const few = stepsWith(0, 40)
    expect(stepsWith(40, 400)).toBeLessThan(2 * few)
  })
})

describe('ip/routes, against a plain scan', () => {
  const carries = ({ interface: out, prefix }: InstalledRoute): boolean =>
    out.up && (prefix.address.family === 4 || out.mtu >= 1280)
  const replaces = (
    other: InstalledRoute,
    { prefix, origin, nextHop, interface: out }: InstalledRoute,
  ): boolean =>
    (other.nextHop !== nextHop || other.interface !== out) &&
    prefixContains(other.prefix, prefix.address) &&
    (other.prefix.length === prefix.length ||
      (origin === 'advertised' && prefix.address.family === 6 && other.prefix.length < prefix.length))

  function scan(
    all: readonly InstalledRoute[],
    to: IpAddress,
    only: IpInterface | null,
  ): InstalledRoute | null {
    let dead: InstalledRoute | null = null
    for (const route of all) {
      if (
        !prefixContains(route.prefix, to) ||
        !carries(route) ||
        (only ?? route.interface) !== route.interface
      )
        continue
      if (dead !== null && !replaces(route, dead)) continue
      if (route.failure === 0) return route
      if (dead === null || route.failure < dead.failure) dead = route
    }
    return dead
  }

  it.each(seedsOf(4))('chooses the same routes in random tables, seed %i', seed => {
    const random = new Prng(seed)
    const pick = <T>(from: readonly T[]): T => from[random.below(from.length)]!
    const part = (): number => pick([0, 1, 128])
    const host = (family: number): string =>
      family === 4
        ? `${pick([10, 200])}.${part()}.0.${part()}`
        : `${pick(['2001', 'fd00'])}:${part()}:0:${part()}::${part()}`
    const links = [1, 2, 3].map(
      index => ({ index, name: `l${index}`, up: true, mtu: index === 3 ? 576 : 1500 }) as IpInterface,
    )
    const table = new RouteTable()
    const { all } = table
    const seen = { dead: 0, shared: 0 }
    for (let step = 0; step < 500; step++) {
      const family = pick([4, 6])
      const lengths = family === 4 ? [0, 1, 8, 9, 16, 31, 32] : [0, 1, 16, 32, 33, 64, 96, 127, 128]
      try {
        table.add({
          prefix: parsePrefix(`${host(family)}/${pick(lengths)}`)!,
          interface: pick(links),
          gateway: parseAddress(
            pick(['', ...(family === 4 ? ['9.0.0.1', '9.0.0.2'] : ['fe80::1', 'fe80::2'])]),
          ),
          metric: random.below(2),
          origin: pick(['static', 'static', 'advertised', 'connected'] as const),
        })
      } catch (error) {
        expect(error).toMatchObject({ code: 'ERR_ALREADY' })
      }
      const some = pick(all)
      const hasFallback = all.some(
        one => one.nextHop === some.nextHop && all.some(other => replaces(other, one)),
      )
      expect(table.hasFallback(some.nextHop)).toBe(hasFallback)
      pick([
        () => table.markDead(some.interface, some.nextHop),
        () => table.markAlive(some.interface, some.nextHop),
        () => table.remove(route => route === some),
        () => step % 20 === 0 && table.remove(route => route.nextHop === some.nextHop),
        () => (some.interface.up = random.below(4) > 0),
      ])()
      const to = parseAddress(host(family))!
      const only = pick([null, null, ...links])
      const best = table.find(to.family, to.words, only)
      expect(best).toBe(scan(all, to, only))
      if (best?.failure) seen.dead++
      if (best?.origin !== 'static' || best.failure !== 0) continue
      const equal = all.filter(
        one =>
          one.prefix.length === best.prefix.length &&
          one.metric === best.metric &&
          prefixContains(one.prefix, to) &&
          one.origin === 'static' &&
          one.failure === 0 &&
          carries(one),
      )
      expect(table.equalTo(best).map(one => all.indexOf(one))).toEqual(equal.map(one => all.indexOf(one)))
      if (equal.length > 1) seen.shared++
    }
    expect(Math.min(seen.dead, seen.shared)).toBeGreaterThan(0)
  })

  it('tells apart prefixes that share a hash', () => {
    const table = new RouteTable()
    const link = { index: 1, name: 'l', up: true, mtu: 1500 } as IpInterface
    // The hash leaves out the family, and mixes the length into the first word.
    const prefixes = ['10.0.0.0/32', '10.0.0.62/32', '10.0.0.0/30', 'a00::/32'].map(
      text => parsePrefix(text)!,
    )
    for (const prefix of prefixes)
      table.add({ prefix, interface: link, gateway: null, metric: 0, origin: 'static' })
    for (const { address } of prefixes) {
      expect(table.find(address.family, address.words, null)).toBe(scan(table.all, address, null))
      expect(table.covering(address)).toEqual(
        table.all.filter(({ prefix }) => prefixContains(prefix, address)),
      )
    }
  })
})
