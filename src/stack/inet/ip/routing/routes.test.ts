import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { IpFixture } from '../../../../../test/support/inet/ip-fixture.ts'
import { countSteps } from '../../../../../test/support/inet/steps.ts'
import { parsePrefix } from '../../../base/address/address.ts'
import { addRoute, type RouteOptions, removeRoute } from '../control.ts'
import { describeRoute } from './routes.ts'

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
})
