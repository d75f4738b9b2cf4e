/** Reports a shared process that has no CPU time left: each of its nodes then waits for the others. */

import { counted } from '../../stack/base/text/quantities.ts'
import type { Tun } from '../../stack/driver/tun.ts'
import type { Machine } from '../../stack/machine/machine.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { LoadBoard } from '../loop/load-board.ts'
import { between, isHeavy, isSaturated, SHORTFALL_US_MIN, type ThreadTimes } from '../loop/saturation.ts'

/** Interval between two calls of {@link SharedLoad.check}, in ms. */
export const LOAD_CHECK_MS = 250
/** Time after a node's start in which the load does not count, in µs. Neighbours are found in that time. */
const SETTLE_US = 1_000_000

/** The part of a running node that the check reads. */
export interface LoadedNode {
  readonly runtime: Pick<Runtime, 'deviations'>
  readonly isPaused: boolean
  readonly devices: readonly Pick<Tun, 'counters'>[]
}

type LoadMachine = Pick<Machine, 'clock' | 'loadBoard'> & Required<Pick<Machine, 'threadTimes'>>

export class SharedLoad {
  private readonly machine: LoadMachine
  private readonly board: LoadBoard | null
  private readonly lastTraffic = new WeakMap<object, { packets: number; bytes: number }>()
  /** The node in whose verdict the deviation stands, so that a lab's verdict has it once. */
  private reporter: WeakRef<object> | null = null
  private last: { readonly at: number; readonly times: ThreadTimes } | null = null
  private settledAt = 0
  /** Requests to control ports since the last check. */
  private requests = 0
  private shortfallUs = 0
  private reportedUs = 0

  constructor(machine: LoadMachine) {
    const { loadBoard } = machine
    this.machine = machine
    this.board = loadBoard === undefined ? null : new LoadBoard(loadBoard, 'a process that nodes share')
  }

  /** Call it when a node begins or ends its start. */
  noteStart(): void {
    this.settledAt = this.machine.clock.now() + SETTLE_US
  }

  noteRequest(): void {
    this.requests++
  }

  /** Judges the time since the last call. @param readNodes - called only if the process is busy */
  check(readNodes: () => readonly LoadedNode[]): void {
    const { last, machine, requests } = this
    this.requests = 0
    const at = machine.clock.now()
    const times = { ...machine.threadTimes(), polledUs: 0 }
    this.last = { at, times }
    if (last === null) return
    const us = at - last.at
    const nodes = isSaturated(between(last.times, times), us) ? readNodes() : []
    // Requests to all control ports also keep the process busy, but without traffic they falsify nothing.
    const isControlLoadOnly = !this.hasHeavyTraffic(nodes, us) && requests > 0
    if (isControlLoadOnly || nodes.length < 2 || last.at < this.settledAt) {
      this.shortfallUs = Math.max(0, Math.min(this.shortfallUs, SHORTFALL_US_MIN) - us / 2)
      this.reportedUs = Math.min(this.reportedUs, this.shortfallUs)
      return
    }
    this.board?.post('saturated')
    this.shortfallUs += us
    if (this.shortfallUs >= SHORTFALL_US_MIN) this.report(nodes)
  }

  /** In the first busy period, this also counts the traffic of the quiet ones before. One period is not reported. */
  private hasHeavyTraffic(nodes: readonly LoadedNode[], us: number): boolean {
    let [allPackets, allBytes] = [0, 0]
    for (const { counters } of nodes.flatMap(({ devices }) => devices)) {
      const packets = counters['rx-packets'] + counters['tx-packets']
      const bytes = counters['rx-bytes'] + counters['tx-bytes']
      const before = this.lastTraffic.get(counters)
      this.lastTraffic.set(counters, { packets, bytes })
      allPackets += packets - (before?.packets ?? 0)
      allBytes += bytes - (before?.bytes ?? 0)
    }
    return isHeavy(allPackets, allBytes, us)
  }

  private report(nodes: readonly LoadedNode[]): void {
    // The verdict of a paused node cannot be read.
    const running = nodes.filter(({ isPaused }) => !isPaused).map(({ runtime }) => runtime)
    const runtime = running.find(one => one === this.reporter?.deref()) ?? running[0]
    if (runtime === undefined) return
    this.reporter = new WeakRef(runtime)
    runtime.deviations.note({
      kind: 'cpu',
      place: 'shared process',
      count: Math.round((this.shortfallUs - this.reportedUs) / 1_000),
      unit: 'millisecond',
      text: `without CPU time left, so its ${counted(nodes.length, 'node')} had to wait for each other`,
      remedy:
        'give the busy nodes "ownProcess: true", raise "shareProcesses", or stop other work on the machine',
    })
    this.reportedUs = this.shortfallUs
  }
}
