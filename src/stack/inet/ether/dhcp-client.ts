/**
 * A DHCP client (RFC 2131 §4.4). A state machine without I/O, like `neighbours.ts`. Only the timer sends a retry: a
 * refusal or a returning carrier just changes what it sends next. An exchange keeps its identifier until a server
 * grants or refuses, so a late answer still counts.
 *
 * It supports option overload, and replies as large as the MTU. An MTU of at least 576 lowers the link's, for IPv4
 * only. It declines duplicate addresses, and waits 4 to 64 s after a refusal. An answer without a subnet mask keeps the
 * lease's earlier options.
 */
import { isLoopbackV4, isMulticastV4, isThisNetworkV4 } from '../../base/address/address.ts'
import { backoff } from '../../base/delay.ts'
import { DHCP_ACK, DHCP_DECLINE, DHCP_DISCOVER, DHCP_NAK, DHCP_OFFER, DHCP_REQUEST } from '../../base/dhcp.ts'
import type { Random } from '../../base/prng.ts'
import type { DhcpReply, DhcpRequest } from '../wire/dhcp.ts'

export type DhcpState = 'idle' | 'rebooting' | 'selecting' | 'requesting' | 'bound' | 'renewing' | 'rebinding'

/** Services that {@link DhcpClient} needs from its link. */
export interface DhcpHost {
  /** @param to - the server's address; 0 for a broadcast */
  send(request: DhcpRequest, to: number): void
  /** Called when {@link DhcpClient.activeLease} has changed. @param why - the reason, should an address be gone */
  onLeaseChange(why: string): void
  /** Reports a refusal, at most twice per request. @param isHeeded - false if another server was asked */
  onNak(server: number, address: number, isHeeded: boolean): void
  /** Requests a call to {@link DhcpClient.expire} no later than `at`. */
  schedule(at: number): void
}

const SECOND = 1_000_000
/** First retransmission delay (RFC 2131 §4.1). */
const RETRY_FIRST = 4 * SECOND
const RETRY_MAX = 64 * SECOND
/** Shortest time from one message to a retry: the first delay, less its jitter. */
const RETRY_MIN = RETRY_FIRST - SECOND
const REQUESTS_MAX = 4
/** Maximum servers that are remembered for not granting their own offer. */
const UNRELIABLE_MAX = 8
/** Requests for an earlier lease before the client looks for any server: one that has no record of it stays silent. */
const REBOOT_REQUESTS_MAX = 2
/** Minimum delay between renewal attempts (RFC 2131 §4.4.5). */
const RENEW_RETRY_MIN = 60 * SECOND
/** RFC 2131 §3.1.5: wait after declining an address that another host had. */
const DECLINED_WAIT = 10 * SECOND
/** RFC 5227 §2.1.1: after this many conflicts, at most one address is tried per minute. */
const CONFLICTS_MAX = 10
/** The lease time that means infinity (RFC 2131 §3.3). */
const FOR_EVER = 0xffffffff

export class DhcpClient {
  state: DhcpState = 'idle'
  /** The lease or offer that the latest request asked for. */
  lease: DhcpReply | null = null
  /** The lease in use. It stays in use while the client looks for a server (RFC 2131 §3.7). */
  activeLease: DhcpReply | null = null
  private readonly host: DhcpHost
  private readonly random: Random
  private xid = 0
  private startedAt = 0
  private attempts = 0
  /** Refusals since the last lease, and conflicts since the last renewal. */
  private naks = 0
  private conflicts = 0
  /** The server whose answer to the latest request counts; 0 for any. */
  private selectedServer = 0
  /** Whether another server has refused the latest request. */
  private isDisputed = false
  /** Whether a DISCOVER was sent, and no offer has been taken since. */
  private awaitsOffer = false
  /** Servers that did not grant their own offer, and such a server's new offer, which is taken if no other comes. */
  private unreliable: number[] = []
  private fallbackOffer: DhcpReply | null = null
  /** Earliest time to which an event may bring the next message forward. */
  private notBefore = 0
  /** Time of the next action; -1 for never. */
  private due = -1
  private rebindAt = 0
  /** When the lease in use ends; 0 for never. */
  expiresAt = 0

  constructor(host: DhcpHost, random: Random) {
    this.host = host
    this.random = random
  }

  start(now: number): void {
    this.begin('selecting', now)
    this.discover(now)
  }

  /** Starts with an earlier incarnation's lease, valid until it ends or a server refuses it (RFC 2131 §3.2). */
  resume(lease: DhcpReply, endsAt: number, now: number): void {
    this.begin('rebooting', now)
    this.lease = this.activeLease = lease
    this.expiresAt = lease.leaseSeconds === FOR_EVER ? 0 : endsAt
    this.host.onLeaseChange('')
    this.sendRequest(now)
  }

