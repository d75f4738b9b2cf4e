/**
 * The link's own addresses: probing for duplicates, announcing and defending them. RFC 5227 for IPv4, RFC 4862 §5.4 for
 * IPv6. A state machine without I/O, like `neighbours.ts`. An address is used from the start, while it is still being
 * probed.
 */
import type { IpAddress } from '../../base/address/address.ts'
import type { Random } from '../../base/prng.ts'

export type ClaimPhase = 'probing' | 'announcing' | 'held'

/** An address of ours on the link. */
export interface AddressClaim {
  readonly address: IpAddress
  readonly mode: ClaimMode
  phase: ClaimPhase
  /** Probes or announcements sent in this phase. */
  sent: number
  /** When the next probe or announcement is due; -1 for never. */
  due: number
  /** When the last one was sent; -1 for never. */
  sentAt: number
  /** When it was last defended. */
  defendedAt: number
  /** Next step of an early announcement: `asks` probes, `tells` announces. Null once the usual probing applies. */
  eager: 'asks' | 'tells' | null
}

/**
 * `taken`: the address was taken over from another node, so it is announced at once, without probing.
 * `shared`: as `taken`, for an address that moves between nodes. It is announced for as long as it is held.
 * `eager`: the address is announced as soon as a first probe goes unanswered. Otherwise, neighbours that remember
 * another host at this address would keep sending to that host until probing ends.
 * `known`: the neighbours were configured with the address, so it is neither probed nor announced.
 */
export type ClaimMode = 'usual' | 'eager' | 'taken' | 'shared' | 'known'

/** Services that {@link Claims} needs from its link. */
export interface ClaimHost {
  /** Asks whether another host has the address, without claiming it. */
  probe(address: IpAddress): void
  /** Announces to all neighbours that the address is ours. */
  announce(address: IpAddress): void
  /** Another host had the address first, so the address must be removed. */
  onAddressLost(address: IpAddress, macHigh: number, macLow: number): void
  /** Another host uses an address of ours, or wants to, and we have defended it. */
  onAddressDefended(address: IpAddress, macHigh: number, macLow: number): void
  /** Requests a call to {@link Claims.expire} no later than `at`. */
  schedule(at: number): void
}

const SECOND = 1_000_000
// RFC 5227 §1.1
const PROBE_WAIT = SECOND
/** Wait for an answer to the first probe, if the address is to be announced early. */
const EAGER_WAIT = SECOND / 50
const PROBES4 = 3
const PROBE_MIN = SECOND
const PROBE_MAX = 2 * SECOND
const ANNOUNCE_WAIT = 2 * SECOND
// Two announcements, because one may be lost. Also used for IPv6, where RFC 4861 §7.2.6 allows three.
const ANNOUNCEMENTS = 2
const ANNOUNCE_INTERVAL = 2 * SECOND
/**
 * After a partition, hosts may have the MAC address of a holder that has since yielded or died. The remaining holder
 * cannot tell that the partition has healed, so it repeats its announcement.
 */
const REFRESH_INTERVAL = 3 * SECOND
const DEFEND_INTERVAL = 10 * SECOND
// RFC 4862 §5.1 and RFC 4861 §10: DupAddrDetectTransmits, RETRANS_TIMER
const PROBES6 = 1
const RETRANS_TIMER = SECOND

export class Claims {
  private list: AddressClaim[] = []
  private readonly host: ClaimHost
  private readonly random: Random

  constructor(host: ClaimHost, random: Random) {
    this.host = host
    this.random = random
  }

  get all(): readonly AddressClaim[] {
    return this.list
  }

  add(address: IpAddress, now: number, mode: ClaimMode = 'usual'): void {
    const first = this.firstStep(mode, now)
    this.list.push({ address, mode, sentAt: -1, defendedAt: -1, ...first })
    if (first.due >= 0) this.host.schedule(first.due)
  }

  /** RFC 5227 §2.1, RFC 4862 §5.4: the link may be on another network now, so each address is claimed anew. */
  linkUp(now: number): void {
    for (const claim of this.list) {
      if (claim.sentAt < 0) continue
      Object.assign(claim, this.firstStep(claim.mode, Math.max(now, claim.sentAt + ANNOUNCE_INTERVAL)))
      this.host.schedule(claim.due)
    }
  }

