/**
 * Reports a link's multicast groups, so that routers and snooping switches forward their traffic. This is the host's
 * part of IGMP (RFC 1112, 2236, 3376 §5) and MLD (RFC 2710, 3810 §6), with one instance per protocol. Like
 * `neighbours.ts`, it has no I/O. Reports of other hosts do not suppress ours, because a snooping switch needs a report
 * from each port.
 */
import type { AddressWords } from '../../base/address/address.ts'
import type { Random } from '../../base/prng.ts'
import type { GroupQuery, GroupRecord } from '../wire/group-records.ts'

/** Services that {@link GroupReports} needs from its link. */
export interface GroupReportHost {
  /**
   * @param version - the version that the querier understands, as {@link GroupQuery.version}
   * @param isChange - the records have just changed; otherwise this answers a query
   */
  report(version: number, records: readonly GroupRecord[], isChange: boolean): void
  /** Requests a call to {@link GroupReports.expire} no later than `at`. */
  schedule(at: number): void
}

const SECOND = 1_000_000
/** RFC 3376 §8.1: how often each change is reported, since a report may be lost. */
const ROBUSTNESS = 2
/** Interval between repeated change reports (RFC 3376 §8.11, RFC 2236 §8.10). */
const CHANGE_INTERVAL = SECOND
const CHANGE_INTERVAL_OLD = 10 * SECOND
/** RFC 3376 §8.12: how long a querier of an old version is assumed to be present. */
const OLD_QUERIER = 260 * SECOND

interface Entry extends GroupRecord {
  sources: readonly AddressWords[] | null
  /** Remaining reports of the group's last change, and the time of the next report (-1 for never). */
  changes: number
  changeAt: number
  /** When to answer a query for this group; -1 for never. */
  answerAt: number
}

export class GroupReports {
  private readonly host: GroupReportHost
  private readonly random: Random
  private entries: Entry[] = []
  /** When to answer a general query; -1 for never. */
  private generalReportAt = -1
  /** Until when a querier of version 1 or 2 counts as present. */
  private readonly olderQuerierUntil: [number, number] = [-1, -1]

  constructor(host: GroupReportHost, random: Random) {
    this.host = host
    this.random = random
  }

  /** The version that all queriers on the link understand. */
  versionAt(now: number): 1 | 2 | 3 {
    return now < this.olderQuerierUntil[0] ? 1 : now < this.olderQuerierUntil[1] ? 2 : 3
  }

  /** @param sources - as {@link GroupRecord.sources} */
  change(group: AddressWords, sources: readonly AddressWords[] | null, now: number): void {
    let entry = this.find(group)
    if (entry === undefined) {
      if (sources?.length === 0) return
      entry = { group, sources, changes: 0, changeAt: -1, answerAt: -1 }
      this.entries.push(entry)
    }
    entry.sources = sources
    entry.changes = ROBUSTNESS
    this.sendReport(entry, now)
  }

  /** Joins a group for all sources, and reports it only in answer to a query. */
  joinWithoutReport(group: AddressWords): void {
    if (this.find(group) === undefined)
      this.entries.push({ group, sources: null, changes: 0, changeAt: -1, answerAt: -1 })
  }

  /** Reports all groups again: a switch forgets those of a port that goes down, and this may be another switch. */
  linkUp(now: number): void {
    for (const entry of this.entries) {
      entry.changes = ROBUSTNESS
      if (entry.changeAt < 0) entry.changeAt = now + this.random.below(CHANGE_INTERVAL)
      this.host.schedule(entry.changeAt)
    }
  }

  /** Forgets everything, without sending any report. */
  clear(): void {
    this.entries = []
    this.generalReportAt = -1
    this.olderQuerierUntil.fill(-1)
  }

  private find(group: AddressWords): Entry | undefined {
    return this.entries.find(entry => entry.group.every((word, i) => word === group[i]))
  }

  private sendReport(entry: Entry, now: number): void {
    const version = this.versionAt(now)
    const hasLeft = entry.sources?.length === 0
    // RFC 2236 §3: a leave message is sent only once.
    entry.changes = hasLeft && version < 3 ? 0 : entry.changes - 1
    const interval = version < 3 ? CHANGE_INTERVAL_OLD : CHANGE_INTERVAL
    entry.changeAt = entry.changes > 0 ? now + this.random.below(interval) : -1
    if (entry.changeAt >= 0) this.host.schedule(entry.changeAt)
    else if (hasLeft) this.entries = this.entries.filter(each => each !== entry)
    this.host.report(version, [entry], true)
  }

  onQuery({ version, group, maxResponse }: GroupQuery, now: number): void {
    const before = this.versionAt(now)
    if (version < 3) this.olderQuerierUntil[version - 1] = now + OLD_QUERIER
    // RFC 3376 §7.2.1: pending answers in the previous version are useless.
    if (this.versionAt(now) !== before) this.cancelResponses()
    const answerBy = (planned: number): number => {
      const at = now + this.random.below(Math.max(1, maxResponse))
      return planned >= 0 && planned <= at ? planned : at
    }
    if (group === null && this.versionAt(now) === 3) {
      this.generalReportAt = answerBy(this.generalReportAt)
      return this.host.schedule(this.generalReportAt)
    }
    for (const entry of group === null ? this.entries : [this.find(group)]) {
      if (entry === undefined) continue
      entry.answerAt = answerBy(entry.answerAt)
      this.host.schedule(entry.answerAt)
    }
  }

  private cancelResponses(): void {
    this.generalReportAt = -1
    for (const entry of this.entries) entry.answerAt = -1
  }

  /** Sends what is due. @returns when to call again, or -1 */
  expire(now: number): number {
    for (const entry of this.entries)
      if (entry.changeAt >= 0 && entry.changeAt <= now) this.sendReport(entry, now)
    const isAll = this.generalReportAt >= 0 && this.generalReportAt <= now
    const isDue = ({ answerAt, sources }: Entry): boolean =>
      sources?.length !== 0 && (isAll || (answerAt >= 0 && answerAt <= now))
    const due = this.entries.filter(isDue)
    if (isAll) this.generalReportAt = -1
    for (const entry of this.entries) if (isAll || entry.answerAt <= now) entry.answerAt = -1
    if (due.length > 0) this.host.report(this.versionAt(now), due, false)
    return this.pollAt()
  }

  /** The earliest deadline, or -1. */
  pollAt(): number {
    let earliest = this.generalReportAt
    for (const { answerAt, changeAt } of this.entries)
      for (const at of [answerAt, changeAt]) if (at >= 0 && (earliest < 0 || at < earliest)) earliest = at
    return earliest
  }
}
