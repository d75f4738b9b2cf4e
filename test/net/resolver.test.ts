/** A node's resolver in virtual time. `interop/resolver.test.ts` asks glibc about the same scenes. */

import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import type { Node } from '../../src/entry/node.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { RCODE, TYPE } from '../../src/node/dns/constants.ts'
import { Forwarder } from '../../src/node/dns/forwarder.ts'
import { addressesIn, encodeQuery } from '../../src/node/dns/queries.ts'
import { DnsResolver, type ResolverConfig } from '../../src/node/dns/resolver.ts'
import { NodeDns } from '../../src/node/gateway/relay/node-dns.ts'
import { resolveName } from '../../src/stack/socket/connect-name.ts'
import { noteNetworkChange } from '../../src/stack/transport/network-changes.ts'
import { CLOSED, knowsOther, playScenes, SCENES, SEARCH, SERVERS, serversOf } from '../support/dns/scenes.ts'
import {
  BOTH,
  denies,
  fails,
  type Habit,
  knows,
  serveDns,
  silent,
  slow,
  when,
} from '../support/dns/servers.ts'

const [FIRST, SECOND, THIRD] = SERVERS as [string, string, string]
const events: string[] = []
const world = new World({ seed: 1, onEvent: (_, { name, text }) => events.push(`${name} ${text}`) })
let node: Node
let served: ReturnType<typeof serveDns>
let habit: Habit
let known: ResolverConfig
let resolver: DnsResolver

beforeAll(async () => {
  const start = (name: string, addresses: string[], more = {}): Promise<Node> => {
    const links = [{ name: 'w0', driver: 'wire', wire: 'w', addresses: addresses.map(one => `${one}/24`) }]
    return world.start(checkNodeConfig({ version: 1, name, links, ...more }))
  }
  const servers = await start('servers', [...SERVERS, CLOSED], { forwarding: true })
  served = serveDns(servers, SERVERS, asked => habit(asked))
  const routes = [{ to: '10.7.0.0/16', link: 'w0' }]
  node = await start('n1', ['10.0.0.9'], { routes, dns: { servers: [FIRST, SECOND, THIRD, CLOSED] } })
})
beforeEach(async () => {
  // Ends the queries of the last test, and refills the allowance for ICMP errors.
  await world.run(60_000)
  served.log.length = events.length = 0
  habit = playScenes
  known = { servers: [FIRST], search: [] }
  resolver = new DnsResolver(node, () => known)
  await resolver.load()
})
afterAll(async () => {
  await world.run(60_000)
  served.close()
  await world.end()
})

const find = (name: string, family: 0 | 4 = 0) => world.until(resolver.find(name, family))

