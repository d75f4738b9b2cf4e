/** The rules for a protocol without connections, between two nodes. */
import type { TrialEnds } from '../../../node/links/trial-link.ts'
import { seconds } from '../../../stack/base/time.ts'
import type { ComplianceCase } from '../../../stack/checks/testing/compliance.ts'
import { type PairRules, pairCases, RuleSkipped } from './node-pair.ts'
import { OUTAGE_KINDS, OUTAGES } from './outage.ts'
import { type AnyProtocol, ProtocolBench, WARM_UP } from './protocol-bench.ts'
import { expectDamageIsDropped, feedArbitrary, SIZES } from './protocol-input.ts'
import { expectRecovery, steadyState, survivesOutage } from './protocol-outage.ts'
import * as raw from './raw-packets.ts'

/** The last one needs fragments. */
const ECHO_SIZES = [...SIZES, 9_000]

const RULES: PairRules<ProtocolBench> = {
  'it starts, runs and stops, and leaves no block or timer': ({ pair }) => pair.advance(seconds(60)),

  'what it sends is valid IP': bench => {
    bench.echo([100])
    const hasSent = (): boolean => bench.sentBy(0).length + bench.sentBy(1).length > 0
    if (hasSent()) return bench.undeliveredNote()
    feedArbitrary(bench)
    if (!hasSent())
      throw new RuleSkipped(
        'it sent nothing, by itself or as an answer. If options make it send, give them as "open" or "ends" in "compliance"',
      )
    return ''
  },

  'a reload replaces it while it runs': bench => {
    bench.echo([100])
    bench.pair.activity = 'it was reloaded'
    bench.reload()
    bench.echo([100])
  },

  'arbitrary input does no harm': bench => {
    bench.echo([100])
    const calls = bench.watch(bench.pair.nodes[1], bench.hasSockets ? 'read' : 'input')
    feedArbitrary(bench)
    bench.echo([100])
    if (calls?.() === 0) throw new RuleSkipped('no packet reached the protocol')
  },

  'ICMP errors do no harm': bench => {
    const { pair } = bench
    const [node] = pair.nodes
    bench.echo([100])
    const calls = bench.watch(node, 'pathError')
    const forged = bench.envelopes(0).map(one => raw.wrap(one, raw.randomBytes(node.runtime.random, 64)))
    const routers = bench.envelopes(1).map(({ source }) => source)
    pair.activity = 'it got ICMP errors'
    for (const packet of [...bench.sentBy(0).slice(-2), ...forged])
      for (const error of raw.icmpErrorsFor(packet, routers[raw.parseHeaders(packet).family === 4 ? 0 : 1]!))
        pair.feed(node, error)
    pair.advance(WARM_UP)
    bench.echo([100])
    if (calls?.() === 0) throw new RuleSkipped('no error reached "pathError"')
  },

  'lack of memory costs packets, not the protocol': bench => {
    const { pair } = bench
    const before = steadyState(bench)
    for (const [i, node] of pair.nodes.entries())
      for (const spare of [0, 1, 2]) {
        const forged = raw.wrap(bench.envelopes(1 - i)[0]!, raw.randomBytes(node.runtime.random, 64))
        const arriving = [...bench.sentBy(1 - i).slice(-2), forged].map(packet => node.inboundFrame(packet))
        pair.starve(node, spare, () => {
          for (const mp of arriving) node.receive(mp)
          pair.advance(seconds(5))
        })
      }
    // The packets that arrived have left free blocks behind. Without any, each send fails.
    for (const node of pair.nodes) pair.starve(node, 0, () => pair.wait(seconds(60)))
    expectRecovery(bench, before, 'a lack of memory')
  },

  'its packets may wait for ARP and NDP': bench => {
    const before = steadyState(bench)
    bench.pair.whileResolving(() => {})
    expectRecovery(bench, before, 'a short loss of the carrier')
    if (bench.sentBy(0).length + bench.sentBy(1).length === 0) throw new RuleSkipped('it sent nothing')
  },

  ...Object.fromEntries(
    OUTAGE_KINDS.map(kind => [
      `it works again after ${OUTAGES[kind]}`,
      (bench: ProtocolBench) => survivesOutage(bench, kind),
    ]),
  ),
}

const SOCKET_RULES: PairRules<ProtocolBench> = {
  'sockets echo datagrams of many sizes, in both families': bench => bench.echo(ECHO_SIZES),
  'a damaged datagram never reaches a socket': expectDamageIsDropped,
}

/**
 * The rules of `putnext module check` for a protocol from `defineProtocol`. It runs on two nodes, whose Ethernet link is
 * `eth0`. Each also has a subnet of its own on `lan0`, which a routing protocol can announce.
 *
 * In one outage the link loses its carrier, and in another it silently loses all packets. After the repair, these rules
 * hold, in virtual time:
 *
 * - A protocol that sent at least once a minute must send again within 10 minutes.
 * - A protocol's routes through a next hop must come back within 10 minutes.
 * - If such a protocol has learnt routes from its neighbour, it must remove them once that neighbour has been silent
 *   for 35 minutes.
 *
 * For code with very fast timers, the suite shortens each wait to some thousands of timer events.
 * @param options - `open` has the protocol's options, and `ends` further ones for each node
 */
export const protocolCompliance = (protocol: AnyProtocol, options: TrialEnds = {}): ComplianceCase[] =>
  pairCases(
    { ...RULES, ...('sockets' in protocol.definition && SOCKET_RULES) },
    () => new ProtocolBench(protocol, options),
  )
