/**
 * Polls a node's only device for the next packet before the node sleeps: a wake-up across cores costs more than the
 * packet. Polls that find nothing suspend polling for a while.
 */
import type { Tun } from '../driver/tun.ts'
import { type Queue, qenable, WR } from '../streams/queue.ts'

/** Credit that polls can earn: one unit for each that finds a packet. */
const CREDIT_MAX = 32
/** Credit lost by a poll that finds nothing. */
const CREDIT_LOSS = 4
/** Polls that are skipped once the credit is used up. */
const POLLS_SKIPPED = 256

export class BusyPoll {
  /** The node's devices. With several there is no polling: it would keep the others waiting. */
  readonly devices: Queue<Tun>[] = []
  /** Pollers for other sources of input. Each returns true if it found input and has enabled its queue. */
  readonly others = new Set<() => boolean>()
  private readonly spinUs: number
  /** While negative, the number of polls that are still to be skipped. */
  private credit = CREDIT_MAX

  /** @param spinUs - longest time of one poll; 0 never polls */
  constructor(spinUs: number) {
    this.spinUs = spinUs
  }

  /** Whether polling is worthwhile, because the next packet may arrive soon. */
  get isWanted(): boolean {
    if (this.spinUs === 0 || this.devices.length !== 1) return false
    const tun = this.devices[0]!.state
    return tun.active && !tun.gone && !tun.waitingToWrite
  }

  /** Polls until input comes, the time is over, or a timer is due. @returns whether input came */
  poll(): boolean {
    if (!this.isWanted) return false
    const q = WR(this.devices[0]!)
    const tun = q.state
    tun.active = false
    if (this.credit < 0) {
      if (++this.credit === 0) this.credit = CREDIT_LOSS
      return false
    }
    const { scheduler, timers, recent } = q.stream.runtime
    let end = recent[0]! + this.spinUs
    if (!timers.idle) end = Math.min(end, timers.pollAt()!)
    do {
      qenable(q)
      scheduler.run()
      if (this.othersHaveInput()) return true
      if (tun.active) {
        if (this.credit < CREDIT_MAX) this.credit++
        return true
      }
    } while (recent[0]! < end && !tun.gone)
    this.credit = this.credit < CREDIT_LOSS ? -POLLS_SKIPPED : this.credit - CREDIT_LOSS
    return false
  }

  private othersHaveInput(): boolean {
    // Even an iterator over an empty set is an allocation.
    if (this.others.size === 0) return false
    for (const poll of this.others) if (poll()) return true
    return false
  }
}
