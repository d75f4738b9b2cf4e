/** The rules for a protocol without connections, between two nodes. */
import type { TrialEnds } from '../../../node/links/trial-link.ts'
import { formatAddress, fromV4Word, fromWords, isMulticast } from '../../../stack/base/address/address.ts'
import { assert } from '../../../stack/base/assert.ts'
import { seconds } from '../../../stack/base/time.ts'
import { IPPROTO_UDP } from '../../../stack/base/wire.ts'
import type { ComplianceCase } from '../../../stack/checks/testing/compliance.ts'
import type { Installable } from '../../../stack/inet/custom/define.ts'
import { replacementBy } from '../../../stack/inet/custom/replacement.ts'
import type { ProtocolDefinition } from '../../../stack/inet/custom/types.ts'
import { snapshotOf } from '../../../stack/packet/verify/snapshot.ts'
import { destination, UdpEndpoint } from '../../../stack/socket/endpoint.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { protocolHosts } from '../../../stack/transport/custom.ts'
import { NodePair, type PairRules, pairCases, type TrialNode, Unchecked } from './node-pair.ts'
import * as raw from './raw-packets.ts'

/** The result of `defineProtocol`, with or without sockets. */
export type AnyProtocol = Installable<'protocol', Pick<ProtocolDefinition, 'name' | 'over'>>

/** Time in which a protocol with timers is expected to send something. */
const WARM_UP = seconds(15)
const SOCKET_PORT = 40_007
const SIZES = [...Array(65).keys(), 255, 256, 1_023, 1_400]
/** The last one needs fragments. */
const ECHO_SIZES = [...SIZES, 9_000]
/** Bytes at the start of a true packet that are damaged one by one. */
const DAMAGED_BYTES = 48

class ProtocolBench {
  readonly pair: NodePair
  readonly protocol: AnyProtocol
  readonly hasSockets: boolean
  private readonly number: number
  private readonly port: number | null
  /** Number of packets that each node's first version has received. */
  private readonly inputs: ((() => number) | null)[] = []

  constructor(protocol: AnyProtocol, ends: TrialEnds) {
    const { definition } = protocol
    const { over } = definition
    this.protocol = protocol
    this.hasSockets = 'sockets' in definition
    this.number = 'ip' in over ? over.ip : IPPROTO_UDP
    this.port = 'udp' in over ? over.udp : null
    this.pair = new NodePair(ends, false, { replace: replacementBy(definition) })
    this.pair.start((node, i) => {
      this.install(node, i)
      this.inputs[i] = this.watch(node, this.hasSockets ? 'read' : 'input')
    })
    this.pair.advance(WARM_UP)
  }

  private install({ runtime }: TrialNode, index: number): void {
    this.protocol.install(runtime, { options: this.pair.options[index] as object })
  }

  reload(): void {
    const { pair } = this
    for (const [i, node] of pair.nodes.entries()) pair.open(node, () => this.install(node, i))
    pair.advance(WARM_UP)
  }

  /** @returns a note if one node has sent packets, and the other's protocol has got none */
  unheard(): string {
    const from = [0, 1].find(i => this.sentBy(i).length > 0 && this.inputs[1 - i]?.() === 0)
    if (from === undefined) return ''
    const bytes = Buffer.from(this.unwrap(this.sentBy(from).at(-1)!).envelope.destination)
    const word = (i: number): number => bytes.readInt32BE(4 * i)
    const address =
      bytes.length === 4 ? fromV4Word(word(0)) : fromWords(6, word(0), word(1), word(2), word(3))
    const to = formatAddress(address)
    const advice = isMulticast(address)
      ? `call port.join('${to}', link)`
      : `give it the peer's address, ${this.pair.nodes[1 - from]!.addresses[address.family === 4 ? 0 : 1]}, by "ends" in "compliance"`
    return `it sent packets to ${to}, but its peer's "input" got none. If it should, ${advice}`
  }

