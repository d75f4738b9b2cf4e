/** Checks whether a stack keeps up with real time. It works only while the stack does, so an idle one never wakes. */
import { type Instant, instant } from '../../stack/base/time.ts'
import { Timer } from '../../stack/base/timers.ts'
import type { Tun } from '../../stack/driver/tun.ts'
import type { Machine } from '../../stack/machine/machine.ts'
import { noteUnmeasured } from '../../stack/module/impair/load-timing.ts'
import type { Pace } from '../../stack/streams/health/pace.ts'
import type { Queue } from '../../stack/streams/queue.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import type { Stream } from '../../stack/streams/stream.ts'
import { DeviceDrops, type DropCounter } from './device-drops.ts'
import type { RateWatch } from './rate-watch.ts'
import type { ThreadTimes } from './saturation.ts'

/** Packets between two checks from which the load is worth watching. */
const LOAD_PACKETS = 50
const CHECK_US = 200_000
/** A stall shows only in a timer that is overdue. So one runs at this interval, for this long after a link's packet. */
const [PULSE_US, PULSING_US] = [25_000, 2_000_000]
/** Interval of that timer between packets, for a process that only runs links. */
const IDLE_HEARTBEAT_US = 200_000
/** Time between two runs below which the loop has not slept, in µs. */
const AWAKE_US = 100
/** Lateness of a timer that counts as a stall, and the time for which it explains waiting input, in µs. */
const STALL_US = 100_000

export class PaceWatch {
  /** The lab's board of loads, and this process's name and role there; null outside a lab. */
  board: { readonly path: string; readonly name: string; readonly onlyForwards: boolean } | null = null
  /** Null until it is needed and loaded. */
  private rates: RateWatch | null = null
  private loading: Promise<void> | undefined
  private readonly readTimes: () => ThreadTimes
  private readonly runtime: Runtime
  private readonly pace: Pace
  private readonly devices: readonly Queue<Tun>[]
  private readonly drops = new Map<Tun, DeviceDrops>()
  private readonly heartbeat = new Timer(now => this.onHeartbeat(now))
  private heartbeatUntil = 0
  private hasConstantHeartbeat = false
  /** The time at which the last run should have begun. */
  private dueAt = 0
  private readonly stall = { from: 0, until: 0 }
  private checkedAt: number
  /** The traffic at the last check. */
  private readonly lastTraffic = { linkPackets: 0, packets: 0, bytes: 0 }

  /** @param devices - the open devices, which the loop keeps up to date */
  constructor(runtime: Runtime, pace: Pace, devices: readonly Queue<Tun>[], readTimes: () => ThreadTimes) {
    this.runtime = runtime
    this.pace = pace
    this.devices = devices
    this.readTimes = readTimes
    this.checkedAt = runtime.clock.now()
    pace.onLink = () => void this.loadRateWatch()
    runtime.deviations.probes.add(() => {
      const isExcused = pace.excuses(this.checkedAt, runtime.clock.now())
      for (const drops of this.drops.values()) if (drops.hasReceived) drops.check(isExcused)
      return {}
    })
  }

  /** If a lab has started this process, shares its load with the lab's others, and notices the lab's pauses. */
  joinLab(name: string, { shim, loadBoard: path, nodesInProcess }: Machine): void {
    if (path === undefined) return
    this.board = { path, name: nodesInProcess ? `the shared process of ${name}` : name, onlyForwards: false }
    shim?.watchUrgent?.()
  }

  /** Call it after setting {@link board}. */
  loadRateWatch(): Promise<void> {
    this.loading ??= import('./rate-watch.ts').then(
      ({ rateWatchOf }) => {
        this.rates = rateWatchOf(this.runtime, this.readTimes, this.board)
      },
      error => noteUnmeasured(this.runtime, 'CPU', error),
    )
    return this.loading
  }

  /** Reports a device's drops under the name `location`, until it closes. */
  watchDrops(stream: Stream, location: string, counter: DropCounter): void {
    const drops = new DeviceDrops(stream, location, counter)
    this.drops.set(drops.tun, drops)
  }

  /** Call it before a device closes. */
  unwatchDrops(tun: Tun): void {
    const drops = this.drops.get(tun)
    if (drops?.hasReceived) drops.check(this.pace.excuses(this.checkedAt, this.runtime.clock.now()))
    this.drops.delete(tun)
  }

  /** The packets that the open devices have moved. */
  packets(): number {
    return this.devices.reduce(
      (sum, { state: { counters } }) => sum + counters['rx-packets'] + counters['tx-packets'],
      0,
    )
  }

  /** Notices even a stall that begins while no link has traffic. */
  enableConstantHeartbeat(): void {
    this.hasConstantHeartbeat = true
    this.onHeartbeat(this.runtime.clock.now())
  }

  /** Call it when a run of the stack begins. @param lastUs - the time that the previous run saw last */
  begin(now: number, lastUs: number): void {
    const { timers } = this.runtime
    const due = timers.isDue(now) ? timers.pollAt()! : now
    this.pace.awaySince = now - lastUs < AWAKE_US ? Math.min(due, this.dueAt) : due
    this.dueAt = due
    if (now - due > STALL_US) {
      this.stall.from = due
      this.stall.until = now + STALL_US
    }
    // After a stall, the overdue timer may run well before the devices are read.
    if (now < this.stall.until) this.pace.awaySince = Math.min(this.pace.awaySince, this.stall.from)
  }

  /** Call it after a run, when its packets have left. */
  end(now: number): void {
    if (now - this.checkedAt >= CHECK_US) this.check(now)
  }

  private onHeartbeat(now: Instant): void {
    const us = now < this.heartbeatUntil ? PULSE_US : this.hasConstantHeartbeat ? IDLE_HEARTBEAT_US : 0
    if (us > 0) this.runtime.timers.arm(this.heartbeat, instant(now + us))
  }

  private check(now: number): void {
    const { lastTraffic: seen, pace } = this
    const us = now - this.checkedAt
    const isExcused = pace.excuses(this.checkedAt, now)
    this.checkedAt = now
    // Asking the kernel takes long enough to make packets late.
    for (const drops of this.drops.values())
      if (isExcused || drops.tun.wait.mayHaveDropped) drops.check(isExcused)
    let [linkPackets, packets, bytes] = [0, 0, 0]
    for (const link of pace.links) linkPackets += link.packets
    for (const { state } of this.devices) {
      packets += state.counters['rx-packets'] + state.counters['tx-packets']
      bytes += state.counters['rx-bytes'] + state.counters['tx-bytes']
    }
    if (linkPackets > seen.linkPackets && this.devices.length > 0) {
      this.heartbeatUntil = now + PULSING_US
      this.onHeartbeat(instant(now))
    }
    const moved = linkPackets - seen.linkPackets + (this.board === null ? 0 : packets - seen.packets)
    if (moved >= LOAD_PACKETS) void this.loadRateWatch()
    // An endless period has no heavy traffic.
    this.rates?.check(isExcused ? Number.POSITIVE_INFINITY : us, packets - seen.packets, bytes - seen.bytes)
    Object.assign(seen, { linkPackets, packets, bytes })
  }
}
