/** Two nodes that run a user's protocol without connections. */
import type { TrialEnds } from '../../../node/links/trial-link.ts'
import { formatAddress, isMulticast } from '../../../stack/base/address/address.ts'
import { assert } from '../../../stack/base/errors.ts'
import { seconds } from '../../../stack/base/time.ts'
import { errorLocation } from '../../../stack/base/user-code.ts'
import { IPPROTO_UDP } from '../../../stack/base/wire.ts'
import type { Installable } from '../../../stack/inet/custom/define.ts'
import { replacementBy } from '../../../stack/inet/custom/replacement.ts'
import type { ProtocolDefinition } from '../../../stack/inet/custom/types.ts'
import { takeSnapshot } from '../../../stack/packet/verify/snapshot.ts'
import { destination, UdpEndpoint } from '../../../stack/socket/endpoint.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { protocolHosts } from '../../../stack/transport/custom.ts'
import { NodePair } from './node-pair.ts'
import * as raw from './raw-packets.ts'
import type { TrialNode } from './trial-node.ts'

/** The result of `defineProtocol`, with or without sockets. */
export type AnyProtocol = Installable<'protocol', Pick<ProtocolDefinition, 'name' | 'over'>>

/** Time in which a protocol with timers is expected to send something. */
export const WARM_UP = seconds(15)
export const SOCKET_PORT = 40_007
/** The port's calls whose last line the reports name. */
const TRACED = ['send', 'addRoute'] as const

export class ProtocolBench {
  readonly pair: NodePair
  readonly protocol: AnyProtocol
  readonly hasSockets: boolean
  readonly ends: TrialEnds
  /** Number of the protocol's own packets on the cable, by family. */
  readonly packets = { 4: 0, 6: 0 }
  private readonly lastCalls = new Map<string, object>()
  private readonly number: number
  private readonly port: number | null
  /** Number of packets that each node's first version has received. */
  private readonly inputs: ((() => number) | null)[] = []

  /** @param isAlone - the nodes never hear each other */
  constructor(protocol: AnyProtocol, ends: TrialEnds, isAlone = false) {
    const { definition } = protocol
    const { over } = definition
    this.protocol = protocol
    this.ends = ends
    this.hasSockets = 'sockets' in definition
    this.number = 'ip' in over ? over.ip : IPPROTO_UDP
    this.port = 'udp' in over ? over.udp : null
    this.pair = new NodePair(ends, false, { replace: replacementBy(definition) })
    this.pair.isCut = isAlone
    this.pair.onPacket = packet => {
      if (this.isOwn(packet)) this.packets[raw.parseHeaders(packet).family as 4 | 6]++
    }
    this.pair.start((node, i) => {
      this.install(node, i)
      this.inputs[i] = this.watch(node, this.hasSockets ? 'read' : 'input')
    }, true)
    this.pair.advance(WARM_UP)
  }

  private install({ runtime }: TrialNode, index: number): void {
    this.protocol.install(runtime, { options: this.pair.options[index] as object })
    const { port } = protocolHosts.get(runtime)!.installed.get(this.protocol.name)!
    for (const name of port ? TRACED : []) {
      const call = Reflect.get(port!, name)
      const traced = (...all: unknown[]): unknown => {
        const error = new Error()
        Error.captureStackTrace(error, traced)
        // A route without a next hop, such as a blackhole, was not learnt from the neighbour.
        if (name === 'send' || Object.hasOwn(Object(all[0]), 'via')) this.lastCalls.set(name, error)
        return call(...all)
      }
      Reflect.set(port!, name, traced)
    }
  }

  /** The line of the protocol's last such call, or else that of its definition. */
  locationOf(call: (typeof TRACED)[number]): string | null {
    return errorLocation(this.protocol.definition, this.lastCalls.get(call))
  }

  /** The protocol's routes through a next hop on both nodes, as text. */
  routes(): string[] {
    return this.pair.nodes.flatMap(({ stack }, i) =>
      stack
        .describeRoutes()
        .filter(({ owner, gateway }) => owner === this.protocol.name && gateway !== undefined)
        .map(({ prefix }) => `the ${i === 0 ? 'first' : 'second'} node's route to ${prefix}`),
    )
  }

  reload(): void {
    const { pair } = this
    for (const [i, node] of pair.nodes.entries()) pair.open(node, () => this.install(node, i))
    pair.advance(WARM_UP)
  }

  /** @returns a note if one node has sent packets, and the other's protocol has got none */
  undeliveredNote(): string {
    const from = [0, 1].find(i => this.sentBy(i).length > 0 && this.inputs[1 - i]?.() === 0)
    if (from === undefined) return ''
    const address = raw.decodeAddress(this.unwrap(this.sentBy(from).at(-1)!).envelope.destination)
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
    return this.pair.sent[index]!.filter(packet => this.isOwn(packet))
  }

  /** A protocol over UDP may choose another source port, as BFD does. */
  private isOwn(packet: Buffer): boolean {
    const { protocol, isFragment, sourcePort, destinationPort } = raw.parseHeaders(packet)
    const hasPort = this.port === null || this.port === sourcePort || this.port === destinationPort
    return protocol === this.number && !isFragment && hasPort
  }

  /** A packet's envelope from one node to the other: for IPv4, for IPv6, and between their link-local addresses. */
  envelopes(from: number): raw.PacketEnvelope[] {
    const [own, peer] = [from, 1 - from].map(i => [
      ...this.pair.nodes[i]!.addresses,
      this.pair.nodes[i]!.linkLocal,
    ])
    return own!.map((source, i) => ({
      source: raw.addressBytes(source),
      destination: raw.addressBytes(peer![i]!),
      protocol: this.number,
      ports: this.port === null ? null : [this.port, this.port],
    }))
  }

  /** Echoes datagrams of these sizes to each address, if the protocol has sockets. They stay open. */
  echo(sizes: readonly number[]): void {
    if (!this.hasSockets) return
    const { pair } = this
    const [near, far] = pair.nodes
    const [client, server] = (this.sockets ??= this.openSockets())
    const replies: Buffer[] = []
    server.onMessage = mp => server.reply(mp) || freemsg(mp)
    client.onMessage = mp => {
      replies.push(mp.cont === null ? Buffer.alloc(0) : takeSnapshot(mp.cont).bytes)
      freemsg(mp)
    }
    for (const address of [...far.addresses, `${far.linkLocal}%eth0`])
      for (const size of sizes) {
        const payload = raw.randomBytes(near.runtime.random, size)
        const description = `a datagram of ${size} bytes to ${address}`
        pair.activity = `it echoed ${description}`
        replies.length = 0
        client.sendTo(size === 0 ? null : near.toMessage(payload), destination(address, SOCKET_PORT))
        pair.advance(seconds(1))
        assert(replies.length === 1, `${description} came back ${replies.length} times`)
        assert(
          replies[0]!.equals(payload),
          `${description} came back changed, with ${replies[0]!.length} bytes`,
        )
      }
    pair.activity = ''
  }

  /** The sockets of the first and the second node, once {@link echo} has opened them. */
  sockets: [UdpEndpoint, UdpEndpoint] | undefined

  private openSockets(): [UdpEndpoint, UdpEndpoint] {
    return this.pair.nodes.map(({ runtime }) => {
      const socket = UdpEndpoint.open(runtime, { protocol: this.protocol.name, bind: { port: SOCKET_PORT } })
      this.pair.closers.push(() => socket.close())
      return socket
    }) as [UdpEndpoint, UdpEndpoint]
  }
}