  /** Counts the calls of one of a node's handlers from now on. @returns null if it has none */
  watch({ runtime }: TrialNode, name: string): (() => number) | null {
    const { handlers = {} } = protocolHosts.get(runtime)!.installed.get(this.protocol.name)!
    const handler = Reflect.get(handlers, name)
    let calls = 0
    const counting = (...all: unknown[]): unknown => {
      calls++
      return handler.apply(handlers, all)
    }
    if (typeof handler !== 'function') return null
    return Reflect.set(handlers, name, counting) ? () => calls : null
  }

  unwrap(packet: Buffer): ReturnType<typeof raw.unwrap> {
    return raw.unwrap(packet, this.port !== null)
  }

  /** The protocol's own packets from one node, without fragments. */
  sentBy(index: number): Buffer[] {
    return this.pair.sent[index]!.filter(packet => {
      const { protocol, isFragment, sourcePort } = raw.headersOf(packet)
      return protocol === this.number && !isFragment && (this.port ?? sourcePort) === sourcePort
    })
  }

  /** A packet's envelope for each family, from one node to the other. */
  envelopes(from: number): raw.PacketEnvelope[] {
    const { nodes } = this.pair
    return [0, 1].map(family => ({
      source: raw.addressBytes(nodes[from]!.addresses[family]!),
      destination: raw.addressBytes(nodes[1 - from]!.addresses[family]!),
      protocol: this.number,
      ports: this.port === null ? null : [this.port, this.port],
    }))
  }

  /** Echoes datagrams of these sizes in both families, if the protocol has sockets. They stay open. */
  echo(sizes: readonly number[]): void {
    if (!this.hasSockets) return
    const { pair } = this
    const [near, far] = pair.nodes
    const [client, server] = (this.sockets ??= this.openSockets())
    const answers: Buffer[] = []
    server.onMessage = mp => server.reply(mp) || freemsg(mp)
    client.onMessage = mp => {
      answers.push(mp.cont === null ? Buffer.alloc(0) : snapshotOf(mp.cont).bytes)
      freemsg(mp)
    }
    for (const address of far.addresses)
      for (const size of sizes) {
        const payload = raw.randomBytes(near.runtime.random, size)
        const what = `a datagram of ${size} bytes to ${address}`
        pair.doing = `it echoed ${what}`
        answers.length = 0
        client.sendTo(size === 0 ? null : near.messageOf(payload), destination(address, SOCKET_PORT))
        pair.advance(seconds(1))
        assert(answers.length === 1, `${what} came back ${answers.length} times`)
        assert(answers[0]!.equals(payload), `${what} came back changed, with ${answers[0]!.length} bytes`)
      }
    pair.doing = ''
  }

  private sockets: [UdpEndpoint, UdpEndpoint] | undefined

  private openSockets(): [UdpEndpoint, UdpEndpoint] {
    return this.pair.nodes.map(({ runtime }) => {
      const socket = UdpEndpoint.open(runtime, { protocol: this.protocol.name, bind: { port: SOCKET_PORT } })
      this.pair.closers.push(() => socket.close())
      return socket
    }) as [UdpEndpoint, UdpEndpoint]
  }
}

/** The bytes as they are, and with a right Internet checksum, without and with a pseudo-header. */
function withSums(envelope: raw.PacketEnvelope, bytes: Buffer): Buffer[] {
  if (bytes.length < 2) return [bytes]
  const sums = [0, raw.pseudoSum(envelope, bytes.length)]
  return [bytes, ...sums.map(sum => raw.withChecksum(Buffer.from(bytes), (bytes.length - 2) & ~1, sum))]
}

