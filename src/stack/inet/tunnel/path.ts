/**
 * The way from a tunnel to its remote address. It sends on its own stream of IP, also for UDP: in UDP's queue, the outer
 * packets would wait behind the datagrams that wait for this very tunnel. They do pass the modules
 * between UDP and IP, and change streams below them.
 */
import { formatAddress } from '../../base/address/address.ts'
import { after, type Instant, seconds } from '../../base/time.ts'
import { Timer } from '../../base/timers.ts'
import {
  IPPROTO_UDP,
  IPV4_HEADER_SIZE,
  IPV6_HEADER_SIZE,
  PACKET_BYTES_MAX,
  UDP_CSUM_OFFSET,
  UDP_HEADER_SIZE,
} from '../../base/wire.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import { type Mblk, OFFLOAD_CSUM_NEEDED } from '../../streams/mblk/mblk.ts'
import { linkb, messageBytes, prepend } from '../../streams/mblk/message.ts'
import type { AnyQueue, ModuleInfo } from '../../streams/module.ts'
import { putnext } from '../../streams/putnext.ts'
import { canputnext, getq, Queue, qenable } from '../../streams/queue.ts'
import { Stream } from '../../streams/stream.ts'
import { type InstalledProtocol, protocolHosts } from '../../transport/custom.ts'
import { ERROR_NO_BUFFERS } from '../../transport/path-errors.ts'
import type { OuterPath, OuterSettings, OuterUser } from '../../transport/tunnels.ts'
import * as unit from '../../transport/unitdata.ts'
import type { IpInterface } from '../ip/addresses/interfaces.ts'
import { isOwnAddress } from '../ip/control.ts'
import type { Ip } from '../ip/ip.ts'
import { DEST_INTERFACE, DEST_MTU, MTU_EXPIRES } from '../ip/routing/destinations.ts'
import type { Udp } from '../udp/state.ts'
import { emitUdp } from '../wire/udp.ts'
import { DatagramBatch, PAYLOAD_BYTES_MIN, supportsUdpGso } from './batch.ts'
import { claimText } from './claims.ts'
import { TunnelSource } from './source.ts'

/** Bytes that may wait for the outer link before the driver is stopped. The link's own queue is the long one. */
const WAITING_BYTES = 64 * 1024
/** Bytes that may wait in a module below UDP. A tunnel cannot wait for that module, which may be waiting for it. */
const MODULE_BYTES = 2 * 1024 * 1024
/** In a loop, each tunnel lowers the MTU of the other. If they encrypt, nothing else shows the loop. */
const FALLS_MAX = 8
/** The links of a node that starts come up one by one. A route that is missing after this time is a mistake. */
const ROUTE_WAIT = seconds(10)

/** A queue that no message passes. Its turn on the run queue, which comes before any device's, sends the batch. */
const FLUSHER: ModuleInfo<TunnelPath> = {
  name: 'tunnel',
  hiwat: 0,
  lowat: 0,
  open: q => q.state,
  close: () => {},
  read: { put: putnext },
  write: { put: putnext, service: q => q.state.replaceBatch(null) },
}

export interface PathOwner {
  readonly ip: Ip
  /** Says which routes lead a path into its own link; null if none do. */
  describeLoop(path: TunnelPath): string | null
  /** The tunnels whose path MTU routers have lowered. */
  readonly narrowed: Set<Stream>
  remove(path: TunnelPath): void
}

export class TunnelPath implements OuterPath {
  readonly number: number
  readonly settings: OuterSettings
  readonly user: OuterUser
  private readonly owner: PathOwner
  private readonly stream: Stream
  private readonly source: TunnelSource
  /** The user's protocol that writes the UDP header, on a node that has replaced the built-in one. */
  private readonly ownUdp: InstalledProtocol['format']
  /** The UDP that has the tunnel's port; null directly over IP. */
  private readonly udp: Udp | null
  private readonly batch = new DatagramBatch()
  private readonly flusher: Queue<TunnelPath>
  /** Checks the route from the top of a turn, because a report of the link changes the routes again. */
  private readonly timer = new Timer(() => this.refreshRoute())
  /** The version of the routes for which {@link loop} holds. */
  private version = 0
  private loop: string | null = null
  private out: IpInterface | null = null
  private mtu = 0
  /** Number of times that routers have lowered the path MTU since it was the link's. */
  private mtuReductions = 0
  /** The end of the wait for a first route; null once the path has worked, or that time has passed. */
  private waitsUntil: Instant | null
  private problem: string | null = null

