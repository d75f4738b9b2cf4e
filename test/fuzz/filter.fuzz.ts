import { assert, StackError } from '../../src/stack/base/errors.ts'
import { milliseconds } from '../../src/stack/base/time.ts'
import { chainOf } from '../../src/stack/checks/testing/messages.ts'
import { makeTestRuntime } from '../../src/stack/checks/testing/runtime.ts'
import { FilterProgram } from '../../src/stack/inet/filter/compile.ts'
import { filterModule } from '../../src/stack/inet/filter/module.ts'
import { ruleSetText } from '../../src/stack/inet/filter/rules/print.ts'
import { readCommands } from '../../src/stack/inet/filter/rules/read-commands.ts'
import { LINK_FRAMES } from '../../src/stack/streams/link-info.ts'
import { freemsg } from '../../src/stack/streams/mblk/alloc.ts'
import { M_DATA } from '../../src/stack/streams/mblk/types.ts'
import { drawPackets } from '../support/inet/filter/drawn.ts'
import { ipOf } from '../support/inet/filter/packets.ts'
import { ROUTER_RULES } from '../support/inet/filter/samples.ts'
import { fragmentHeader, ipv4Packet, pattern } from '../support/inet/packets.ts'
import { TestLink } from '../support/inet/test-link.ts'
import type { FuzzTarget } from './target.ts'

/** Any text is refused with its place, or compiles and is listed as a text that means the same. */
function runRules(input: Uint8Array): string {
  let listing: string
  try {
    const { rules } = readCommands(new TextDecoder().decode(input), 'f')
    void new FilterProgram(rules)
    listing = ruleSetText(rules, 0, false)
  } catch (error) {
    if (!(error instanceof StackError)) throw error
    assert(
      /^f:\d+:\d+: /.test(error.message) && error.hint !== undefined,
      'an error without a place or a hint',
    )
    return error.hint.slice(0, 24)
  }
  assert(
    ruleSetText(readCommands(listing, 'listing').rules, 0, false) === listing,
    'the listing reads differently',
  )
  return 'read'
}

/** The module on a link of frames. It keeps its connections from one input to the next. */
class PacketTarget {
  private readonly test = makeTestRuntime()
  private readonly link = new TestLink(this.test.runtime, { capabilities: LINK_FRAMES })

  constructor() {
    this.link.stream.push(filterModule, { rules: ROUTER_RULES, connections: 16 })
    this.link.change({})
  }

  run: FuzzTarget['run'] = (input, random) => {
    const { link, test } = this
    const queue = link.stream.find('filter')
    const counters = filterModule.counters!(queue.state)
    const before = { ...counters }
    const places = [random.below(input.length + 1)]
    if (random.below(2) === 0) link.bring(input, places)
    else link.stream.putmsg(chainOf(test.arena, input, places))
    test.advance(milliseconds(100))
    assert(test.runtime.counters['module-faults'] === 0, 'the module threw')
    let passed = link.take().length
    for (let mp = link.stream.getmsg(); mp !== null; mp = link.stream.getmsg()) {
      if (mp.type === M_DATA) passed++
      freemsg(mp)
    }
    assert(test.arena.state().blocksInUse <= 2 * 64, 'more blocks are held than fragments may wait')
    return `${passed} ${Object.keys(counters).filter(name => counters[name] !== before[name])}`
  }
}

const framed = (packet: Uint8Array): Uint8Array =>
  Uint8Array.of(
    2,
    0,
    0,
    0,
    0,
    2,
    2,
    0,
    0,
    0,
    0,
    1,
    ...(packet[0]! >> 4 === 4 ? [8, 0] : [0x86, 0xdd]),
    ...packet,
  )

let packets: PacketTarget | null = null

export const targets: readonly FuzzTarget[] = [
  {
    name: 'filter-rules',
    seeds: [
      ROUTER_RULES,
      'add table t; add chain t c; add rule t c tcp flags syn / syn,ack drop; insert rule t c index 0 ip ttl < 9\ndelete rule t c handle 2',
      'table t { set s { type ifname . inet_service; flags interval; }; }\nadd element t s { "a*" . 1-9 }; flush set t s; delete set t s',
    ].map(text => new TextEncoder().encode(text)),
    run: runRules,
  },
  {
    name: 'filter-packets',
    seeds: [
      ...drawPackets(1, 60).map(({ bytes }) => bytes),
      ...[0, 24].flatMap(offset => [
        ipv4Packet(pattern(24), { protocol: 17, offset, more: true }),
        ipOf({ from: 'fd00::1', to: 'fd00::2', headers: [fragmentHeader(offset, true)] }, 6, pattern(24)),
      ]),
    ].map(framed),
    run: (input, random) => {
      packets ??= new PacketTarget()
      return packets.run(input, random)
    },
  },
]
