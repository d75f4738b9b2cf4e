/**
 * Waits for the next packet without sleeping: a wake-up across cores costs more than the packet. There are two ways.
 * {@link BusyPoll.poll} reads the device in a loop, which is the quickest, but nothing else runs meanwhile.
 * {@link BusyPoll.watch} keeps the event loop turning, so the ticks, immediates and files of a program never wait for
 * it. Waits that find nothing suspend both for a while.
 */
import type { Tun } from '../../stack/driver/tun.ts'
import { type Queue, qenable, WR } from '../../stack/streams/queue.ts'

/** Credit that polls can earn: one unit for each that finds a packet. */
const CREDIT_MAX = 32
/** Credit lost by a poll that finds nothing. */
const CREDIT_LOSS = 4
/** Polls that are skipped once the credit is used up. */
const POLLS_SKIPPED = 256
/**
 * Length of a watch, in polls. It begins with the program's write, so it has to outlast the rest of the program's work,
 * and a peer that is such a program too.
 */
const WATCH_POLLS = 3
/** Longest pause between the bursts of a fast stream, in µs. */
const PAUSE_US = 100

export class BusyPoll {
  /** The node's devices. With several, {@link poll} does nothing: it would keep the others waiting. */
  readonly devices: Queue<Tun>[] = []
  /** Pollers for other sources of input. Each returns true if it found input and has enabled its queue. */
  readonly extraPollers = new Set<() => boolean>()
  /** Time in which {@link poll} found nothing, in µs. */
  polledUs = 0
  private readonly spinUs: number
  /** While negative, the number of polls that are still to be skipped. */
  private credit = CREDIT_MAX
  /** End of the watch, in µs; 0 if there is none. */
  private watchUntil = 0

  /** @param spinUs - longest time of one poll; 0 never polls */
  constructor(spinUs: number) {
    this.spinUs = spinUs
  }

  /** Polls until input comes, the time is over, or a timer is due. @returns whether input came */
  poll(): boolean {
    if (this.devices.length !== 1 || !this.begin()) return false
    const q = WR(this.devices[0]!)
    const tun = q.state
    const { scheduler, timers, recent } = q.stream.runtime
    if (this.extraPollers.size === 0 && tun.pause.begin()) this.pause(q)
    let end = recent[0]! + this.spinUs
    if (!timers.idle) end = Math.min(end, timers.pollAt()!)
    do {
      const before = recent[0]!
      qenable(q)
      scheduler.run()
      if (this.pollExtra()) return true
      if (tun.active) {
        this.addCredit()
        return true
      }
      this.polledUs += recent[0]! - before
    } while (recent[0]! < end && !tun.gone)
    this.deductCredit()
    return false
  }

  /** Lets a stream's packets pile up. The exchanges move nothing, and only update the time. */
  private pause(q: Queue<Tun>): void {
    const { scheduler, recent } = q.stream.runtime
    const end = recent[0]! + Math.min(this.spinUs, PAUSE_US)
    while (recent[0]! < end && !q.state.gone) {
      qenable(q)
      scheduler.run()
    }
    q.state.pause.end()
  }

  /** Keeps the event loop from sleeping for a while. Returns at once. */
  watch(): void {
    if (!this.begin()) return
    const { state, stream } = this.devices[0]!
    const now = stream.runtime.recent[0]!
    const us = WATCH_POLLS * this.spinUs
    if (now >= this.watchUntil) this.endWatch(now)
    this.watchUntil = now + us
    state.host.shim.stayAwake(state.port, us)
  }

  /** Counts the watch, if there was one, as a success or a failure. @param now - when the next input came, in µs */
  endWatch(now: number): void {
    if (this.watchUntil === 0) return
    if (now < this.watchUntil) this.addCredit()
    else this.deductCredit()
    this.watchUntil = 0
  }

  /** @returns whether waiting is worthwhile: a device has had traffic since the last wait, and there is credit */
  private begin(): boolean {
    if (this.spinUs === 0) return false
    let isWanted = false
    for (let i = 0; i < this.devices.length; i++) {
      const tun = this.devices[i]!.state
      isWanted ||= tun.active && !tun.gone && !tun.waitingToWrite
      tun.active = false
    }
    if (!isWanted || this.credit >= 0) return isWanted
    if (++this.credit === 0) this.credit = CREDIT_LOSS
    return false
  }

  private addCredit(): void {
    if (this.credit < CREDIT_MAX) this.credit++
  }

  private deductCredit(): void {
    this.credit = this.credit < CREDIT_LOSS ? -POLLS_SKIPPED : this.credit - CREDIT_LOSS
  }

  private pollExtra(): boolean {
    // Even an iterator over an empty set is an allocation.
    if (this.extraPollers.size === 0) return false
    for (const poll of this.extraPollers) if (poll()) return true
    return false
  }
}
