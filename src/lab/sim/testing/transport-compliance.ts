/** The rules that programs rely on when a transport takes TCP's place, as cases for any test runner. */

import { optionsOfEnds, type TrialEnds } from '../../../node/links/trial-link.ts'
import { assert } from '../../../stack/base/errors.ts'
import type { ComplianceCase } from '../../../stack/checks/testing/compliance.ts'
import { HELD_MAX } from '../../../stack/inet/custom/buffers.ts'
import type { CustomTransport } from '../../../stack/inet/custom/define.ts'
import { OUTAGE_KINDS, OUTAGES, type OutageKind } from './outage.ts'
import { type BenchLink, type BenchProgram, TransportBench } from './transport-bench.ts'

/** Bytes that a connection must not accept while its peer reads none. */
const FLOOD_BYTES = 16 * 1024 * 1024
/** Packets of a short connection that are lost in turn. */
const SINGLE_LOSSES = 16
/** Packets of a long connection that are written together, and the MTU of its link. */
const [BURST_PACKETS, BURST_MTU] = [16, 576]

/** Longest outage, in seconds. After about 11 s, ARP reports a silent neighbour as unreachable. */
const OUTAGE_SECONDS_MAX = 30

type TransportRule = readonly [name: string, check: (bench: TransportBench) => void, link?: BenchLink]

/** Each program writes this many more bytes and shuts down. All must arrive, and the connections end without error. */
function exchange(
  bench: TransportBench,
  programs: readonly BenchProgram[] = bench.connect(),
  bytes = 150_000,
): void {
  for (const program of programs) if (!program.shutsDown) program.end(bytes)
  bench.until('all data and its end', () => programs.every(({ socket }) => socket.ended))
  for (const program of programs) expectOutcome(bench, program, 'closed')
}

function expectOutcome(bench: TransportBench, program: BenchProgram, outcome: string): void {
  bench.until(`${program.name} to end as "${outcome}"`, () => program.outcome === outcome)
}

function singleLosses(bench: TransportBench): void {
  for (let lost = 1; lost <= SINGLE_LOSSES; lost++) {
    bench.packets = 0
    bench.shouldDrop = packet => packet === lost
    try {
      exchange(bench, bench.connect(), 100)
    } catch (cause) {
      throw new Error(`with packet ${lost} of the connection lost: ${(cause as Error).message}`, { cause })
    }
    for (const { socket } of bench.programs.splice(0)) socket.close()
  }
}

function duplicates(bench: TransportBench): void {
  exchange(bench)
  assert(bench.listener.accept() === null, 'a duplicate opened a second connection')
}

function halfClose(bench: TransportBench): void {
  for (const pair of [bench.connect(), bench.connect().reverse()]) {
    pair[0]!.end(1_000)
    bench.until('the end of the first direction', () => pair[1]!.socket.ended)
    bench.run(30)
    exchange(bench, pair)
  }
}

function close(bench: TransportBench): void {
  const [client, server] = bench.connect()
  client.targetBytes = 150_000
  bench.until('the last write', () => client.socket.bytesWritten === client.targetBytes)
  client.shutsDown = true
  client.socket.close()
  bench.until('all data and its end', () => server.socket.ended)
}

function reset(bench: TransportBench): void {
  // An idle peer sends nothing that could be refused, so only the reset itself reaches it.
  const [client, server] = bench.connect()
  bench.run(5)
  client.socket.abort()
  expectOutcome(bench, server, 'ERR_CONN_RESET')
  for (const [first, second] of [bench.connect(), bench.connect().reverse()]) {
    first!.targetBytes = 150_000
    bench.until('the first data', () => second!.socket.bytesRead > 0)
    first!.socket.abort()
    expectOutcome(bench, second!, 'ERR_CONN_RESET')
  }
}

function backPressure(bench: TransportBench): void {
  const [client, server] = bench.connect()
  server.reads = false
  client.targetBytes = FLOOD_BYTES
  const isFlooded = bench.run(300, () => client.socket.bytesWritten === FLOOD_BYTES || bench.time.arena.isLow)
  assert(!isFlooded, 'the writer was not stopped, although its peer reads nothing')
  client.targetBytes = client.socket.bytesWritten
  server.reads = true
  // The news that there is room again gets lost.
  bench.shouldDrop = () => true
  bench.run(0.001)
  bench.shouldDrop = () => false
  exchange(bench, [client, server])
}

function refusal(bench: TransportBench): void {
  bench.listener.close()
  expectOutcome(bench, bench.startConnect(), 'ERR_CONN_REFUSED')
}

function deadPeer(bench: TransportBench): void {
  const [client] = bench.connect()
  bench.shouldDrop = () => true
  client.targetBytes = 1_000
  for (const program of [client, bench.startConnect()]) expectOutcome(bench, program, 'ERR_TIMED_OUT')
}

/** Seconds for which the transport retransmits if its packets vanish without any error. */
function measureTimeoutSeconds(bench: TransportBench): number {
  const programs = bench.connect()
  const start = bench.time.clock.now()
  bench.shouldDrop = () => true
  for (const program of programs) program.targetBytes = 1_000
  bench.run(4 * OUTAGE_SECONDS_MAX, () => programs.some(({ outcome }) => outcome !== 'open'))
  bench.shouldDrop = () => false
  for (const { socket } of bench.programs.splice(0)) if (!socket.stream.isClosed) socket.abort()
  return (bench.time.clock.now() - start) / 1e6
}

