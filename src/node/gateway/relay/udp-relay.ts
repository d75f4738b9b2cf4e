/**
 * The table of UDP and ping flows: it finds each datagram's flow, begins new ones and ends idle ones.
 *
 * The counter group is `gateway-udp`. Flows of ping and DNS, and those that were not passed, are idle after 30 s
 * (`expired`). Datagrams are dropped in these cases:
 *
 * - 64 datagrams wait for a flow's decision, or 8 MiB for all flows (`waiting-full`).
 * - 1 MiB is queued for the program (`guest-full`), or the host's send buffer is full (`send-failed`).
 */

import { formatAddress } from '../../../stack/base/address/address.ts'
import { IPPROTO_UDP } from '../../../stack/base/wire.ts'
import { localhostAlias } from '../../../stack/host/guest/subnets.ts'
import { enableForeignAddresses, type ForeignAddresses } from '../../../stack/inet/foreign.ts'
import { REC_OWN, REC_PORTS, TupleTable } from '../../../stack/inet/tcp/tables/tuple-table.ts'
import { icmpIdentifier } from '../../../stack/inet/wire/icmp.ts'
import { localOf, remoteOf, UdpEndpoint } from '../../../stack/socket/endpoint.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { unlinkb } from '../../../stack/streams/mblk/message.ts'
import { Stream } from '../../../stack/streams/stream.ts'
import { takeQueued } from '../../../stack/streams/stream-head.ts'
import * as unit from '../../../stack/transport/unitdata.ts'
import type { InetNetwork } from '../../network/inet-network.ts'
import type { GatewayContext, GatewayFlow, GatewayPart } from '../types.ts'
import { HostDatagrams } from './host-datagrams.ts'
import { HostSockets } from './host-sockets.ts'
import { PingFlow } from './ping.ts'
import { NodePingFlow, NodeUdpFlow } from './through-flows.ts'
import { DATAGRAM_COUNTERS, type DatagramContext, type RelayedFlow } from './udp-flow.ts'
import { OutboundFlow } from './udp-outbound.ts'
import { TUPLE_WORDS } from './udp-packets.ts'

const SWEEP_SECONDS = 5

const portsAt = (words: Int32Array, at: number): number =>
  (words[at + unit.LOCAL_PORT]! << 16) | words[at + unit.REMOTE_PORT]!

class RelayedFlows extends TupleTable {
  private readonly flows = new Map<number, RelayedFlow>()

  get(words: Int32Array, at: number): RelayedFlow | undefined {
    return this.flows.get(this.find(words, at, portsAt(words, at)))
  }

  add(flow: RelayedFlow): void {
    const at = this.allocate()
    this.words.set(flow.tuple.subarray(unit.REMOTE), at)
    this.words[at + REC_PORTS] = portsAt(flow.tuple, 0)
    this.insert(at)
    this.flows.set(at, flow)
  }

  /** Lets time pass. @returns the number of flows that ended */
  age(seconds: number): number {
    const before = this.size
    for (const [at, flow] of this.flows) {
      flow.idleSeconds += seconds
      if (flow.idleSeconds <= flow.lifetimeSeconds) continue
      this.release(at)
      this.flows.delete(at)
      flow.close()
    }
    return before - this.size
  }
}

export class UdpRelay implements GatewayPart, DatagramContext {
  readonly counters: DatagramContext['counters']
  readonly gateway: GatewayContext
  readonly sockets: HostSockets
  readonly host: HostDatagrams
  readonly foreign: ForeignAddresses
  readonly ip: Stream
  /** Each direction has its own table, so that clients outside cannot use up the guest's flows. */
  readonly inbound: RelayedFlows
  readonly outbound: RelayedFlows
  waitingBytes = 0
  private readonly endpoint: UdpEndpoint
  private sweep: NodeJS.Timeout | null

