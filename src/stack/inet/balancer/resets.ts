/**
 * Resets connections whose backend is dead or removed, because a client that only waits for an answer would wait for
 * ever. The resets come from the virtual address.
 * A client accepts a reset only with exactly the sequence number that it expects next, which is the number it last
 * acknowledged (RFC 5961 §3.2). If a reset did not reach a client, or the client has sent this balancer nothing yet,
 * the client gets a probe segment that every client answers (§4.2). The answer is then reset like any stray segment.
 * The same probe shows which connections of another balancer still exist: a client without the connection answers with
 * a reset.
 */
import { isMapped } from '../../base/address/address.ts'
import { putU16 } from '../../base/bytes.ts'
import { fold } from '../../base/checksum.ts'
import { after, milliseconds } from '../../base/time.ts'
import { Timer } from '../../base/timers.ts'
import {
  ACK,
  IPPROTO_TCP,
  IPV4_DF,
  IPV4_HEADER_SIZE,
  IPV6_HEADER_SIZE,
  RST,
  SYN,
  TCP_CSUM_OFFSET,
  TCP_HEADER_SIZE,
} from '../../base/wire.ts'
import { allocb } from '../../streams/mblk/alloc.ts'
import { HEADROOM_BYTES } from '../../streams/mblk/arena.ts'
import { sumMessage } from '../../streams/mblk/sum.ts'
import type { Ip } from '../ip/ip.ts'
import { transmit } from '../ip/output/transmit.ts'
import { DEST_INTERFACE, DEST_MTU, nextHopOf } from '../ip/routing/destinations.ts'
import { addressSum4, emitIpv4 } from '../wire/ipv4.ts'
import { addressSum6, emitIpv6, putIpv6Destination, putIpv6Source } from '../wire/ipv6.ts'
import { emitTcp } from '../wire/tcp.ts'
import { type Backends, REMOVED_BACKEND } from './backends.ts'
import type { BalancerCounters } from './counters.ts'
import {
  ACKED,
  BACKEND,
  CLOSING,
  FLOW_WORDS,
  type Flows,
  LOCAL,
  OPEN,
  PARTNER,
  PORTS,
  REMOTE,
  STATE,
} from './flows.ts'

/** Number of times each reset is sent, in case of packet loss. */
const ROUNDS = 3
const ROUND_MS = 500
/** Pause after each round while the balancer stops, in ms. */
const LAST_ROUND_MS = 100
/** Batch size and pause between batches, chosen so that resets fill neither the link nor the stack's memory. */
const FLOWS_AT_ONCE = 16_384
const RESETS_AT_ONCE = 64
const PAUSE_MS = 1

export class Resets {
  private readonly ip: Ip
  private readonly flows: Flows
  private readonly backends: Backends
  private readonly counters: BalancerCounters
  private round = ROUNDS
  /** Also probe clients from which this balancer has received nothing. */
  private probesAll = false
  /** The next flow to scan. */
  private next = 0
  /** Connections of lost backends that the current scan has found. */
  private lost = 0
  /** Resolves {@link finish}; null unless the balancer is stopping. */
  private onFinished: (() => void) | null = null
  private readonly timer = new Timer(() => this.scan())

  constructor(ip: Ip, flows: Flows, backends: Backends, counters: BalancerCounters) {
    this.ip = ip
    this.flows = flows
    this.backends = backends
    this.counters = counters
  }

  /**
   * Starts a scan for connections that lost their backend. @param probesAll - also probe for connections that have ended
   */
  begin(probesAll: boolean): void {
    if (probesAll) this.probesAll = true
    this.round = 0
    this.next = 0
    this.lost = 0
    this.arm(0)
  }

  /** Scans again, with short pauses. Resolves when the clients have had time to answer the last probe. */
  finish(): Promise<void> {
    if (this.flows.count === 0) return Promise.resolve()
    this.begin(false)
    return new Promise(resolve => {
      this.onFinished = resolve
    })
  }

  /** Resets both ends of a translated connection, which cannot go on without its flows. */
  readonly onExpired = (flow: number): void => {
    this.sendReset(flow, RST)
    this.sendReset(this.flows.words[flow + PARTNER]!, RST)
  }

  private arm(ms: number): void {
    const { clock, timers } = this.ip.runtime
    timers.arm(this.timer, after(clock.now(), milliseconds(ms)))
  }

