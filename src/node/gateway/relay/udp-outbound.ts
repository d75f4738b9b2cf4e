/** A flow that the guest began: its verdict, its connected socket on the host, and the errors that come back. */
import { formatV4Word, parseAddress } from '../../../stack/base/address/address.ts'
import { ERRNO } from '../../../stack/host/host-error.ts'
import { SOCK_DGRAM } from '../../../stack/host/socket-calls.ts'
import { errorOfIcmp4, errorOfIcmp6, icmpOfError } from '../../../stack/inet/foreign.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { M_DATA } from '../../../stack/streams/mblk/types.ts'
import { builtIn } from '../../../stack/streams/module.ts'
import { putnext } from '../../../stack/streams/putnext.ts'
import { canputnext } from '../../../stack/streams/queue.ts'
import { Stream } from '../../../stack/streams/stream.ts'
import * as path from '../../../stack/transport/path-errors.ts'
import { FAMILY, LOCAL, LOCAL_PORT, REMOTE_PORT } from '../../../stack/transport/unitdata.ts'
import type { FlowModule, FlowVerdict, GatewayFlow } from '../types.ts'
import { HOST_ICMP, HOST_MTU, READS_MAX, RECEIVE_ERRORS } from './host-datagrams.ts'
import { FAILED, READABLE } from './host-sockets.ts'
import { type DatagramContext, RelayedFlow } from './udp-flow.ts'
import { familyAt, icmpErrorFor, isRoutable, withUdp } from './udp-packets.ts'

/** Bounds of the datagrams that wait for verdicts: their number in one flow, and their blocks' bytes in all. */
const WAITING_MAX = 64
const WAITING_BYTES_MAX = 8 << 20
/** Idle time that ends a flow of single questions, or one that did not pass, in s. */
const SHORT_LIFETIME_SECONDS = 30
/** Errors for a failed `connect` or `send`. With any other errno the datagram is lost, as in a full queue. */
const ERRORS = new Map([
  [ERRNO.ENETUNREACH, path.ERROR_NET_UNREACHABLE],
  [ERRNO.EAFNOSUPPORT, path.ERROR_NET_UNREACHABLE],
  [ERRNO.EADDRNOTAVAIL, path.ERROR_NET_UNREACHABLE],
  [ERRNO.EHOSTUNREACH, path.ERROR_HOST_UNREACHABLE],
  [ERRNO.EACCES, path.ERROR_PROHIBITED],
  [ERRNO.EPERM, path.ERROR_PROHIBITED],
  [ERRNO.EMFILE, path.ERROR_PORT_UNREACHABLE],
])

function heldBytes(data: Mblk): number {
  let bytes = 0
  for (let bp: Mblk | null = data; bp !== null; bp = bp.cont)
    bytes += bp.dblk.sizeClass?.blockBytes ?? bp.bytes.length
  return bytes
}

export class OutboundFlow extends RelayedFlow {
  protected readonly flow: GatewayFlow
  protected readonly refusal: number = path.ERROR_PORT_UNREACHABLE
  protected verdict: FlowVerdict | null = null
  private readonly waiting: { data: Mblk; hopLimit: number; trafficClass: number; mayFragment: boolean }[] =
    []
  /** Stream of the verdict's modules, with the guest below and the host above. */
  private modules: Stream | null = null
  private isRedirected = false
  private socketFragments = true

  constructor(shared: DatagramContext, tuple: Int32Array, flow: GatewayFlow) {
    super(shared, tuple)
    this.flow = flow
  }

  decide(): void {
    const verdict = this.shared.gateway.decide(this.flow)
    if (verdict instanceof Promise) void verdict.then(late => this.settle(late))
    else this.settle(verdict)
  }