  /** The link may be on another network now, so the lease must be confirmed (RFC 2131 §3.7). */
  linkUp(now: number): void {
    if (this.state === 'idle') return
    if (this.state === 'bound') this.begin('rebooting', now)
    this.enter(this.activeLease === null ? 'selecting' : 'rebooting')
    this.isDisputed = false
    this.wait(now, Math.max(0, this.notBefore - now))
  }

  /** Resets the client without notifying the host. */
  clear(): void {
    this.state = 'idle'
    this.lease = this.activeLease = null
    this.due = -1
  }

  /** Begins a new exchange. Answers to earlier ones no longer count. */
  private begin(state: DhcpState, now: number): void {
    this.enter(state)
    this.lease = null
    this.awaitsOffer = this.isDisputed = false
    this.xid = this.random.int32()
    this.startedAt = now
  }

  private enter(state: DhcpState): void {
    this.state = state
    this.attempts = 0
    this.fallbackOffer = null
  }

  private discover(now: number): void {
    this.awaitsOffer = true
    this.wait(now, this.retryDelay(this.attempts++))
    // A server that has forgotten the lease may still give the same address.
    this.send(DHCP_DISCOVER, now, { requested: this.activeLease?.address ?? 0 })
  }

  /** Call it last: a server within the process may answer at once. */
  private send(type: number, now: number, more: Partial<DhcpRequest>, to = 0): void {
    const seconds = Math.min(0xffff, Math.floor((now - this.startedAt) / SECOND))
    this.notBefore = Math.max(this.notBefore, now + RETRY_MIN)
    this.host.send({ type, xid: this.xid, seconds, client: 0, requested: 0, server: 0, ...more }, to)
  }

  /** Exponential backoff with ±1 s of jitter, so that hosts do not synchronize. */
  private retryDelay(priorAttempts: number): number {
    return backoff(RETRY_FIRST, RETRY_MAX, priorAttempts) - SECOND + this.random.below(2 * SECOND)
  }

  private wait(now: number, delay: number): void {
    const ends = this.activeLease !== null && this.expiresAt !== 0
    this.due = ends ? Math.min(now + delay, this.expiresAt) : now + delay
    this.host.schedule(this.due)
  }

  onReply(reply: DhcpReply, now: number): void {
    if (reply.xid !== this.xid || this.state === 'idle' || this.state === 'bound') return
    if (reply.type === DHCP_OFFER) return this.onOffer(reply, now)
    const { selectedServer: chosen, lease } = this
    if (lease === null) return
    if (reply.type === DHCP_NAK) this.onNak(reply.server, lease, now)
    else if (reply.type === DHCP_ACK && isUsableLease(reply) && (chosen === 0 || reply.server === chosen))
      this.onAck(mergeWithPrevious(reply, lease), now)
  }

  private onOffer(offer: DhcpReply, now: number): void {
    if (this.state !== 'selecting' || !this.awaitsOffer || !isUsableLease(offer)) return
    if (!this.unreliable.includes(offer.server)) return this.acceptOffer(offer, now)
    // Otherwise a quick server that grants nothing would hide a slower one for ever.
    this.fallbackOffer = offer
  }

  private acceptOffer(offer: DhcpReply, now: number): void {
    this.enter('requesting')
    this.awaitsOffer = false
    this.lease = offer
    this.sendRequest(now)
  }

  /**
   * Unlike in RFC 2131 §3.2, another server's DHCPNAK counts only if the lease's own server stays silent. Otherwise a
   * second server could keep the node from any lease. After a move, the new lease thus comes up to 4 s later.
   */
  private onNak(server: number, lease: DhcpReply, now: number): void {
    if (server === 0 || server === lease.server) {
      this.host.onNak(server, lease.address, true)
      if (this.state === 'requesting') this.markUnreliable(lease.server)
      this.begin('selecting', now)
      if (lease.address === this.activeLease?.address) this.dropLease('the server refused to renew the lease')
      return this.wait(now, this.retryDelay(this.naks++))
    }
    if (this.isDisputed) return
    this.isDisputed = true
    this.host.onNak(server, lease.address, false)
    // If any server was asked, this may be another network. The lease's own server has until the next retry to answer.
    if (this.selectedServer === 0) this.wait(now, Math.min(this.due - now, RETRY_FIRST))
  }

  private markUnreliable(server: number): void {
    this.unreliable = [...this.unreliable.filter(each => each !== server), server].slice(-UNRELIABLE_MAX)
  }

