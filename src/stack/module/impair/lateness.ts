/**
 * Judges the lateness of one direction of a link. The *tolerance* is 10 % of the time that packets are meant to take,
 * and at least 1 ms. Traffic is measured in short periods. A period whose mean lateness is above a part of the
 * tolerance adds to a debt, a better one pays it off, and a large debt is reported (a CUSUM chart). So idle hours do
 * not dilute a stall, a single hiccup does not count, and reading the result does not change it.
 */

const TOLERANCE_MIN_US = 1_000
const TOLERANCE_SHARE = 0.1
/** Part of the tolerance that adds no debt. */
const FREE_SHARE = 0.6
/** Debt that is reported, as µs of traffic that is late by one tolerance. */
const DEBT_MAX_US = 600_000
export const PERIOD_US = 100_000
/** Longest time of traffic that one packet stands for, in µs. */
const PACKET_US_MAX = 20_000
/** The first packets find neighbours while a lab still starts. Their number, and the lateness that is forgiven. */
const [FIRST_PACKETS, FIRST_PACKETS_US] = [16, 250_000]
/** Lateness that is forgiven in the first period after those, in which V8 compiles the code, in µs. */
const COLD_US = 10_000
/** Longest lateness that counts as the time of a wake-up, in µs. A longer one is a stall, which a packet meets once. */
const WAKE_US_MAX = 20_000

export interface LateEpisode {
  readonly packets: number
  readonly meanUs: number
  readonly maxUs: number
  /** The mean time that these packets were meant to take. */
  readonly intendedUs: number
  /** The end of its last period. */
  readonly at: number
}

export interface LatenessOwner {
  /** Whether a pause of the user's explains the lateness between two times. */
  excuses(from: number, to: number): boolean
  onLate(episode: LateEpisode): void
}

export class Lateness {
  /** True if each packet has to wake the process, which takes as long as for an alarm but cannot be measured. */
  wakesTwice = false
  private readonly owner: LatenessOwner
  private readonly total = { packets: 0, sumUs: 0, maxUs: 0 }
  /** The late periods since the debt was last 0 or reported. */
  private readonly pending = { packets: 0, sumUs: 0, maxUs: 0 }
  private debt = 0
  private isCold = true
  private stalledAt = Number.NEGATIVE_INFINITY
  // The present period:
  private endsAt = Number.NEGATIVE_INFINITY
  private entered = 0
  private waitSumUs = 0
  private left = 0
  private lateSumUs = 0
  private wakeSumUs = 0
  private maxUs = 0
  private intendedSumUs = 0
  /** The mean time on the link in the last period in which packets entered. */
  private intendedUs = 0

  constructor(owner: LatenessOwner) {
    this.owner = owner
  }

  /** @param waitUs - before the link got them. @param intendedUs - the time that they should take from now */
  enter(packets: number, waitUs: number, intendedUs: number, now: number): void {
    if (now >= this.endsAt) this.startPeriod(now)
    this.entered += packets
    this.waitSumUs += packets * waitUs
    this.intendedSumUs += packets * intendedUs
    if (waitUs > this.maxUs) this.noteMax(waitUs, now)
  }

  /** @param lateUs - time since they were due */
  leave(packets: number, lateUs: number, now: number): void {
    if (now >= this.endsAt) this.startPeriod(now)
    this.left += packets
    this.lateSumUs += packets * lateUs
    this.wakeSumUs += packets * Math.min(lateUs, WAKE_US_MAX)
    if (lateUs > this.maxUs) this.noteMax(lateUs, now)
  }

  /** The lateness of all packets so far. It also reports a period that is over. */
  read(now: number): { packets: number; meanUs: number; maxUs: number } {
    if (now >= this.endsAt) this.endPeriod()
    const { total } = this
    const isCounted = !this.isExcused
    const packets = total.packets + (isCounted ? this.entered : 0)
    const sumUs = total.sumUs + (isCounted ? this.periodSumUs : 0)
    const maxUs = Math.round(Math.max(total.maxUs, isCounted ? this.maxUs : 0))
    return { packets, meanUs: packets && Math.min(maxUs, Math.round(sumUs / packets)), maxUs }
  }

  /** Ends the present period. */
  endPeriod(): void {
    const { total, entered, maxUs } = this
    if (entered > 0) this.intendedUs = this.intendedSumUs / entered
    if (entered + this.left > 0 && !this.isExcused) {
      this.addDebt(Math.max(entered, this.left))
      total.packets += entered
      total.sumUs += this.periodSumUs
      total.maxUs = Math.max(total.maxUs, maxUs)
    }
    this.entered =
      this.waitSumUs =
      this.intendedSumUs =
      this.left =
      this.lateSumUs =
      this.wakeSumUs =
      this.maxUs =
        0
  }

  private get isExcused(): boolean {
    return this.owner.excuses(this.endsAt - PERIOD_US, this.endsAt)
  }

  private get periodSumUs(): number {
    const { lateSumUs, wakeSumUs, waitSumUs } = this
    return lateSumUs + (this.wakesTwice ? Math.max(wakeSumUs, waitSumUs) : waitSumUs)
  }

  private startPeriod(now: number): void {
    this.endPeriod()
    this.endsAt = now + PERIOD_US
  }

  /** A long stall is judged at once, since a measurement may end with it. */
  private noteMax(us: number, now: number): void {
    this.maxUs = us
    if (us < PERIOD_US || now < this.stalledAt + PERIOD_US) return
    this.stalledAt = now
    this.endPeriod()
  }

  private addDebt(packets: number): void {
    const { pending, intendedUs } = this
    const meanUs = this.periodSumUs / packets
    const isFirst = this.total.packets + packets <= FIRST_PACKETS
    const forgivenUs = isFirst ? FIRST_PACKETS_US : this.isCold ? COLD_US : 0
    this.isCold &&= isFirst
    const toleranceUs = Math.max(TOLERANCE_MIN_US, TOLERANCE_SHARE * intendedUs)
    const excess = Math.max(0, meanUs - forgivenUs) / toleranceUs - FREE_SHARE
    this.debt = Math.max(0, this.debt + excess * Math.min(PERIOD_US, packets * PACKET_US_MAX))
    if (excess > 0) {
      pending.packets += packets
      pending.sumUs += this.periodSumUs
      pending.maxUs = Math.max(pending.maxUs, this.maxUs, meanUs)
    }
    if (this.debt > DEBT_MAX_US) {
      const { packets, sumUs, maxUs } = pending
      this.owner.onLate({ packets, meanUs: sumUs / packets, maxUs, intendedUs, at: this.endsAt })
      // Lateness that goes on is reported again soon, and a good second ends it.
      this.debt = DEBT_MAX_US / 2
    } else if (this.debt > 0) return
    pending.packets = pending.sumUs = pending.maxUs = 0
  }
}
