/** Has each process of a lab watch for stalls while events are played. The findings come with its verdict. */

import { ControlClient } from '../../node/control/client.ts'
import type { NoteStall } from '../../node/flows/channel-client.ts'
import { StallWatch } from '../../node/loop/stall-watch.ts'
import type { Deviation, ProcessStall, Verdict } from '../../stack/base/verdict.ts'
import { uniteVerdicts, withStalls } from '../../stack/base/verdict-sum.ts'
import { Deviations } from '../../stack/streams/health/deviations.ts'
import { isWorkload } from '../file/events/workload-plan.ts'
import { cableState } from '../netns/cable.ts'
import { CONTROL_TIMEOUT_MS } from '../netns/health.ts'
import type { RunningLab } from '../netns/running-lab.ts'
import { incarnationState } from '../state/node-incarnation.ts'
import { FABRIC, type LabEvent } from '../topology/topology.ts'

/** Interval at which the requests are repeated, and the time for which one holds if this process dies; in ms. */
const [REPEAT_MS, HOLD_MS] = [60_000, 300_000]

export class PlayedStalls {
  private readonly running: RunningLab | null
  private readonly deviations = new Deviations(Date.now)
  private readonly sinceMs = Date.now()
  private readonly stalls = new Map<string, ProcessStall>()
  private ownWatch: StallWatch | null = null
  private timer: NodeJS.Timeout | undefined
  /** Time until which an event that blocks this process explains a stall, by `performance.now()`. */
  private excusedUntil = 0

  /** @param running - null for a lab in this process */
  constructor(running: RunningLab | null) {
    this.running = running
  }

  /** Takes the figure of a process that only this play has. */
  readonly note: NoteStall = ({ place, longestMs }) => {
    if (longestMs >= (this.stalls.get(place)?.longestMs ?? 0))
      this.stalls.set(place, { place, sinceMs: this.sinceMs, longestMs })
  }

  async start(events: readonly LabEvent[]): Promise<void> {
    const { running, deviations } = this
    await this.queryStalls(HOLD_MS)
    this.timer = setInterval(() => void this.queryStalls(HOLD_MS), REPEAT_MS).unref()
    // Workloads that begin at once need nothing more from a player that runs no nodes.
    const matters = running === null || events.some(event => !isWorkload(event) || event.atMs > 0)
    const location = running === null ? 'the process of the lab' : 'the process that plays the events'
    const isExcused = (ms: number): boolean => performance.now() - ms < this.excusedUntil
    this.ownWatch = new StallWatch({ location, deviations, isExcused, matters: () => matters }, this.sinceMs)
  }

  /** Applies a fault. The time in which it starts a node, or waits for another process, is no stall. */
  async around({ action, targets }: LabEvent, apply: () => Promise<void>): Promise<void> {
    if (this.running === null && action !== 'start') return await apply()
    // A reading takes note of a stall that has made this event late.
    this.deviations.read()
    this.excusedUntil = Number.POSITIVE_INFINITY
    try {
      await apply()
    } finally {
      this.excusedUntil = performance.now()
    }
    // An event may start a node, or the cable process.
    void this.queryStalls(HOLD_MS, action === 'start' || action === 'continue' ? targets : [FABRIC])
  }

  async stop(): Promise<void> {
    clearInterval(this.timer)
    this.ownWatch?.stop()
    await this.queryStalls(0)
  }

  /** Adds the findings of this play's own processes, and names each shared process once. */
  complete(verdict: Verdict): Verdict {
    const incarnations = this.running?.summary().sharedLives
    const once = <T extends Deviation | ProcessStall>(
      all: readonly T[],
      isStall: (one: T) => boolean,
    ): T[] => {
      const seen = new Set<number>()
      return all.filter(one => {
        const pid = isStall(one) ? incarnations?.get(one.node!)?.process.pid : undefined
        return pid === undefined || (!seen.has(pid) && seen.add(pid))
      })
    }
    const deviations = once(verdict.deviations, ({ unit }) => unit === 'stall')
    const stalls = once(
      (verdict.stalls ?? []).toSorted((a, b) => b.longestMs - a.longestMs),
      () => true,
    )
    const ofLab = { ...verdict, deviations, ...withStalls(stalls) }
    return uniteVerdicts([ofLab, this.deviations.read(), { stalls: [...this.stalls.values()] }])
  }

  /** A process that does not answer is in the verdict for that. */
  private async queryStalls(forMs: number, only?: readonly string[]): Promise<void> {
    const { running } = this
    if (running === null || !running.directory.exists) return
    const summary = running.summary()
    const stacks = running.topology.nodes.flatMap(({ name, kind }) => (kind === 'linux' ? [] : name))
    const queries = [...stacks, FABRIC]
      .filter(name => only?.includes(name) ?? true)
      .filter(name => (name === FABRIC ? cableState(running) : incarnationState(summary, name)) === 'running')
      .map(name => new ControlClient(running.directory.socket(name), CONTROL_TIMEOUT_MS))
    await Promise.allSettled(
      queries.map(client => client.json('GET', `/stalls?since=${this.sinceMs}&for=${forMs}`)),
    )
  }
}
