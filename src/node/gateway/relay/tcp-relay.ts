/**
 * Answers each SYN only after the verdict and the host's connect(2), so the program gets the host's own result.
 *
 * It reads only as much from a server as fits in the program's receive window, and copies only after small reads, which
 * TCP merges. A server's urgent byte is not relayed. The counter group is `gateway-tcp`, and these bounds apply:
 *
 * - Stalled uploads move to the heap once 40% of the blocks are in use. At 256 MiB (`parked-bytes`), all windows
 *   shrink.
 * - A reset waits 5 s for stalled data that was sent before it, and then discards that data.
 * - A server gets a reset if it keeps a connection open for about two minutes after the program has closed it.
 */

import { type CountersOf, declareCounters, TALLY } from '../../../stack/base/counters.ts'
import { ERRNO } from '../../../stack/host/host-error.ts'
import { SOCK_STREAM } from '../../../stack/host/socket-calls.ts'
import { enableForeignAddresses, type HeldSyn, type UnreachableKind } from '../../../stack/inet/foreign.ts'
import { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import type { InetNetwork } from '../../network/inet-network.ts'
import { GATEWAY_FULL } from '../counters.ts'
import type { FlowModule, FlowVerdict, GatewayContext, GatewayFlow, GatewayPart } from '../types.ts'
import { EDGE_TRIGGERED, HostSockets, PEER_CLOSED, READABLE, URGENT, WRITABLE } from './host-sockets.ts'
import { type JoinHost, TcpJoin } from './tcp-join.ts'

const COUNTERS = declareCounters({
  'bytes-in': TALLY,
  'bytes-out': TALLY,
  'parked-bytes': TALLY,
  resets: TALLY,
  'no-blocks': TALLY,
  'connections-full': GATEWAY_FULL,
  'no-descriptors': GATEWAY_FULL,
})

const SOL_TCP = 6
const TCP_NODELAY = 1
const SWEEP_MS = 60_000
const BEFORE_FIN: readonly unknown[] = ['ESTABLISHED', 'FIN-WAIT-1', 'FIN-WAIT-2']
/** The sender's kernel has applied Nagle's algorithm already, if its program wants that. */
const SETTINGS = { noDelay: true, troubleReports: false }

const UNREACHABLE = new Map<number, UnreachableKind>([
  [ERRNO.ENETUNREACH, 'net'],
  [ERRNO.EAFNOSUPPORT, 'net'],
  [ERRNO.EADDRNOTAVAIL, 'net'],
  [ERRNO.EHOSTUNREACH, 'host'],
  [ERRNO.EACCES, 'prohibited'],
  [ERRNO.EPERM, 'prohibited'],
])

const notListening = (port: number): string =>
  `a client was reset: the program does not listen on port ${port}, or only on its own localhost. ` +
  'For a published port it must listen on 0.0.0.0 or ::'

export class TcpRelay implements GatewayPart {
  broken = 0
  private readonly context: GatewayContext
  private readonly counts: CountersOf<typeof COUNTERS>
  private readonly host: JoinHost
  private readonly joins = new Set<TcpJoin>()
  /** Connections that mocks have taken over. Closed ones leave when the set is counted. */
  private readonly served = new Set<TcpConnection>()
  private readonly syns: Pick<GatewayPart, 'counters' | 'close'>
  private readonly sweep: NodeJS.Timeout
  /** Connections on which the program's kernel was still sending at the last `countCutOff`. */
  private sending: readonly TcpConnection[] = []
  private isClosed = false

  constructor(context: GatewayContext) {
    this.counts = context.node.runtime.drops.counters(COUNTERS, 'gateway')
    const { node, limits } = context
    this.context = context
    this.syns = enableForeignAddresses((node.network as InetNetwork).stack).listen(syn => this.decide(syn), {
      heldMax: limits.waitingSyns,
      onFull: () =>
        this.warnFull(`${limits.waitingSyns} attempts wait for an answer (limits.waitingSyns, or --limit)`),
      settings: SETTINGS,
    })
    this.host = {
      sockets: HostSockets.acquire(node.loop),
      counters: this.counts,
      onEnded: join => {
        this.joins.delete(join)
        if (join.isAwaited) this.broken++
        if (join.refusedPort !== 0) context.warnOnce('gateway.not-listening', notListening(join.refusedPort))
      },
    }
    this.sweep = setInterval(() => {
      for (const join of this.joins) join.probeIfEnded()
    }, SWEEP_MS).unref()
  }

  get counters(): GatewayPart['counters'] {
    return { connections: this.countOpen(), ...this.counts, ...this.syns.counters }
  }

  get unfinished(): number {
    let sum = 0
    for (const join of this.joins) sum += join.unfinished
    return sum
  }

  get behind(): number {
    return [...this.joins].filter(join => join.awaitServer()).length
  }

  countCutOff(): number {
    const cutOff = this.sending.filter(inner => inner.closeReason === 'reset' && !inner.ended)
    const all = [...this.served, ...[...this.joins].flatMap(({ inner }) => inner ?? [])]
    this.sending = all.filter(inner => inner.closeReason === null && BEFORE_FIN.includes(inner.info()?.state))
    return cutOff.length
  }

  private countOpen(): number {
    for (const inner of this.served) if (inner.stream.isClosed) this.served.delete(inner)
    return this.joins.size + this.served.size
  }

  private hasRoom(): boolean {
    const { limits, options } = this.context
    const connections = limits.connections - (options.outside?.counters.connections ?? 0)
    if (this.joins.size + this.served.size < connections || this.countOpen() < connections) return true
    this.counts['connections-full']++
    this.warnFull(`${limits.connections} are open (limits.connections, or --limit)`)
    return false
  }

  private warnFull(reason: string): void {
    this.context.warnOnce('gateway.full', `the gateway refuses connections, because ${reason}`)
  }

  private decide(syn: HeldSyn): void {
    const { address, port } = syn.local
    const flow: GatewayFlow = {
      protocol: 'tcp',
      address,
      port,
      sourceAddress: syn.remote.address,
      sourcePort: syn.remote.port,
    }
    const verdict = this.context.decide(flow)
    if (!(verdict instanceof Promise)) return this.applyVerdict(syn, flow, verdict)
    let isAborted = false
    syn.onAbort = () => {
      isAborted = true
    }
    void verdict.then(late => isAborted || this.applyVerdict(syn, flow, late))
  }

  private applyVerdict(syn: HeldSyn, flow: GatewayFlow, verdict: FlowVerdict): void {
    if (verdict.action === 'drop') return syn.drop()
    if (verdict.action === 'refuse' || !this.hasRoom()) return syn.refuse()
    if (verdict.action === 'pass') return this.connect(syn, flow, verdict)
    this.accept(syn, flow, verdict.modules, inner => {
      if (!this.hasRoom()) return inner.abort()
      this.served.add(inner)
      verdict.serve(inner)
    })
  }

  private connect(syn: HeldSyn, flow: GatewayFlow, verdict: FlowVerdict & { action: 'pass' }): void {
    const { node, options } = this.context
    const { address, port, modules } = verdict
    const [next, ...fallbacks] = verdict.others
    const tryNext =
      next === undefined
        ? null
        : () => this.connect(syn, flow, { ...verdict, address: next, others: fallbacks })
    const fail = tryNext ?? ((errno: number) => this.reject(syn, errno))
    if (options.outside?.carries(address))
      return options.outside.connect(
        syn,
        { address, port },
        node,
        use => this.accept(syn, flow, modules, use),
        tryNext,
      )
    const { calls } = this.host.sockets
    const fd = calls.socketOpen(address.includes(':') ? 6 : 4, SOCK_STREAM, 0)
    if (fd < 0) return fail(-fd)
    const join = new TcpJoin(this.host, fd)
    syn.onAbort = () => join.close()
    join.onConnectResult = error => {
      if (error === 0) return this.accept(syn, flow, modules, inner => join.begin(inner))
      join.close()
      fail(-error)
    }
    const result = calls.socketConnect(fd, address, port)
    const error = result === 0 || result === -ERRNO.EINPROGRESS ? this.watch(fd, join) : result
    if (error !== 0) join.onConnectResult(error)
  }

  private watch(fd: number, join: TcpJoin): number {
    const { sockets } = this.host
    this.joins.add(join)
    sockets.calls.packetOption(fd, SOL_TCP, TCP_NODELAY, 1)
    return sockets.watch(fd, join, READABLE | WRITABLE | URGENT | PEER_CLOSED | EDGE_TRIGGERED)
  }

  private reject(syn: HeldSyn, errno: number): void {
    const kind = UNREACHABLE.get(errno)
    if (errno === ERRNO.EMFILE || errno === ERRNO.ENFILE) {
      this.counts['no-descriptors']++
      this.warnFull('no file descriptor is left: raise ulimit -Hn')
    }
    if (kind !== undefined) syn.unreachable(kind)
    else if (errno === ERRNO.ETIMEDOUT) syn.drop()
    else syn.refuse()
  }

  private accept(
    syn: HeldSyn,
    flow: GatewayFlow,
    modules: readonly FlowModule[],
    use: (inner: TcpConnection) => void,
  ): void {
    syn.accept(stream => {
      const inner = TcpConnection.accepted(stream, null)
      try {
        for (const { module, options, onFault } of modules.toReversed()) stream.push(module, options, onFault)
      } catch (error) {
        inner.abort()
        syn.onAbort?.()
        return this.context.report(error, flow)
      }
      use(inner)
    })
  }

  /** Takes over an accepted socket, and joins it to the connection that `connect` begins. Any failure resets it. */
  adopt(fd: number, connect: () => TcpConnection): void {
    const join = new TcpJoin(this.host, fd)
    if (!this.hasRoom() || this.watch(fd, join) !== 0) return join.close()
    try {
      const inner = connect()
      inner.set(SETTINGS)
      join.begin(inner)
    } catch {
      this.counts.resets++
      join.close()
    }
  }

  close(): void {
    if (this.isClosed) return
    this.isClosed = true
    clearInterval(this.sweep)
    this.syns.close()
    for (const join of this.joins) join.close()
    this.host.sockets.release()
  }
}