  constructor(gateway: GatewayContext) {
    const { runtime, loop, network } = gateway.node
    this.gateway = gateway
    this.counters = runtime.drops.counters(DATAGRAM_COUNTERS, 'gateway')
    this.sockets = HostSockets.acquire(loop)
    this.host = new HostDatagrams(this.sockets, runtime.arena, this.counters)
    this.inbound = new RelayedFlows(REC_OWN, runtime.identity.int32())
    this.outbound = new RelayedFlows(REC_OWN, runtime.identity.int32())
    this.ip = Stream.open(runtime, 'ip', { name: 'ip-gateway' })
    // IP returns the requests that it refuses, and counts them.
    this.ip.onReadable = () => {
      for (let mp = takeQueued(this.ip.topNow); mp !== null; mp = takeQueued(this.ip.topNow)) freemsg(mp)
    }
    const options = { family: 6, bind: { port: 0 }, receiveBytes: 4 << 20, service: null } as const
    this.endpoint = UdpEndpoint.open(runtime, options, 'udp-gateway')
    this.endpoint.stream.release()
    this.endpoint.onMessage = mp => this.fromGuest(mp)
    this.foreign = enableForeignAddresses((network as InetNetwork).stack)
    this.foreign.narrowLinks([...gateway.guestAddresses, ...gateway.addresses.map(localhostAlias)])
    this.foreign.bindAllPorts(this.endpoint.stream)
    this.sweep = setInterval(() => this.age(SWEEP_SECONDS), 1000 * SWEEP_SECONDS).unref()
  }

  private fromGuest(mp: Mblk): void {
    const { words } = mp.dblk.arena
    const at = mp.rptr >> 2
    const data = unlinkb(mp)!
    // A ping's tuple has the destination port 0, which UDP never delivers.
    if (words[at + unit.PROTOCOL] !== IPPROTO_UDP)
      words[at + unit.REMOTE_PORT] = icmpIdentifier(data.bytes, data.rptr)
    if ((words[at + unit.FLAGS]! & unit.UD_NOT_UNICAST) !== 0) {
      this.counters['not-unicast']++
      freemsg(data)
    } else {
      const flow = this.outbound.get(words, at) ?? this.inbound.get(words, at) ?? this.openFlow(mp)
      flow.idleSeconds = 0
      flow.hopLimit = words[at + unit.HOP_LIMIT] || 1
      flow.trafficClass = words[at + unit.TRAFFIC_CLASS]!
      flow.mayFragment = (words[at + unit.FLAGS]! & unit.UD_MAY_FRAGMENT) !== 0
      flow.fromGuest(data)
    }
    freemsg(mp)
  }

  private openFlow(mp: Mblk): OutboundFlow {
    const tuple = mp.dblk.arena.words.slice(mp.rptr >> 2, (mp.rptr >> 2) + TUPLE_WORDS)
    const requested: GatewayFlow = {
      protocol: tuple[unit.PROTOCOL] === IPPROTO_UDP ? 'udp' : 'icmp',
      address: formatAddress(localOf(mp)),
      port: tuple[unit.LOCAL_PORT]!,
      sourceAddress: formatAddress(remoteOf(mp)),
      sourcePort: tuple[unit.REMOTE_PORT]!,
    }
    const [Udp, Ping] = this.gateway.options.outside ? [NodeUdpFlow, NodePingFlow] : [OutboundFlow, PingFlow]
    const flow = new (requested.protocol === 'udp' ? Udp : Ping)(this, tuple, requested)
    if (this.admit(this.outbound, flow)) flow.decide()
    else flow.settle({ action: 'refuse' })
    return flow
  }

  /** @returns false if the table is full */
  admit(table: RelayedFlows, flow: RelayedFlow): boolean {
    const hasRoom = table.size < this.gateway.limits.udpFlows
    this.counters[hasRoom ? 'flows' : 'flows-full']++
    if (hasRoom) table.add(flow)
    else
      this.gateway.warnOnce(
        'gateway.full',
        `the gateway refuses UDP and ping, because ${table.size} flows are open (limits.udpFlows, or --limit)`,
      )
    return hasRoom
  }

  private age(seconds: number): void {
    this.counters.expired += this.inbound.age(seconds) + this.outbound.age(seconds)
  }

  close(): void {
    if (this.sweep === null) return
    clearInterval(this.sweep)
    this.sweep = null
    this.outbound.age(Number.POSITIVE_INFINITY)
    this.endpoint.close()
    this.ip.close()
    this.sockets.release()
  }
}
