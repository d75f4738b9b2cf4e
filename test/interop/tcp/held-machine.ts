/** This host with a clock that only the test moves: a node on a real device, to which a busy machine makes no difference. */
import { setTimeout as delay } from 'node:timers/promises'
import type { Node } from '../../../src/entry/node.ts'
import { type Instant, instant } from '../../../src/stack/base/time.ts'
import { loadShim, type Shim } from '../../../src/stack/host/shim.ts'
import { HostMachine, letRequestsPass } from '../../../src/stack/machine/host.ts'
import type { Alarm } from '../../../src/stack/machine/machine.ts'

const STEP_US = 1_000_000

interface HeldAlarm {
  readonly at: Instant
  readonly callback: () => void
}

/** The shim writes the host's time into an array at each exchange with a device. This one writes where nobody reads. */
function shimWithoutTime(): Shim {
  const shim = loadShim()
  const attach: Shim['attach'] = (fd, arena, descriptors, _time, onReady) =>
    shim.attach(fd, arena, descriptors, new Float64Array(1), onReady)
  return Object.create(shim, { attach: { value: attach } })
}

export class HeldMachine extends HostMachine {
  override readonly clock = { now: (): Instant => this.at }
  private at = instant(1_000_000)
  private readonly alarms = new Set<HeldAlarm>()
  private packets = (): { rx: number; tx: number } => ({ rx: 0, tx: 0 })
  /** Packets that the node had sent when {@link pass} last returned. */
  private told = 0

  constructor() {
    super(shimWithoutTime())
  }

  /** @param node - not started yet; it will have one device */
  adopt(node: Node): void {
    // Polling for some microseconds would never end.
    const { devices } = Object.assign(node.loop['busyPoll'], { spinUs: 0 } as object)
    this.packets = () => {
      const counters = devices[0]?.state.counters
      return { rx: counters?.['rx-packets'] ?? 0, tx: counters?.['tx-packets'] ?? 0 }
    }
  }

  override setAlarm(at: Instant, callback: () => void): Alarm {
    const alarm = { at, callback }
    this.alarms.add(alarm)
    return alarm
  }

  override cancelAlarm(alarm: Alarm): void {
    this.alarms.delete(alarm as HeldAlarm)
  }

  /** Resolves when this clock has moved by so many milliseconds. */
  pause(ms: number): Promise<void> {
    return new Promise(resolve => this.setAlarm(instant(this.at + ms * 1_000), resolve))
  }

  /** Lets the node do its work, and time pass until it sends a packet, at most `us` microseconds. @returns the time that passed */
  async pass(us: number): Promise<number> {
    const begin = this.at
    const end = instant(begin + us)
    for (await this.settled(); this.packets().tx === this.told; await this.settled()) {
      const [next] = [...this.alarms].filter(({ at }) => at <= end).sort((a, b) => a.at - b.at)
      this.at = instant(Math.max(this.at, next?.at ?? end))
      if (next === undefined) break
      this.alarms.delete(next)
      next.callback()
    }
    this.told = this.packets().tx
    return this.at - begin
  }

  /** Lets time pass until `work` is done. */
  async during<T>(work: Promise<T>, stepUs = STEP_US): Promise<T> {
    let isDone = false
    const ended = work.finally(() => {
      isDone = true
    })
    ended.catch(() => {})
    // The work may also wait for the host.
    for (; !isDone; await delay(5)) await this.pass(stepUs)
    return ended
  }

  private async settled(): Promise<void> {
    for (let before = -1; ; await letRequestsPass()) {
      const { rx, tx } = this.packets()
      if (rx + tx === before) return
      before = rx + tx
    }
  }
}
