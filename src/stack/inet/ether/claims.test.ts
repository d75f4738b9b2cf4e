import { beforeEach, describe, expect, it } from 'vitest'
import { formatAddress, parseAddress } from '../../base/address/address.ts'
import { Prng } from '../../base/prng.ts'
import { Claims } from './claims.ts'

const SECOND = 1_000_000
const OURS4 = parseAddress('10.0.0.2')!
const OURS6 = parseAddress('fe80::2')!

let now: number
let log: string[]
let claims: Claims

beforeEach(() => {
  now = 0
  log = []
  const report =
    (what: string) =>
    (address: typeof OURS4): void =>
      void log.push(`${what} ${formatAddress(address)}`)
  claims = new Claims(
    {
      probe: report('probe'),
      announce: report('announce'),
      onAddressLost: address => {
        report('lost')(address)
        claims.remove(address)
      },
      onAddressDefended: report('defended'),
      schedule: () => {},
    },
    new Prng(1),
  )
})

function pass(us: number): void {
  const end = now + us
  for (let at = claims.pollAt(); at >= 0 && at <= end; at = claims.pollAt()) {
    now = Math.max(now, at)
    claims.expire(now)
  }
  now = end
}

describe('ether/claims', () => {
  it('RFC 5227 §2.1.1, §2.3: three probes, then two announcements, then silence', () => {
    claims.add(OURS4, now)
    pass(SECOND)
    expect(log).toEqual(['probe 10.0.0.2'])
    pass(20 * SECOND)
    expect(log).toEqual([...Array(3).fill('probe 10.0.0.2'), ...Array(2).fill('announce 10.0.0.2')])
    expect([claims.all[0]!.phase, claims.pollAt()]).toEqual(['held', -1])
  })

  it('RFC 4862 §5.4.2, RFC 4861 §7.2.6: one solicitation, and a second for an answer; then two advertisements', () => {
    claims.add(OURS6, now)
    pass(2 * SECOND)
    expect(log).toEqual(['probe fe80::2', 'announce fe80::2'])
    pass(20 * SECOND)
    expect(log).toEqual(['probe fe80::2', 'announce fe80::2', 'announce fe80::2'])
  })

  it.each([OURS4, OURS6])(
    'eager: announced when nobody answers at once, and given up if somebody does later',
    address => {
      claims.add(address, now, 'eager')
      pass(SECOND / 50)
      const text = formatAddress(address)
      expect(log).toEqual([`probe ${text}`, `announce ${text}`])
      pass(SECOND)
      expect(log[2]).toBe(`probe ${text}`)
      claims.onConflict(claims.all[0]!, 0x0200, 9, now)
      expect(log.at(-1)).toBe(`lost ${text}`)
    },
  )

  it('RFC 5227 §2.1.1: somebody else had the address first', () => {
    claims.add(OURS4, now)
    pass(SECOND)
    claims.onConflict(claims.all[0]!, 0x0200, 9, now)
    pass(20 * SECOND)
    expect(log).toEqual(['probe 10.0.0.2', 'lost 10.0.0.2'])
  })

  it('RFC 5227 §2.4 c: an address that is held is defended, once in ten seconds', () => {
    claims.add(OURS4, now)
    pass(20 * SECOND)
    log = []
    for (let i = 0; i < 5; i++) claims.onConflict(claims.all[0]!, 0x0200, 9, now)
    expect(log).toEqual(['announce 10.0.0.2', 'defended 10.0.0.2'])
    pass(10 * SECOND)
    claims.onConflict(claims.all[0]!, 0x0200, 9, now)
    expect(log).toHaveLength(4)
  })
})

describe('an address that moves between nodes', () => {
  it('is announced every 3 s until it is removed, and at once when the link comes up', () => {
    claims.add(OURS4, now, 'shared')
    pass(8 * SECOND)
    expect(log).toEqual(Array(4).fill('announce 10.0.0.2'))
    claims.linkUp(now)
    expect(claims.pollAt()).toBe(now)
    claims.remove(OURS4)
    expect(claims.pollAt()).toBe(-1)
  })
})
