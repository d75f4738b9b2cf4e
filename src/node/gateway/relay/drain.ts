/**
 * The end of a run: waits until servers and mocks have the data that ended programs have sent.
 *
 * If a server stops reading for minutes, Linux discards the data regardless of the timeout. A mock that has not started
 * to read holds up to one buffer of data. `close()` does not wait for the mock to read it, but `exec` waits as long as
 * the mock has pending work.
 */

import { setImmediate, setTimeout } from 'node:timers/promises'
import { counted } from '../../../stack/base/text/quantities.ts'
import type { Node } from '../../node.ts'
import type { GatewayPart } from '../types.ts'

/** Longest times of a drain, in ms: while nothing moves although every server reads, and in all. */
const STALL_MS = 5_000
const DRAIN_MS = 60_000
/** Time after which Linux may discard a closed socket whose peer reads nothing, in ms. A reset shows that later. */
const ORPHAN_MS = 60_000
/** Time after which the wait is announced, in ms. */
const ANNOUNCE_AFTER_MS = 2_000
/** Longest time for a slow mock's work on its last data before the process ends, in ms. */
const LAST_WORK_MS = 1_000
const POLL_MS = 5

export class Drain {
  /** Number of connections whose server or mock did not take all of the program's data. */
  lost = 0
  private readonly node: Node
  private readonly parts: ReadonlyMap<string, GatewayPart>
  private startMs = 0
  private limitMs = DRAIN_MS
  private hasAnnounced = false
  private hadSlowMock = false

  constructor(node: Node, parts: ReadonlyMap<string, GatewayPart>) {
    this.node = node
    this.parts = parts
  }

  private sum(key: 'unfinished' | 'behind' | 'broken' | 'unclaimed'): number {
    return [...this.parts.values()].reduce((sum, part) => sum + (part[key] ?? 0), 0)
  }

  private get elapsedMs(): number {
    return performance.now() - this.startMs
  }

  /** The programs' kernel goes on sending after their exit. */
  async run(limitMs: number = DRAIN_MS): Promise<void> {
    this.startMs = performance.now()
    this.limitMs = limitMs
    let movedAt = 0
    let before = ''
    let cutOff = 0
    for (let now = 0; now < limitMs; now = this.elapsedMs) {
      if (now > ORPHAN_MS) cutOff += this.parts.get('tcp')!.countCutOff!()
      const lagging = this.sum('behind')
      const left = lagging + this.sum('unfinished')
      const state = JSON.stringify([left, this.node.network.counters()])
      this.hadSlowMock ||= Boolean(this.parts.get('flows')!.behind)
      if (state !== before || lagging > 0) movedAt = now
      else if (left === 0 || now > movedAt + STALL_MS) break
      if (lagging > 0) this.announce()
      before = state
      await setTimeout(left === 0 ? 0 : POLL_MS)
      // The event loop reads the device between a timer and an immediate.
      await setImmediate()
    }
    this.reportLost(this.sum('behind'), this.sum('broken'))
    // A mock that got such a reset may count as broken too.
    this.lost += Math.max(0, cutOff - this.sum('broken'))
    if (cutOff > 0)
      this.warn(
        `data is lost on ${counted(cutOff, 'connection')}: Linux discarded it, since the server or mock paused ` +
          'too long after the program exited. Let the program wait for an answer',
      )
    if (this.lost === 0 && this.sum('unfinished') > 0)
      this.warn('gave up waiting: data that was sent last may be lost')
  }

  /**
   * For a process that ends with its closed network. A mock that has not begun to read may do so later, or never.
   * An empty event loop shows that it never will.
   */
  async awaitMocks(): Promise<void> {
    let onIdle!: () => void
    const idle = new Promise<boolean>(resolve => process.once('beforeExit', (onIdle = () => resolve(true))))
    const isIdleWithin = (ms: number): Promise<boolean> =>
      Promise.race([idle, setTimeout(ms, false, { ref: false })])
    try {
      while (this.sum('unclaimed') > 0) {
        if (await isIdleWithin(10 * POLL_MS)) return
        if (this.elapsedMs >= this.limitMs) return this.reportLost(this.sum('unclaimed'), 0)
        this.hadSlowMock = true
        this.announce()
      }
      if (this.hadSlowMock) await isIdleWithin(LAST_WORK_MS)
    } finally {
      process.off('beforeExit', onIdle)
    }
  }

  private announce(): void {
    if (this.hasAnnounced || this.elapsedMs < ANNOUNCE_AFTER_MS) return
    this.hasAnnounced = true
    const text = `waiting up to ${this.limitMs / 1000} s for a server or mock to read the program's data`
    this.node.events.add('info', 'gateway.waiting', text)
  }

  private reportLost(late: number, broken: number): void {
    this.lost += late + broken
    if (broken > 0)
      this.warn(
        `data is lost: the server or mock ended ${counted(broken, 'connection')} before it had read all`,
      )
    if (late > 0)
      this.warn(
        `data is lost on ${counted(late, 'connection')}: the server or mock did not read it within ` +
          `${this.limitMs / 1000} s. To wait longer, raise --close-timeout, or the timeout of close()`,
      )
  }

  private warn(text: string): void {
    this.node.events.add('warn', 'gateway.undelivered', text)
  }
}