  constructor(owner: PathOwner, number: number, settings: OuterSettings, user: OuterUser) {
    this.number = number
    this.owner = owner
    this.settings = settings
    this.user = user
    this.source = new TunnelSource(owner.ip, settings)
    this.waitsUntil = after(owner.ip.runtime.clock.now(), ROUTE_WAIT)
    const { installed, replace } = protocolHosts.get(owner.ip.runtime)!
    this.ownUdp = settings.port === 0 ? undefined : installed.get(replace.udp ?? '')?.format
    this.udp = settings.port === 0 ? null : (owner.ip.bound[IPPROTO_UDP]!.stream.top.state as unknown as Udp)
    const stream = Stream.open(owner.ip.runtime, 'ip', { name: `${user.stream.name}-outer` })
    this.stream = stream
    stream.bottom.other.hiwat = WAITING_BYTES
    stream.bottom.other.lowat = WAITING_BYTES / 4
    stream.onWritable = () => user.writable()
    this.flusher = new Queue<TunnelPath>(stream, FLUSHER, false, this)
    // IP returns the requests that it refuses, and has counted them.
    stream.onReadable = () => {
      for (let mp = getq(stream.top); mp !== null; mp = getq(stream.top)) freemsg(mp)
    }
    this.checkSoon()
  }

  checkSoon(): void {
    const { timers, clock } = this.owner.ip.runtime
    timers.arm(this.timer, clock.now())
  }

  /** Notes a packet that has arrived for the tunnel. @param local - where its destination begins in IP's words */
  arrived(local: number): void {
    const { words } = this.owner.ip
    if (this.source.recordArrival(words[local]!, words[local + 1]!, words[local + 2]!, words[local + 3]!))
      this.checkSoon()
  }

  /** Checks at once, if a check is due. @returns whether it was */
  checkNow(): boolean {
    const { timers, clock } = this.owner.ip.runtime
    if (!this.timer.armed || this.timer.at > clock.now()) return false
    timers.cancel(this.timer)
    this.refreshRoute()
    return true
  }

  private findLoop(): string | null {
    const { version } = this.owner.ip.destinations
    if (version !== this.version) this.loop = this.owner.describeLoop(this)
    this.version = version
    return this.loop
  }

  private refreshRoute(): void {
    const { ip } = this.owner
    const { remote, local, port } = this.settings
    // A stack that closes takes its routes away before the node closes its links.
    if (!protocolHosts.has(ip.runtime)) return
    if (this.waitsUntil !== null && ip.runtime.clock.now() >= this.waitsUntil)
      this.waitsUntil = this.problem = null
    // Requests may wait for a link that the route has left, and that waits for them.
    if (this.stream.bottom.other.first !== null) qenable(this.stream.bottom.other)
    const loop = this.findLoop()
    // The carrier stays as it is. Without it the route would be unusable, the loop gone, and the carrier back.
    if (loop !== null) return this.report('tunnel.loop', loop)
    const hasSource = this.source.update()
    const { table } = ip.destinations
    const at = ip.destinations.find(...remote.words, 0)
    const [out, expires] = [ip.interfaces[table[at + DEST_INTERFACE]!] ?? null, table[at + MTU_EXPIRES]!]
    this.out = out
    const mtu = Math.min(table[at + DEST_MTU]!, PACKET_BYTES_MAX)
    this.mtuReductions = expires === 0 ? 0 : this.mtuReductions + (mtu < this.mtu ? 1 : 0)
    this.mtu = mtu
    if (expires === 0) this.owner.narrowed.delete(this.user.stream)
    else this.owner.narrowed.add(this.user.stream)
    if (expires !== 0) ip.runtime.timers.arm(this.timer, after(ip.now(), seconds(expires - ip.nowSeconds())))
    const to = formatAddress(remote)
    if (isOwnAddress(ip, remote))
      this.report(
        'tunnel.loop',
        `its remote address ${to} is this node's own, so its packets come back: give "remote" the address of the other end`,
      )
    else if (out === null) this.report('tunnel.no-route', `no route leads to its remote address ${to}`)
    else if (!hasSource) {
      const source =
        local === null ? `no address to send to ${to} from` : `no address ${formatAddress(local)}`
      this.report('tunnel.no-route', `this node has ${source}`)
    } else if (this.mtuReductions >= FALLS_MAX)
      this.report(
        'tunnel.loop',
        `the path MTU to ${to} over ${out.name} has fallen repeatedly, as it does when packets loop: ` +
          `check that no other node routes ${to} into a tunnel that leads back here`,
      )
    else this.problem = null
    if (out !== null && hasSource) this.waitsUntil = null
    if (this.waitsUntil !== null) ip.runtime.timers.arm(this.timer, this.waitsUntil)
    const headers = (remote.family === 4 ? IPV4_HEADER_SIZE : IPV6_HEADER_SIZE) + (port && UDP_HEADER_SIZE)
    this.user.changed(out !== null && hasSource, out === null ? 0 : Math.max(1, this.mtu - headers))
  }

  private report(event: string, problem: string): void {
    const level = event === 'tunnel.no-route' && this.waitsUntil !== null ? 'info' : 'warn'
    if (problem !== this.problem)
      this.owner.ip.runtime.event(level, event, `${this.user.stream.name}: ${problem}`)
    this.problem = problem
  }

  /** The write queue of the first module between UDP and IP, if there is one. */
  private get module(): AnyQueue | null {
    const lower = this.udp?.lower ?? null
    return lower === null || lower.next === lower.stream.bottom.other ? null : lower.next
  }