function outage(bench: TransportBench, kind: OutageKind): void {
  // A timeout is the transport's own choice. Its backoff must still leave a try after the repair.
  const length = Math.floor(measureTimeoutSeconds(bench) / 4)
  const programs = bench.connect()
  // After this time, the stacks doubt each other's MAC address.
  bench.run(60)
  bench.breaker.set(kind)
  for (const program of programs) program.targetBytes = 20_000
  bench.run(length)
  bench.breaker.set(null)
  const ended = programs.find(({ outcome }) => outcome !== 'open')
  assert(
    ended === undefined,
    `${ended?.name} gave up within ${length} s, long before its own timeout: keep retransmitting, also after a failed send or a "pathError" that says unreachable (RFC 1122 §4.2.3.9)`,
  )
  exchange(bench, programs, 20_000)
}

const shortExchange = (bench: TransportBench): void => exchange(bench, bench.connect(), 20_000)

function concurrentConnections(bench: TransportBench): void {
  exchange(bench, Array.from({ length: 8 }, () => bench.connect()).flat(), 20_000)
}

function unfragmented(bench: TransportBench): void {
  exchange(bench)
  const counts = bench.stacks.flatMap(stack => Object.values(stack.counters()['reassembly']!))
  assert(Math.max(...counts) === 0, 'packets were larger than the path MTU, so IP fragmented them')
}

/** Little data is under way at any time, so only a transport that forgets `free` reaches the limit of held messages. */
function longConnection(bench: TransportBench): void {
  const [client, server] = bench.connect()
  bench.forbiddenWarning = 'module.holds-too-many'
  for (let packets = 0; packets < 2 * HELD_MAX; packets += BURST_PACKETS) {
    client.targetBytes += BURST_PACKETS * BURST_MTU
    bench.until('the written data', () => server.socket.bytesRead === client.targetBytes)
  }
  exchange(bench, [client, server], 0)
}

const RULES: readonly TransportRule[] = [
  ['transfer: data arrives both ways at once', exchange],
  ['order: data stays in order when packets overtake others', exchange, { impair: { reorder: '25%' } }],
  ['loss: all data arrives when 10 % of the packets are lost', exchange, { impair: { loss: '10%' } }],
  ['single loss: opening and closing survive the loss of any one packet', singleLosses],
  ['duplicates: data and connections arrive once', duplicates, { impair: { duplicate: '100%' } }],
  ['damage: a flipped bit never reaches the program', exchange, { impair: { corrupt: '5%' } }],
  ['half-close: the other direction stays open', halfClose],
  ['close: written data arrives after its socket was closed', close, { impair: { loss: '5%' } }],
  ['reset: the peer of an aborted connection gets ERR_CONN_RESET', reset],
  ['back pressure: the writer waits for a reader that pauses, and resumes', backPressure],
  ['refusal: a port without a listener gives ERR_CONN_REFUSED', refusal],
  ['dead peer: writing and connecting end with ERR_TIMED_OUT', deadPeer],
  ['several connections: their data stays apart', concurrentConnections],
  ['small MTU: packets fit into 576 bytes', unfragmented, { mtu: 576 }],
  ['IPv6: data arrives, in packets of 1,280 bytes at most', unfragmented, { mtu: 1_280, family: 6 }],
  [
    'long connection: each result of take and keep is freed',
    longConnection,
    { mtu: BURST_MTU, impair: { reorder: '25%', gap: BURST_PACKETS } },
  ],
  [
    'ARP: the first packets wait for a slow neighbour',
    shortExchange,
    { ethernet: true, impair: { delay: '300ms' } },
  ],
  ['link-local: data arrives between fe80:: addresses', shortExchange, { ethernet: true, family: 6 }],
  ...OUTAGE_KINDS.map(
    (kind): TransportRule => [
      `outage: a connection survives ${OUTAGES[kind]}`,
      bench => outage(bench, kind),
      { ethernet: true },
    ],
  ),
]

/**
 * The cases that a transport must pass. Each also checks that no block and no timer is left. A transport must:
 * - carry data in both directions, and on eight connections at once;
 * - deliver all data when 25 % of the packets are delayed, 10 % are lost, all are duplicated, or 5 % have a flipped
 *   bit;
 * - open and close a connection when any one of the first 16 packets is lost;
 * - keep one direction open after the other has ended, and deliver data that was written before `close()`;
 * - report `ERR_CONN_RESET`, `ERR_CONN_REFUSED` and `ERR_TIMED_OUT`;
 * - block the writer before 16 MiB while the reader pauses for five minutes, and resume if the window update is lost;
 * - avoid fragmentation at MTUs of 576 and 1,280 bytes;
 * - free the results of `take` and `keep` while it carries over 4,000 packets;
 * - work on Ethernet, with a wait for ARP and between link-local addresses;
 * - survive an outage of 30 seconds, or of a quarter of its own timeout,
 *   with or without a loss of the carrier.
 *
 * Each step may take up to 30 minutes of virtual time.
 * @param options - `seed` chooses the data, and the packets that the link impairs; 1 by default. `open` has the
 * transport's options, and `ends` further ones for the client and the server
 */
export function transportCompliance(
  transport: CustomTransport | 'tcp',
  { seed = 1, ...ends }: TrialEnds & { readonly seed?: number } = {},
): ComplianceCase[] {
  return RULES.map(([name, check, link]) => ({
    name,
    run() {
      const bench = new TransportBench(transport, seed, link, optionsOfEnds(ends))
      try {
        check(bench)
        bench.finish()
      } catch (cause) {
        const lines = [
          `${(cause as Error).message} (after ${bench.time.clock.now() / 1e6} s and ${bench.packets} packets)`,
          ...bench.programs,
          `to repeat it: transportCompliance(transport, { seed: ${seed} })[${RULES.findIndex(rule => rule[0] === name)}].run()`,
        ]
        throw new Error(lines.join('\n'), { cause })
      }
    },
  }))
}
