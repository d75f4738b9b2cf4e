import { afterEach, describe, expect, it, vi } from 'vitest'
import { type PacketEnds, reversed, tcpOf, udpOf } from '../../../../test/support/inet/filter/packets.ts'
import { seconds } from '../../base/time.ts'
import { ACK, FIN, SYN } from '../../base/wire.ts'
import { chainOf } from '../../checks/testing/messages.ts'
import { makeTestRuntime } from '../../checks/testing/runtime.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import { PATH_INPUT } from './compile.ts'
import { NO_LINK, RuleFilter } from './filter.ts'
import { VerdictCache } from './verdict-cache.ts'

const RULES = `table inet t { chain c {
  type filter hook input priority 0; counter; tcp flags psh counter; ct direction reply counter
  ct state new counter; ct state invalid counter drop; th dport 80 accept; ct state new counter drop
} }`
const FOUR: PacketEnds = { from: '10.1.0.2', to: '10.2.0.2', ports: [40_000, 80] }
const SIX: PacketEnds = { from: 'fd00:b::2', to: 'fd00:a::3', ports: [40_000, 80] }

/** A packet and the places at which its blocks end, or a pause in seconds. */
type Step = readonly [packet: Uint8Array, places?: readonly number[]] | number

/** A conversation in which each packet follows a good one with one bit changed, or cut short, or cut in two. */
function stepsOf(ends: PacketEnds, isTcp: boolean): Step[] {
  const back = reversed(ends)
  const opening = isTcp
    ? [tcpOf(ends, SYN, 100), tcpOf(back, SYN | ACK, 500, 101)]
    : [udpOf(ends), udpOf(ends), udpOf(ends), udpOf(back)]
  const good = isTcp ? [tcpOf(ends, ACK, 101, 501), tcpOf(back, ACK, 501, 101)] : [udpOf(ends), udpOf(back)]
  const closing = isTcp ? [tcpOf(ends, FIN | ACK, 101, 501)] : []
  const whole = (...packets: Uint8Array[]): Step[] => packets.map(packet => [packet])
  const damaged = good.flatMap(packet =>
    [...packet.keys()].flatMap((at): Step[] => [
      ...[0, 1, 2, 3, 4, 5, 6, 7].flatMap(bit => whole(packet, packet.with(at, packet[at]! ^ (1 << bit)))),
      ...whole(packet, packet.slice(0, at + 1)),
      [packet, [at]],
    ]),
  )
  const twice = whole(...good, ...good)
  const idle = [100, ...twice, 100, ...twice, ...whole(...closing), ...twice, 121, ...twice]
  const otherTransport = whole(isTcp ? udpOf(ends) : tcpOf(ends, ACK))
  return [...whole(...opening), ...twice, ...otherTransport, ...idle, 3_600, ...whole(...opening), ...damaged]
}

/** The verdict of each packet, the whole connection table after it, and at last all counters. */
function outcomesOf(steps: readonly Step[]): string[] {
  const test = makeTestRuntime()
  // So small a table has few hints, and many changed packets get the hint of the good one.
  const filter = new RuleFilter(test.runtime, 16)
  filter.change(RULES, 'rules')
  const { words } = filter['tracker'].table
  const outcomes = steps.map(step => {
    if (typeof step === 'number') return `${test.advance(seconds(step))}`
    const [packet, places = []] = step
    const mp = chainOf(test.arena, packet, places)
    const verdict = filter.judge(mp, 0, packet.length, PATH_INPUT, NO_LINK, NO_LINK, false)
    freemsg(mp)
    // Word 4 of an entry is the order in its slot, which only the general way changes.
    return `${verdict} ${words.reduce((sum, word, i) => (i % 26 === 4 ? sum : Math.imul(sum, 31) + word), 0)}`
  })
  outcomes.push(JSON.stringify(filter.list()))
  filter.close()
  test.finish()
  return outcomes
}

afterEach(() => vi.restoreAllMocks())

describe.each([FOUR, SIX])('the short way from $from', ends => {
  it.each(['TCP', 'UDP'])('has the verdicts, counts and connections of the general way: %s', transport => {
    const steps = stepsOf(ends, transport === 'TCP')
    const shortWay = vi.spyOn(VerdictCache.prototype, 'acceptsPlain')
    const outcomes = outcomesOf(steps)
    expect(shortWay.mock.results.filter(({ value }) => value).length).toBeGreaterThan(steps.length / 4)
    shortWay.mockReturnValue(false)
    expect(outcomes).toEqual(outcomesOf(steps))
  })
})