  /** Only the first verdict counts. */
  settle(verdict: FlowVerdict): void {
    if (this.verdict !== null) return
    this.verdict = verdict
    if (verdict.action !== 'pass' || [0, 53].includes(this.flow.port))
      this.lifetimeSeconds = SHORT_LIFETIME_SECONDS
    if (verdict.action === 'pass') {
      this.ends.set(parseAddress(verdict.address)!.words)
      this.isRedirected = verdict.address !== this.flow.address
      if (verdict.modules.length > 0) this.plumb(verdict.modules)
    }
    for (const { data, hopLimit, trafficClass, mayFragment } of this.waiting.splice(0)) {
      this.hopLimit = hopLimit
      this.trafficClass = trafficClass
      this.mayFragment = mayFragment
      this.shared.waitingBytes -= heldBytes(data)
      this.fromGuest(data)
    }
  }

  private plumb(modules: readonly FlowModule[]): void {
    const { gateway } = this.shared
    const put = (_: unknown, mp: Mblk): void => (mp.type === M_DATA ? this.toGuest(mp, 0, 0) : freemsg(mp))
    const driver = builtIn({
      name: 'udp-flow',
      driver: true,
      hiwat: 256 * 1024,
      lowat: 64 * 1024,
      open: () => null,
      close: () => {},
      read: { put: putnext },
      write: { put },
    } as const)
    const stream = Stream.open(gateway.node.runtime, driver)
    const fail = (error: unknown): void => {
      gateway.report(error, this.flow)
      this.close()
      this.verdict = { action: 'refuse' }
    }
    this.modules = stream
    stream.onDown = () => fail(stream.poll().error ?? new Error('a module hung up'))
    stream.onReadable = () => {
      while (stream.topNow.first !== null) {
        const mp = stream.getmsg()!
        if (mp.type === M_DATA) this.toHost(mp)
        else freemsg(mp)
      }
    }
    try {
      for (const { module, options, onFault } of modules.toReversed()) stream.push(module, options, onFault)
    } catch (error) {
      fail(error)
    }
  }

  override fromGuest(data: Mblk): void {
    const { shared, verdict, modules } = this
    if (verdict === null) {
      if (this.waiting.length === WAITING_MAX || shared.waitingBytes >= WAITING_BYTES_MAX)
        return this.drop(data, 'waiting-full')
      shared.waitingBytes += heldBytes(data)
      this.waiting.push({
        data,
        hopLimit: this.hopLimit,
        trafficClass: this.trafficClass,
        mayFragment: this.mayFragment,
      })
    } else if (verdict.action === 'drop') this.drop(data, 'dropped')
    else if (verdict.action !== 'pass') {
      shared.counters.refused++
      this.sendIcmpError(data, this.refusal, false)
    } else if (modules === null) this.toHost(data)
    else if (canputnext(modules.bottom)) putnext(modules.bottom, data)
    else this.drop(data, 'send-failed')
  }

  override fromHost(data: Mblk): void {
    const { modules } = this
    if (modules === null) return super.fromHost(data)
    this.idleSeconds = 0
    const { error, hangup } = modules.top.state
    if (error !== null || hangup || !modules.putmsg(data)) this.drop(data, 'guest-full')
  }

  protected toHost(data: Mblk): void {
    let sent = this.fd < 0 ? this.connect() : 0
    if (sent === 0 && this.mayFragment !== this.socketFragments) this.syncFragmentation()
    if (sent === 0) sent = this.send(data)
    // An ICMP error about an earlier datagram fails one call, and also waits in the error queue.
    if (sent < 0 && this.fd >= 0) sent = this.send(data)
    if (sent >= 0) return this.drop(data, 'datagrams-out')
    this.shared.counters['send-failed']++
    if (sent === -ERRNO.EMSGSIZE) return this.sendTooBig(data)
    // The socket keeps its source address, which the host may have lost with a change of network.
    if (sent === -ERRNO.ENETUNREACH) this.disconnect()
    this.sendIcmpError(data, ERRORS.get(-sent) ?? 0, false)
  }

