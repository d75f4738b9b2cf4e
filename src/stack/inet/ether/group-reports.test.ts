import { beforeEach, describe, expect, it } from 'vitest'
import { type AddressWords, formatV6Words, parseAddress } from '../../base/address/address.ts'
import { Prng } from '../../base/prng.ts'
import { GroupReports } from './group-reports.ts'

const SECOND = 1_000_000
const A = parseAddress('ff02::a')!.words
const B = parseAddress('ff02::b')!.words
const SOURCE = parseAddress('2001:db8::1')!.words

let now: number
let log: string[]
let reports: GroupReports

beforeEach(() => {
  now = 0
  log = []
  const text = (words: AddressWords): string => formatV6Words(...words)
  const report = (
    version: number,
    records: readonly { group: AddressWords; sources: readonly AddressWords[] | null }[],
    isChange: boolean,
  ): void => {
    const all = records.map(
      ({ group, sources }) => `${text(group)} ${sources === null ? 'all' : `[${sources.map(text)}]`}`,
    )
    log.push(`v${version} ${isChange ? 'change' : 'answer'}: ${all.join(', ')}`)
  }
  reports = new GroupReports({ report, schedule: () => {} }, new Prng(1))
})

/** @returns what was reported meanwhile */
function pass(us: number): string[] {
  const end = now + us
  for (let at = reports.pollAt(); at >= 0 && at <= end; at = reports.pollAt()) {
    now = Math.max(now, at)
    reports.expire(now)
  }
  now = end
  return log.splice(0)
}

describe('ether/group-reports', () => {
  it('RFC 3376 §5.1, §8.1: a change is told at once and again within a second, a leave too', () => {
    reports.change(A, null, now)
    expect(pass(0)).toEqual(['v3 change: ff02::a all'])
    expect(pass(SECOND)).toEqual(['v3 change: ff02::a all'])
    expect(pass(600 * SECOND)).toEqual([])
    reports.change(A, [SOURCE], now)
    expect(pass(SECOND)).toEqual(Array(2).fill('v3 change: ff02::a [2001:db8::1]'))
    reports.change(A, [], now)
    expect(pass(SECOND)).toEqual(Array(2).fill('v3 change: ff02::a []'))
    expect(reports.pollAt()).toBe(-1)
    reports.change(B, [], now)
    expect(pass(SECOND)).toEqual([])
  })

  it('RFC 3376 §5.2: a question is answered once, after a random part of the time that it gives', () => {
    reports.change(A, null, now)
    reports.change(B, null, now)
    pass(SECOND)
    const delays = new Set<number>()
    for (let i = 0; i < 8; i++) {
      reports.onQuery({ version: 3, group: null, maxResponse: 10 * SECOND }, now)
      delays.add(reports.pollAt() - now)
      expect(Math.max(...delays)).toBeLessThan(10 * SECOND)
      expect(pass(10 * SECOND)).toEqual(['v3 answer: ff02::a all, ff02::b all'])
    }
    expect(delays.size).toBe(8)
    reports.onQuery({ version: 3, group: B, maxResponse: SECOND }, now)
    reports.onQuery({ version: 3, group: parseAddress('ff02::c')!.words, maxResponse: SECOND }, now)
    expect(pass(SECOND)).toEqual(['v3 answer: ff02::b all'])
  })

  it('a group that was left is no answer', () => {
    reports.change(A, null, now)
    pass(SECOND)
    reports.onQuery({ version: 3, group: null, maxResponse: SECOND }, now)
    reports.change(A, [], now)
    expect(pass(2 * SECOND)).toEqual(Array(2).fill('v3 change: ff02::a []'))
  })

  it.each([1, 2] as const)('RFC 3376 §7.2.1: who asks in version %i hears that, for 260 seconds', version => {
    reports.change(A, null, now)
    pass(SECOND)
    reports.onQuery({ version, group: null, maxResponse: 10 * SECOND }, now)
    expect(pass(10 * SECOND)).toEqual([`v${version} answer: ff02::a all`])
    reports.change(B, null, now)
    expect(pass(10 * SECOND)).toEqual(Array(2).fill(`v${version} change: ff02::b all`))
    reports.change(B, [], now)
    expect(pass(10 * SECOND)).toEqual([`v${version} change: ff02::b []`])
    pass(230 * SECOND)
    reports.change(B, null, now)
    expect(pass(0)).toEqual(['v3 change: ff02::b all'])
  })
})