  private onAck(lease: DhcpReply, now: number): void {
    if (this.state === 'renewing') this.conflicts = 0
    this.enter('bound')
    this.lease = this.activeLease = lease
    this.isDisputed = false
    this.naks = 0
    this.unreliable = []
    const { leaseSeconds, rebindingSeconds, renewalSeconds } = lease
    this.due = -1
    this.expiresAt = 0
    if (leaseSeconds !== FOR_EVER) {
      this.expiresAt = now + leaseSeconds * SECOND
      const within = (seconds: number, share: number): number =>
        (seconds > 0 && seconds < leaseSeconds ? seconds : leaseSeconds * share) * SECOND
      this.rebindAt = now + within(rebindingSeconds, 0.875)
      this.wait(now, Math.min(within(renewalSeconds, 0.5), this.rebindAt - now))
    }
    this.host.onLeaseChange('the server changed the lease')
  }

  private dropLease(reason: string): void {
    this.activeLease = null
    this.host.onLeaseChange(reason)
  }

  /** Another host has the address that the server gave. */
  decline(now: number): void {
    if (this.activeLease === null) return
    const { address, server } = this.activeLease
    const pause = ++this.conflicts < CONFLICTS_MAX ? DECLINED_WAIT : RETRY_MAX
    this.dropLease('another host has it')
    this.begin('selecting', now)
    this.notBefore = now + pause
    this.wait(now, pause)
    this.send(DHCP_DECLINE, now, { requested: address, server })
  }

  /** Sends the request for the current state and schedules its retransmission. */
  private sendRequest(now: number): void {
    const { state } = this
    if (state !== 'requesting') this.lease = this.activeLease
    const { address, server } = this.lease!
    this.selectedServer = state === 'requesting' || state === 'renewing' ? server : 0
    this.isDisputed = false
    if (state === 'requesting' || state === 'rebooting') {
      this.wait(now, this.retryDelay(state === 'requesting' ? this.attempts : 0))
      this.attempts++
      return this.send(DHCP_REQUEST, now, { requested: address, server: this.selectedServer })
    }
    const end = state === 'renewing' ? this.rebindAt : this.expiresAt
    this.wait(now, Math.min(end - now, Math.max(RENEW_RETRY_MIN, (end - now) / 2)))
    this.send(DHCP_REQUEST, now, { client: address }, this.selectedServer)
  }

  /** Runs due actions. @returns when to call again, or -1 */
  expire(now: number): number {
    if (this.due >= 0 && this.due <= now) this.onTimeout(now)
    return this.due
  }

  private onTimeout(now: number): void {
    const hasEnded = this.expiresAt !== 0 && now >= this.expiresAt
    if (this.activeLease !== null && (hasEnded || (this.isDisputed && this.selectedServer === 0))) {
      this.dropLease(
        hasEnded ? 'the lease has ended, and no server answers' : 'a server of this network refused it',
      )
      this.enter('selecting')
      if (now < this.notBefore) return this.wait(now, this.notBefore - now)
    }
    switch (this.state) {
      case 'idle':
        this.due = -1
        return
      case 'selecting':
        return this.fallbackOffer === null ? this.discover(now) : this.acceptOffer(this.fallbackOffer, now)
      case 'requesting':
      case 'rebooting':
        if (this.attempts < (this.state === 'requesting' ? REQUESTS_MAX : REBOOT_REQUESTS_MAX))
          return this.sendRequest(now)
        if (this.state === 'requesting') this.markUnreliable(this.selectedServer)
        this.enter('selecting')
        return this.discover(now)
      default:
        // RFC 2131 §4.4.5: renew with the leasing server, then rebind with any server.
        if (this.state === 'bound') this.begin('renewing', now)
        if (now >= this.rebindAt) this.state = 'rebinding'
        return this.sendRequest(now)
    }
  }
}

/** Whether a host can use the offer. */
function isUsableLease({ address, leaseSeconds, prefixLength, server }: DhcpReply): boolean {
  const isHost = !isThisNetworkV4(address) && !isLoopbackV4(address) && !isMulticastV4(address)
  return isHost && address !== -1 && prefixLength > 0 && leaseSeconds > 0 && server !== 0
}

/**
 * An answer without a subnet mask does not describe the network: it only extends what was known of that address before.
 * An answer with a mask is complete, so that a server can withdraw an option.
 */
function mergeWithPrevious(reply: DhcpReply, before: DhcpReply): DhcpReply {
  if (reply.hasNoMask !== true || reply.address !== before.address) return reply
  const list = <K extends 'routes' | 'dns' | 'search'>(key: K): DhcpReply[K] =>
    (reply[key].length > 0 ? reply : before)[key]
  return {
    ...before,
    ...reply,
    prefixLength: before.prefixLength,
    routes: list('routes'),
    dns: list('dns'),
    search: list('search'),
  }
}
