import { afterEach, describe, expect, it } from 'vitest'
import { type PacketEnds, reversed, tcpOf } from '../../../../test/support/inet/filter/packets.ts'
import { TestLink } from '../../../../test/support/inet/test-link.ts'
import { ACK, RST, SYN } from '../../base/wire.ts'
import { chainOf, flat } from '../../checks/testing/messages.ts'
import { makeTestRuntime, type TestRuntime } from '../../checks/testing/runtime.ts'
import { LINK_FRAMES } from '../../streams/link-info.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import { M_DATA } from '../../streams/mblk/types.ts'
import type { RuleFilter } from './filter.ts'
import { filterModule } from './module.ts'

const RULES = `table inet t { chain c {
  type filter hook input priority 0; policy drop
  ct state established accept
  tcp dport 22 reject with tcp reset
}; }`
const PEER = [2, 0, 0, 0, 0, 1]
const OWN = [2, 0, 0, 0, 0, 2]

let test: TestRuntime
afterEach(() => test.finish())

describe.each([
  { what: 'packets', type: null, from: '10.0.0.1', to: '10.0.0.2' },
  { what: 'frames', type: [8, 0], from: '10.0.0.1', to: '10.0.0.2' },
  {
    what: 'frames with two VLAN tags',
    type: [0x88, 0xa8, 0, 1, 0x81, 0, 0, 2, 0x86, 0xdd],
    from: 'fd00::1',
    to: 'fd00::2',
  },
])('the module filter on a link of $what', ({ type, from, to }) => {
  const ends: PacketEnds = { from, to, ports: [40_000, 22] }
  const inward = (packet: Uint8Array): Uint8Array =>
    type === null ? packet : Uint8Array.of(...OWN, ...PEER, ...type, ...packet, 0, 0)
  const outward = (packet: Uint8Array): Uint8Array =>
    type === null ? packet : Uint8Array.of(...PEER, ...OWN, ...type, ...packet)
  let link: TestLink

  function open(): void {
    test = makeTestRuntime()
    link = new TestLink(test.runtime, { capabilities: type === null ? 0 : LINK_FRAMES })
    link.stream.push(filterModule, { rules: RULES })
    link.change({})
  }

  function arrives(bytes: Uint8Array): boolean {
    link.bring(bytes, [13, 25])
    test.settle()
    let isThere = false
    for (let mp = link.stream.getmsg(); mp !== null; mp = link.stream.getmsg()) {
      isThere ||= mp.type === M_DATA && flat(mp).join() === bytes.join()
      freemsg(mp)
    }
    return isThere
  }

  it('reports its limits when it is popped, and is then no longer watched', () => {
    open()
    const { counters } = (link.stream.top.other.next!.state as { filter: RuleFilter }).filter
    const reported = (): number[] => test.runtime.drops.read(0).map(({ count }) => count)
    counters['connection-table-full']++
    link.stream.pop()
    expect(reported()).toEqual([1])
    counters['connection-table-full']++
    expect(reported()).toEqual([1])
  })

  it('lets in only the answers to packets that left, also large ones', () => {
    open()
    const web: PacketEnds = { from: to, to: from, ports: [40_000, 80] }
    const answer = inward(tcpOf(reversed(web), SYN | ACK, 7, 1))
    expect(arrives(answer)).toBe(false)
    link.stream.putmsg(chainOf(test.arena, outward(tcpOf(web, SYN)), []))
    expect(link.take()).toHaveLength(1)
    expect(arrives(answer)).toBe(true)
    expect(arrives(inward(tcpOf(reversed(web), ACK, 8, 1, 30_000)))).toBe(true)
  })

  it('answers a rejected SYN with a reset, and passes what is not IP only among frames', () => {
    open()
    expect(arrives(inward(tcpOf(ends, SYN, 41)))).toBe(false)
    const [reset] = link.take()
    const expected = outward(tcpOf(reversed(ends), RST | ACK, 0, 42))
    expect([...reset!.slice(0, 12 * Number(type !== null)), ...reset!.slice(-20, -6)]).toEqual([
      ...expected.slice(0, 12 * Number(type !== null)),
      ...expected.slice(-20, -6),
    ])
    expect(arrives(Uint8Array.of(...OWN, ...PEER, 8, 6, ...new Uint8Array(28)))).toBe(type !== null)
  })
})