/** Gives each node random packets, and shortened and damaged copies of what the other has sent. */
function feedArbitrary(bench: ProtocolBench): void {
  const { pair } = bench
  const samples = [0, 1].map(from => {
    const sent = bench.sentBy(from).map(packet => bench.unwrap(packet))
    return [4, 16].flatMap(size => sent.findLast(({ envelope }) => envelope.source.length === size) ?? [])
  })
  for (const from of [0, 1]) {
    const node = pair.nodes[1 - from]!
    const feed = (envelope: raw.PacketEnvelope, bytes: Buffer): void => {
      for (const payload of withSums(envelope, bytes)) {
        pair.doing = `it got ${payload.length} bytes that begin with "${payload.toString('hex', 0, 16)}"`
        pair.feed(node, raw.wrap(envelope, payload))
      }
    }
    for (const envelope of bench.envelopes(from))
      for (const size of SIZES) feed(envelope, raw.randomBytes(node.runtime.random, size))
    for (const { envelope, payload } of samples[from]!)
      for (let at = 0; at < Math.min(payload.length, DAMAGED_BYTES); at++) {
        feed(envelope, payload.subarray(0, at))
        for (const value of [0, 0xff, payload[at]! ^ 1])
          feed(envelope, Buffer.from(payload).fill(value, at, at + 1))
      }
  }
  pair.doing = 'it ran on after arbitrary input'
  pair.advance(WARM_UP)
}

const RULES: PairRules<ProtocolBench> = {
  'it starts, runs and stops, and leaves no block or timer': ({ pair }) => pair.advance(seconds(60)),

  'what it sends is valid IP': bench => {
    bench.echo([100])
    const hasSent = (): boolean => bench.sentBy(0).length + bench.sentBy(1).length > 0
    if (hasSent()) return bench.unheard()
    feedArbitrary(bench)
    if (!hasSent())
      throw new Unchecked(
        'it sent nothing, by itself or as an answer. If options make it send, give them as "open" or "ends" in "compliance"',
      )
    return ''
  },

  'a reload replaces it while it runs': bench => {
    bench.echo([100])
    bench.pair.doing = 'it was reloaded'
    bench.reload()
    bench.echo([100])
  },

  'arbitrary input does no harm': bench => {
    bench.echo([100])
    const calls = bench.watch(bench.pair.nodes[1], bench.hasSockets ? 'read' : 'input')
    feedArbitrary(bench)
    bench.echo([100])
    if (calls?.() === 0) throw new Unchecked('no packet reached the protocol')
  },

  'ICMP errors do no harm': bench => {
    const { pair } = bench
    const [node] = pair.nodes
    bench.echo([100])
    const calls = bench.watch(node, 'pathError')
    const invented = bench.envelopes(0).map(one => raw.wrap(one, raw.randomBytes(node.runtime.random, 64)))
    const routers = bench.envelopes(1).map(({ source }) => source)
    pair.doing = 'it got ICMP errors'
    for (const packet of [...bench.sentBy(0).slice(-2), ...invented])
      for (const error of raw.errorsAbout(packet, routers[raw.headersOf(packet).family === 4 ? 0 : 1]!))
        pair.feed(node, error)
    pair.advance(WARM_UP)
    bench.echo([100])
    if (calls?.() === 0) throw new Unchecked('no error reached "pathError"')
  },

  'lack of memory costs packets, not the protocol': bench => {
    const { pair } = bench
    bench.echo([100])
    for (const [i, node] of pair.nodes.entries())
      for (const spare of [0, 1, 2]) {
        const invented = raw.wrap(bench.envelopes(1 - i)[0]!, raw.randomBytes(node.runtime.random, 64))
        const arriving = [...bench.sentBy(1 - i).slice(-2), invented].map(packet => node.messageOf(packet))
        pair.starve(node, spare, () => {
          for (const mp of arriving) node.receive(mp)
          pair.advance(seconds(5))
        })
      }
    pair.advance(WARM_UP)
    bench.echo([100])
  },
}

const SOCKET_RULES: PairRules<ProtocolBench> = {
  'sockets echo datagrams of many sizes, in both families': bench => bench.echo(ECHO_SIZES),
}

/**
 * The rules of `putnext module check` for a protocol from `defineProtocol`. It runs on two nodes, whose link is `eth0`.
 * @param options - `open` has the protocol's options, and `ends` further ones for each node
 */
export const protocolCompliance = (protocol: AnyProtocol, options: TrialEnds = {}): ComplianceCase[] =>
  pairCases(
    { ...RULES, ...('sockets' in protocol.definition && SOCKET_RULES) },
    () => new ProtocolBench(protocol, options),
  )