  private scan(): void {
    if (this.round === ROUNDS) return this.close()
    const { backends, flows } = this
    const { words } = flows
    const end = Math.min(words.length, this.next + FLOWS_AT_ONCE * FLOW_WORDS)
    const now = (this.ip.runtime.recent[0]! / 1_000) | 0
    let left = RESETS_AT_ONCE
    for (; this.next < end && left > 0; this.next += FLOW_WORDS) {
      const at = this.next
      const backend = words[at + BACKEND]!
      const state = words[at + STATE]!
      if ((state !== OPEN && state !== CLOSING) || backend < 0) continue
      // Skip expired flows: with direct return every finished connection looks half-closed, and would delay the other
      // resets.
      if (state === CLOSING && words[at + PARTNER]! < 0 && flows.overdueMs(at, now) >= 0) continue
      const isLost = backends.dead[backend] === 1
      const isKnown = words[at + ACKED] !== 0
      if (!isLost && (!this.probesAll || isKnown || state === CLOSING)) continue
      left--
      if (isLost && state === OPEN) this.counters.broken++
      if (isLost) {
        this.lost++
        flows.close(at)
      }
      this.sendReset(at, !isKnown || this.round === ROUNDS - 1 ? SYN | ACK : RST)
      // A removed backend is still alive, and would keep its end for ever.
      if (backend === REMOVED_BACKEND && words[at + PARTNER]! >= 0) this.sendReset(words[at + PARTNER]!, RST)
    }
    if (this.next < words.length) return this.arm(PAUSE_MS)
    this.next = 0
    this.round++
    if (this.onFinished !== null) return this.lost === 0 ? this.close() : this.arm(LAST_ROUND_MS)
    if (this.round < ROUNDS) this.arm(ROUND_MS)
    else this.probesAll = false
  }

  /** Sends an empty segment to a flow's sender, as if from the other end. */
  private sendReset(flow: number, control: number): void {
    const { ip } = this
    const { words } = this.flows
    const [to, from] = [flow + REMOTE, flow + LOCAL]
    const { table } = ip.destinations
    const route = ip.destinations.find(words[to]!, words[to + 1]!, words[to + 2]!, words[to + 3]!, 0)
    const out = ip.interfaces[table[route + DEST_INTERFACE]!] ?? null
    if (out === null || !out.up) return
    const mp = allocb(ip.arena, TCP_HEADER_SIZE, HEADROOM_BYTES)
    if (mp === null) {
      ip.counters['no-buffers']++
      return
    }
    const { bytes } = mp.dblk
    const ports = words[flow + PORTS]!
    const tcp = mp.rptr
    emitTcp(bytes, tcp, ports & 0xffff, ports >>> 16, words[flow + ACKED]!, 0, TCP_HEADER_SIZE, control, 0)
    mp.wptr += TCP_HEADER_SIZE
    const family = isMapped(words[to]!, words[to + 1]!, words[to + 2]!) ? 4 : 6
    const headerBytes = family === 4 ? IPV4_HEADER_SIZE : IPV6_HEADER_SIZE
    const size = headerBytes + TCP_HEADER_SIZE
    mp.rptr -= headerBytes
    let sum = IPPROTO_TCP + TCP_HEADER_SIZE
    if (family === 4) {
      const [source, destination] = [words[from + 3]!, words[to + 3]!]
      emitIpv4(bytes, mp.rptr, 0, size, 0, IPV4_DF, ip.hopLimit, IPPROTO_TCP, source, destination)
      sum += addressSum4(source, destination)
    } else {
      emitIpv6(bytes, mp.rptr, 0, TCP_HEADER_SIZE, IPPROTO_TCP, ip.hopLimit)
      putIpv6Source(bytes, mp.rptr, words[from]!, words[from + 1]!, words[from + 2]!, words[from + 3]!)
      putIpv6Destination(bytes, mp.rptr, words[to]!, words[to + 1]!, words[to + 2]!, words[to + 3]!)
      sum += addressSum6(bytes, mp.rptr)
    }
    putU16(bytes, tcp + TCP_CSUM_OFFSET, ~fold(sumMessage(mp, headerBytes, TCP_HEADER_SIZE, fold(sum))))
    mp.nextHop = nextHopOf(table, route)
    transmit(ip, out, mp, family, size, table[route + DEST_MTU]!)
  }

  close(): void {
    this.ip.runtime.timers.cancel(this.timer)
    this.onFinished?.()
    this.onFinished = null
  }
}