  get room(): OuterPath['room'] {
    const { top, bottom } = this.stream
    const waiting = this.module?.forward
    if (waiting !== undefined && waiting.bytes > waiting.hiwat + MODULE_BYTES) return 'overrun'
    if (canputnext(top.other)) return 'free'
    return bottom.other.bytes < 4 * WAITING_BYTES ? 'full' : 'overrun'
  }

  send(mp: Mblk, flow: number, ecn: number): string | null {
    if (this.findLoop() !== null) {
      this.owner.ip.counters['tunnel-loop']++
      freemsg(mp)
      return 'dropped-loop'
    }
    const { arena, words } = this.owner.ip
    const { remote, port, protocol } = this.settings
    const local = this.source.address
    mp.offload = mp.gsoSize = 0
    if (this.batch.add(mp, this.sourcePort(flow), ecn)) {
      this.udp!.counters['datagrams-out']++
      return null
    }
    const startsBatch = this.mayBatch && messageBytes(mp) >= PAYLOAD_BYTES_MIN
    if (!startsBatch) this.replaceBatch(null)
    const data = port === 0 || this.ownUdp !== undefined ? mp : this.withUdpHeader(mp, flow)
    const request = data === null ? null : unit.allocUnitdata(arena, unit.UNITDATA_REQ)
    if (request === null || data === null) {
      if (data !== null) freemsg(data)
      this.owner.ip.counters['no-buffers']++
      return 'dropped-no-buffers'
    }
    const at = unit.unitdataAt(request)
    words[at + unit.FAMILY] = remote.family
    words[at + unit.PROTOCOL] = protocol
    words[at + unit.TRAFFIC_CLASS] = ecn
    // The link's MTU follows the path only if routers report it. And packets that loop grow until they are dropped.
    words[at + unit.FLAGS] = unit.UD_DONT_FRAGMENT
    for (let i = 0; i < 4; i++) {
      words[at + unit.REMOTE + i] = remote.words[i]!
      if (local !== null) words[at + unit.LOCAL + i] = local.words[i]!
    }
    if (port !== 0) {
      words[at + unit.REMOTE_PORT] = port
      words[at + unit.LOCAL_PORT] = this.sourcePort(flow)
    }
    linkb(request, data)
    const error = this.ownUdp?.addHeader(request) ?? 0
    if (error !== 0) {
      freemsg(request)
      if (error === ERROR_NO_BUFFERS) this.owner.ip.counters['no-buffers']++
      return error === ERROR_NO_BUFFERS ? 'dropped-no-buffers' : 'dropped-udp-failed'
    }
    if (this.udp !== null) this.udp.counters['datagrams-out']++
    if (startsBatch) this.replaceBatch(request)
    else if (this.module === null) this.toIp(request)
    else {
      words[at + unit.FLAGS]! |= unit.UD_TUNNEL
      words[at + unit.TAG] = this.number
      putnext(this.udp!.lower!, request)
    }
    return null
  }

  /** Filters and modules must see each datagram, and a simulation must give the results of single packets. */
  private get mayBatch(): boolean {
    const { filter, runtime } = this.owner.ip
    if (this.udp === null || this.ownUdp !== undefined || this.module !== null) return false
    return runtime.processorUsage !== null && filter === null && this.out !== null && supportsUdpGso(this.out)
  }

  /**
   * Sends the datagrams that wait.
   * @param request - consumed: the first datagram of the next batch, or null
   */
  replaceBatch(request: Mblk | null): void {
    const before = this.batch.replace(request)
    if (request !== null) qenable(this.flusher)
    if (before === null) return
    if (this.stream.isClosed) freemsg(before)
    else this.toIp(before)
  }

  /** @param request - consumed */
  toIp(request: Mblk): void {
    putnext(this.stream.top.other, request)
  }

  private sourcePort(flow: number): number {
    const { sourcePorts } = this.settings
    return sourcePorts[0] + ((flow >>> 2) % (sourcePorts[1] - sourcePorts[0] + 1))
  }

  /** @param mp - consumed */
  private withUdpHeader(mp: Mblk, flow: number): Mblk | null {
    const length = UDP_HEADER_SIZE + messageBytes(mp)
    const data = prepend(mp, UDP_HEADER_SIZE)
    if (data === null) return null
    emitUdp(data.dblk.bytes, data.rptr, this.sourcePort(flow), this.settings.port, length, 0)
    data.offload = OFFLOAD_CSUM_NEEDED
    data.csumStart = 0
    data.csumOffset = UDP_CSUM_OFFSET
    return data
  }

  describe(): object {
    const { settings, source, out, mtu, problem } = this
    return {
      over: claimText(settings),
      remote: formatAddress(settings.remote),
      ...(source.address !== null && { local: formatAddress(source.address) }),
      ...(settings.key.bytes > 0 && { key: settings.key.value }),
      ...(out !== null && { link: out.name, pathMtu: mtu }),
      ...(problem !== null && { problem }),
    }
  }

  close(): void {
    this.owner.ip.runtime.timers.cancel(this.timer)
    this.replaceBatch(null)
    this.stream.close()
    this.owner.remove(this)
  }
}
