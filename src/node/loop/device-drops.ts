/** Reports the packets that the kernel dropped in front of a device, because the stack did not read them in time. */

import { declareCounters, limit } from '../../stack/base/counters.ts'
import type { Tun } from '../../stack/driver/tun.ts'
import type { Stream } from '../../stack/streams/stream.ts'

const LIMITS = declareCounters({
  full: limit(
    'overrun',
    "dropped in the kernel's queue in front of the device, because Putnext did not keep up",
    'send fewer or larger packets, or stop other work on the machine',
  ),
})

/** Returns the kernel's count of drops. It may throw, if the device is gone. */
export type DropCounter = () => number

export class DeviceDrops {
  readonly tun: Tun
  private readonly stream: Stream
  private readonly location: string
  private readonly counter: DropCounter
  private dropped = 0
  /** The packets that had been read when the kernel was last asked. */
  private received = 0

  constructor(stream: Stream, location: string, counter: DropCounter) {
    this.stream = stream
    this.tun = stream.driverState as Tun
    this.location = location
    this.counter = counter
    // A persistent device has a history.
    this.readNewDrops()
  }

  /** True if the queue can have been full since the last {@link check}. */
  get hasReceived(): boolean {
    return this.tun.counters['rx-packets'] > this.received
  }

  /** @param isExcused - the user has paused the node, which explains the drops */
  check(isExcused: boolean): void {
    const count = this.readNewDrops()
    if (count <= 0 || isExcused) return
    this.stream.runtime.drops.at(LIMITS, this.location).full += count
  }

  private readNewDrops(): number {
    const { tun, dropped } = this
    this.received = tun.counters['rx-packets']
    tun.wait.mayHaveDropped = false
    try {
      this.dropped = this.counter()
    } catch {
      // The device is gone. Its last long run of packets has been checked.
    }
    return this.dropped - dropped
  }
}
