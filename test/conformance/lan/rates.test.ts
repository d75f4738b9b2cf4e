/** RFC 1122 §2.3.2.1 and RFC 4861 §7.2.2, §7.3.3: whatever happens, a host asks for an address at most once a second. */
import { describe, expect, it } from 'vitest'
import { Prng } from '../../../src/stack/base/prng.ts'
import { NEIGHBOURS_MAX } from '../../../src/stack/inet/ether/neighbours.ts'
import { addRoute } from '../../../src/stack/inet/ip/control.ts'
import { isV4 } from '../../support/inet/lan-frames.ts'
import { seedsOf } from '../../support/run-size.ts'
import { LanHost } from './replay.ts'
import { type Action, advertises, announces, asks, lives, replies } from './scenes.ts'

function expectRate({ sent }: LanHost, least: number): void {
  const last = new Map<string, number>()
  const requests = sent.filter(({ line }) => line.startsWith('ask '))
  const early = requests.filter(({ at, line }) => {
    const target = line.split(' ')[1]!
    const before = last.get(target) ?? -Infinity
    last.set(target, at)
    return at - before < 1_000_000
  })
  expect(early.slice(0, 3)).toEqual([])
  expect(requests.length).toBeGreaterThan(least)
}

describe.each([
  { own: '192.0.2.2/16', near: (n: number) => `192.0.${n >> 8}.${n & 255}`, far: '198.51.100.1' },
  { own: '2001:db8::2/64', near: (n: number) => `2001:db8::${n.toString(16)}`, far: '2001:db8:ffff::1' },
])('the requests of $own', ({ own, near, far }) => {
  it.each(seedsOf(8))('keep their rate under random traffic and events, seed %i', seed => {
    const random = new Prng(seed)
    const host = new LanHost({ addresses: [own] }, seed)
    // A router with an alternative is checked soonest.
    for (const metric of [10, 11])
      addRoute(host.ip, { prefix: isV4(far) ? '0.0.0.0/0' : '::/0', gateway: near(metric), metric })
    const frame = (bytes: Buffer): Action[] => [{ frame: bytes.toString('hex') }]
    for (let i = 0; i < 1_000; i++) {
      const [address, station] = [near(10 + random.below(3)), 20 + random.below(2)]
      const choices: (() => Action[])[] = [
        () => [{ send: far, bytes: 8 }],
        () => [{ send: address, bytes: 8 }],
        () => frame(asks(station, address)),
        () => frame(announces(station, address)),
        () => frame(isV4(far) ? replies(station, address) : advertises(station, address, 'RS')),
        () => [lives(random.below(4) === 0 ? station : null, address)],
        () => (random.below(8) === 0 ? [{ cable: false }, { cable: true }] : []),
      ]
      for (const action of choices[random.below(choices.length)]!()) host.act(action)
      host.wait(random.below(random.below(40) === 0 ? 6_000 : 100) / 1_000)
    }
    expectRate(host, 20)
    host.finish()
  })

  it('keep their rate in a scan that overflows the cache, and a real neighbour is found at once', () => {
    const host = new LanHost({ addresses: [own] }, 1)
    for (let round = 0; round < 2; round++) {
      for (let n = 0; n < NEIGHBOURS_MAX + 50; n++) host.act({ send: near(256 + n), bytes: 8 })
      host.wait(0.3)
    }
    host.act(lives(1, near(1)))
    host.act({ send: near(1), bytes: 8 })
    expect(host.sent.at(-1)!.line).toContain(`data for ${near(1)} `)
    host.wait(4)
    expectRate(host, 2 * NEIGHBOURS_MAX)
    host.finish()
  })
})