  /** A module or the other family changes a packet's size, so the host's MTU would mislead the program. */
  private syncFragmentation(): void {
    this.socketFragments = this.mayFragment
    if (this.modules === null && familyAt(this.ends, 0) === this.tuple[FAMILY])
      this.shared.host.allowFragments(this.fd, this.mayFragment)
  }

  private sendTooBig(data: Mblk): void {
    const { host } = this.shared
    let mtu = 0
    for (let quoted = host.receive(this.fd, true); quoted !== null; quoted = host.receive(this.fd, true)) {
      if (host.words[HOST_ICMP] === 0) mtu = host.words[HOST_MTU]!
      this.errorFromHost(quoted)
    }
    host.words[HOST_MTU] = mtu
    this.sendIcmpError(data, mtu === 0 ? 0 : path.ERROR_TOO_BIG, false)
  }

  /** @returns 0 or `-errno` */
  private connect(): number {
    const { sockets, host } = this.shared
    if (this.verdict?.action !== 'pass') return -ERRNO.EPERM
    const family = familyAt(this.ends, 0)
    // The verdict may have an IPv4 address in its mapped form.
    const address = family === 4 ? formatV4Word(this.ends[3]!) : this.verdict.address
    this.fd = this.open(family)
    if (this.fd < 0) return this.fd
    host.prepare(this.fd, RECEIVE_ERRORS)
    this.socketFragments = true
    const result =
      sockets.calls.socketConnect(this.fd, address, this.verdict.port) ||
      sockets.watch(this.fd, this, READABLE)
    if (result < 0) this.disconnect()
    return result
  }

  protected open(family: 4 | 6): number {
    return this.shared.sockets.calls.socketOpen(family, SOCK_DGRAM, 0)
  }

  ready(events: number): void {
    const { host, sockets } = this.shared
    const isError = (events & FAILED) !== 0
    // An error that found the queue full is only in SO_ERROR, and would keep the socket ready.
    if (isError) sockets.calls.socketError(this.fd)
    for (let i = 0; i < READS_MAX && this.fd >= 0; i++) {
      const data = host.receive(this.fd, isError)
      if (data === null) return
      if (isError) this.errorFromHost(data)
      else this.fromHost(data)
    }
  }

  protected errorFromHost(quoted: Mblk): void {
    const kind = this.shared.host.words[HOST_ICMP]!
    const errorOf = familyAt(this.ends, 0) === 4 ? errorOfIcmp4 : errorOfIcmp6
    this.sendIcmpError(quoted, errorOf(kind >> 8, kind & 0xff), true)
  }

  /** Gives a message the transport header with which the guest sent it. */
  protected asSent(data: Mblk): Mblk | null {
    return withUdp(data, this.tuple[REMOTE_PORT]!, this.tuple[LOCAL_PORT]!)
  }

  /** Sends an ICMP error: from its real sender if the guest can see that address, otherwise from the gateway. */
  protected sendIcmpError(data: Mblk, error: number, isReceived: boolean): void {
    const { words } = this.shared.host
    if (icmpOfError(this.tuple[FAMILY]!, error) === 0) return freemsg(data)
    const sent = this.asSent(data)
    const mp =
      sent && icmpErrorFor(sent, this.tuple, error, error === path.ERROR_TOO_BIG ? words[HOST_MTU]! : 0)
    const keepsSender = isReceived && !this.isRedirected && isRoutable(words)
    for (let i = 0; i < 4 && mp !== null; i++)
      mp.dblk.arena.words[(mp.rptr >> 2) + LOCAL + i] = keepsSender ? words[i]! : 0
    this.request(mp, 'errors-in')
  }

  private disconnect(): void {
    if (this.fd >= 0) this.shared.sockets.close(this.fd)
    this.fd = -1
  }

  override close(): void {
    this.settle({ action: 'drop' })
    this.modules?.close()
    this.disconnect()
  }
}