  private firstStep(mode: ClaimMode, at: number): Pick<AddressClaim, 'phase' | 'sent' | 'due' | 'eager'> {
    if (mode === 'known') return { phase: 'held', sent: 0, due: -1, eager: null }
    return {
      phase: mode === 'taken' || mode === 'shared' ? 'announcing' : 'probing',
      sent: 0,
      due: mode === 'usual' ? at + this.random.below(PROBE_WAIT) : at,
      eager: mode === 'eager' ? 'asks' : null,
    }
  }

  remove({ words }: IpAddress): void {
    const removed = this.find(...words)
    this.list = this.list.filter(claim => claim !== removed)
  }

  clear(): void {
    this.list = []
  }

  /** @returns null if the address is not ours on this link */
  find(w0: number, w1: number, w2: number, w3: number): AddressClaim | null {
    const { list } = this
    for (let i = 0; i < list.length; i++) {
      const { words } = list[i]!.address
      if (words[3] === w3 && words[2] === w2 && words[1] === w1 && words[0] === w0) return list[i]!
    }
    return null
  }

  /**
   * Another host uses an address of ours, or wants to.
   * @param macHigh - that host's hardware address
   */
  onConflict(claim: AddressClaim, macHigh: number, macLow: number, now: number): void {
    if (claim.phase === 'probing') return this.host.onAddressLost(claim.address, macHigh, macLow)
    // RFC 5227 §2.4 c: keep a configured address, but limit defences so that two claimants do not flood the link.
    if (!isDefenceDue(claim, now)) return
    this.host.announce(claim.address)
    this.host.onAddressDefended(claim.address, macHigh, macLow)
  }

  /** RFC 4862 §5.4.3: another host has probed an address of ours, and we answered that it is in use. */
  onProbeAnswered(claim: AddressClaim, macHigh: number, macLow: number, now: number): void {
    if (isDefenceDue(claim, now)) this.host.onAddressDefended(claim.address, macHigh, macLow)
  }

  /** Sends what is due. @returns when to call again, or -1 */
  expire(now: number): number {
    for (const claim of this.list) if (claim.due >= 0 && claim.due <= now) this.advance(claim, now)
    return this.pollAt()
  }

  /** The earliest deadline, or -1. */
  pollAt(): number {
    let earliest = -1
    for (const { due } of this.list) if (due >= 0 && (earliest < 0 || due < earliest)) earliest = due
    return earliest
  }

  private advance(claim: AddressClaim, now: number): void {
    if (claim.phase === 'held') return this.refresh(claim, now)
    claim.sentAt = now
    if (claim.eager !== null) return this.advanceEager(claim, now)
    const isV4 = claim.address.family === 4
    if (claim.phase === 'probing' && claim.sent === (isV4 ? PROBES4 : PROBES6)) {
      claim.phase = 'announcing'
      claim.sent = 0
    }
    claim.sent++
    if (claim.phase === 'probing') {
      this.host.probe(claim.address)
      claim.due = now + this.probeInterval(isV4, claim.sent)
      return
    }
    this.host.announce(claim.address)
    const isLast = claim.sent >= ANNOUNCEMENTS
    if (isLast) claim.phase = 'held'
    if (!isLast) claim.due = now + ANNOUNCE_INTERVAL
    else claim.due = claim.mode === 'shared' ? now + REFRESH_INTERVAL : -1
  }

  /** It leaves `sentAt` alone, so that it does not delay the announcement on a link that comes up. */
  private refresh(claim: AddressClaim, now: number): void {
    this.host.announce(claim.address)
    claim.due = now + REFRESH_INTERVAL
  }

  /** The early probe and announcement. The usual probing follows, so a host that has the address is still detected. */
  private advanceEager(claim: AddressClaim, now: number): void {
    const isProbing = claim.eager === 'asks'
    claim.eager = isProbing ? 'tells' : null
    claim.due = now + (isProbing ? EAGER_WAIT : this.random.below(PROBE_WAIT))
    if (isProbing) this.host.probe(claim.address)
    else this.host.announce(claim.address)
  }

  /** Time to wait for an answer before the next probe or the announcement. */
  private probeInterval(isV4: boolean, sent: number): number {
    if (!isV4) return RETRANS_TIMER
    return sent === PROBES4 ? ANNOUNCE_WAIT : PROBE_MIN + this.random.below(PROBE_MAX - PROBE_MIN)
  }
}

/** Whether the address may be defended again. If so, records the time. */
function isDefenceDue(claim: AddressClaim, now: number): boolean {
  if (claim.defendedAt >= 0 && now - claim.defendedAt < DEFEND_INTERVAL) return false
  claim.defendedAt = now
  return true
}