describe('dns: the resolver', () => {
  it.each(Object.entries(SCENES))('%s', async (label, scene) => {
    known = { servers: serversOf(scene), search: SEARCH }
    const beginMs = world.nowMs
    expect(await find(label + (scene.rest ?? '.test.'))).toEqual(scene.found)
    expect(world.nowMs - beginMs).toBeLessThanOrEqual(scene.withinMs ?? 500)
    await world.run(60_000)
    // The rate: no question goes to a server twice within 100 ms, or more than four times in all.
    const lastMs = new Map<string, number>()
    for (const { server, name, type, earlier, atMs } of served.log.filter(({ isTcp }) => !isTcp)) {
      const key = `${server} ${name} ${type}`
      expect(earlier).toBeLessThan(4)
      if (lastMs.has(key)) expect(atMs - lastMs.get(key)!).toBeGreaterThan(99)
      lastMs.set(key, atMs)
    }
  })

  it('repeats a query only by its timer, however many callers wait', async () => {
    habit = silent
    known = { servers: SERVERS, search: [] }
    const lookups = []
    for (let i = 0; i < 100; i++) {
      lookups.push(resolver.find('a.test', 4))
      await world.run(250)
    }
    expect(new Set(await world.until(Promise.all(lookups)))).toEqual(new Set([null]))
    const secondsAt = (address: string): number[] =>
      served.log.flatMap(({ server, atMs }) =>
        server === address ? Math.round(atMs - served.log[0]!.atMs) / 1_000 : [],
      )
    expect(SERVERS.map(secondsAt)).toEqual([
      [0, 1, 3, 7, 15, 23],
      [2, 3, 5, 9, 17, 25],
      [4, 5, 7, 11, 19, 27],
    ])
  })

  it.each([
    ['a router', '10.7.0.1'],
    ['the node', '10.8.0.1'],
  ])('asks the next server at once if %s has no route to the first', async (_, lost) => {
    known = { servers: [lost, FIRST], search: [] }
    const beginMs = world.nowMs
    expect([await find('plain.test'), await find('missing.test')]).toEqual([BOTH, []])
    expect(world.nowMs - beginMs).toBeLessThan(500)
  })

  it('says what each server did, in the error and once in the log', async () => {
    const refers: Habit = () => ({ flags: 0 })
    habit = asked =>
      ({ [FIRST]: silent, [SECOND]: fails(RCODE.REFUSED), [THIRD]: refers })[asked.server]!(asked)
    const message =
      'no DNS server resolves a.test: 10.0.0.1 does not answer, 10.0.0.2 answers REFUSED, ' +
      '10.0.0.3 does not recurse, 10.0.0.4 is unreachable'
    for (let i = 0; i < 2; i++)
      await expect(world.until(resolveName(node, 'a.test'))).rejects.toThrow(message)
    expect(events).toEqual([`dns.failed ${message}`])
  })

  it.each([
    ['replace the old ones', [[SECOND]]],
    ['come after a time without any', [[], [SECOND]]],
    ['come behind the old ones', [[FIRST], [FIRST, SECOND]]],
  ])('asks servers that %s while a lookup runs', async (_, lists) => {
    habit = when(({ server }) => server === FIRST, silent)
    const found = resolver.find('a.test')
    for (const servers of lists) {
      await world.run(4_400)
      known = { servers, search: [] }
    }
    const changedMs = world.nowMs
    expect(await world.until(found)).toEqual(BOTH)
    expect(world.nowMs - changedMs).toBeLessThan(1_100)
    // The answer is not that of the first server.
    known = { servers: [FIRST], search: [] }
    expect(await find('a.test')).toBeNull()
  })

  it('uses a search list that comes while a lookup runs', async () => {
    habit = asked => (asked.server === FIRST ? null : (asked.name === 'a.new' ? knows : denies)(asked))
    known = { servers: [FIRST], search: ['old'] }
    const found = resolver.find('a')
    await world.run(500)
    known = { servers: [SECOND], search: ['new'] }
    expect(await world.until(found)).toEqual(BOTH)
  })

  it('caches no failure, the lack of a name for 5 s, and addresses for their TTL', async () => {
    habit = fails(RCODE.SERVFAIL)
    expect(await find('a.test')).toBeNull()
    habit = denies
    expect(await find('a.test')).toEqual([])
    habit = knows
    expect(await find('a.test')).toEqual([])
    await world.run(5_000)
    expect(await find('a.test')).toEqual(BOTH)
    habit = denies
    await world.run(59_000)
    expect(await find('a.test')).toEqual(BOTH)
    await world.run(1_000)
    expect(await find('a.test')).toEqual([])
  })

  it.each([
    ['an address', knowsOther],
    ['the lack of a name', denies],
  ])('forgets %s when the network changes', async (_, former) => {
    habit = former
    expect(await find('a.test')).not.toEqual(BOTH)
    habit = knows
    noteNetworkChange(node.runtime)
    expect(await find('a.test')).toEqual(BOTH)
  })

  it('drops what the former network has told a running lookup', async () => {
    habit = when(({ type }) => type === TYPE.A, knowsOther, silent)
    const found = resolver.find('a.test')
    await world.run(500)
    habit = knows
    noteNetworkChange(node.runtime)
    expect(await world.until(found)).toEqual(BOTH)
  })

  it.each([
    ['silent', silent, 40],
    ['refusing', fails(RCODE.REFUSED), 60],
  ])(
    'fails with two search domains, a %s and a silent server in the stated time',
    async (_, first, seconds) => {
      habit = when(({ server }) => server === FIRST, first, silent)
      known = { servers: [FIRST, SECOND], search: SEARCH }
      const beginMs = world.nowMs
      expect(await find('a')).toBeNull()
      expect(Math.round((world.nowMs - beginMs) / 1_000)).toBe(seconds)
    },
  )

  it('lets a burst of lookups take turns', async () => {
    habit = knows
    const all = Array.from({ length: 200 }, (_, i) => resolver.find(`h${i}.test`))
    expect(await world.until(Promise.all(all))).toEqual(all.map(() => BOTH))
  })
})

describe('dns: the forwarder', () => {
  it('of a gateway follows the servers of its node, and keeps no answer', async () => {
    let current: string[] = []
    const dns = new NodeDns(node, () => Promise.resolve(current))
    const ask = async () => {
      const answer = await dns.query(encodeQuery('a.test', TYPE.A), 512, await dns.servers())
      return addressesIn(answer!, 'a.test', TYPE.A)
    }
    expect(await dns.servers()).toEqual([])
    current = [FIRST]
    habit = knowsOther
    expect(await world.until(ask())).not.toEqual(['10.9.0.1'])
    current = [SECOND]
    habit = knows
    expect(await world.until(ask())).toEqual(['10.9.0.1'])
    expect(served.log.map(({ server }) => server)).toEqual([FIRST, SECOND])
  })

  it.each([
    ['cached', knowsOther],
    ['on its way', slow(700, knowsOther)],
  ])('drops an answer that is %s when the network changes', async (state, former) => {
    const forwarder = new Forwarder(node, [{ address: FIRST, port: 53 }])
    const ask = async () =>
      addressesIn((await forwarder.forward(encodeQuery('a.test', TYPE.A), 512))!, 'a.test', TYPE.A)
    habit = former
    const early = ask()
    await world.run(500)
    habit = knows
    noteNetworkChange(node.runtime)
    expect(await world.until(state === 'cached' ? ask() : early)).toEqual(['10.9.0.1'])
  })

  it.each([
    ['slower', ['10.9.0.1']],
    ['referral', ['10.9.0.1']],
    ['referral-only', null],
    ['dead-two', ['10.9.0.1']],
    ['slow-a-missing-aaaa', ['10.9.0.1']],
    ['dead-first-missing', RCODE.NXDOMAIN],
    ['refused-always', RCODE.REFUSED],
  ])('%s', async (label, expected) => {
    const servers = serversOf(SCENES[label]!).map(address => ({ address, port: 53 }))
    const answer = await world.until(new Forwarder(node, servers).forward(encodeQuery(label, TYPE.A), 512))
    expect(answer && (answer[3]! & 15 || addressesIn(answer, label, TYPE.A))).toEqual(expected)
  })
})
