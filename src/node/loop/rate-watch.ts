/** Reports the time in which the CPU, and not a link, set the rate of heavy traffic. */
import type { PacedLink } from '../../stack/streams/health/pace.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { LoadBoard } from './load-board.ts'
import {
  between,
  bottleneckLink,
  isFull,
  isHeavy,
  isSaturated,
  type LinkLoad,
  SHORTFALL_US_MIN,
  type ThreadTimes,
} from './saturation.ts'

/** Traffic up to this multiple of the rates of the full links may be limited by those. */
const EXPLAINED_FACTOR = 2

const formatRate = (bits: number): string =>
  bits >= 1e9 ? `${Number((bits / 1e9).toFixed(1))} Gbit/s` : `${Math.round(bits / 1e6)} Mbit/s`

export class RateWatch {
  board: Pick<LoadBoard, 'post' | 'read'> | null = null
  /** True in a process that is the source of no traffic. */
  onlyForwards = false
  private readonly runtime: Runtime
  private readonly readTimes: () => ThreadTimes
  private readonly counted = new WeakMap<PacedLink, LinkLoad>()
  /** Null unless the last period had heavy traffic. */
  private times: ThreadTimes | null = null
  private shortfallUs = 0
  private shortfallBytes = 0
  private reportedUs = 0

  /** @param readTimes - returns the thread's times since its start */
  constructor(runtime: Runtime, readTimes: () => ThreadTimes) {
    this.runtime = runtime
    this.readTimes = readTimes
  }

  /** Judges the last `us` µs, in which the stack's devices moved `packets` and `bytes`. */
  check(us: number, packets: number, bytes: number): void {
    const { board, runtime } = this
    const links = [...runtime.pace!.links].map(link => this.loadOf(link))
    const full = links.filter(one => isFull(one, us))
    const ownFullBits = full.reduce((sum, { rate }) => sum + rate, 0)
    if (ownFullBits > 0) board?.post('full', ownFullBits)
    const mayBeShort = links.filter(one => !full.includes(one))
    const postedBits = bottleneckLink(mayBeShort, us) ? Number(board?.read('full', runtime.wallMs()) ?? 0) : 0
    // A full link explains only as much traffic as it could be holding back.
    const explainedBytes = (EXPLAINED_FACTOR * Math.max(ownFullBits, postedBits || 0) * us) / 8e6
    const link = bottleneckLink(
      mayBeShort.filter(({ bytes }) => bytes > explainedBytes),
      us,
    )
    const before = this.times
    const matters = link !== undefined || (board !== null && isHeavy(packets, bytes, us))
    const times = matters ? this.readTimes() : null
    this.times = times
    const isOwnFault = before !== null && times !== null && isSaturated(between(before, times), us)
    // A process that only forwards delays or drops datagrams when it is saturated. Only TCP slows down without a trace.
    const slowsDown = isOwnFault && (!this.onlyForwards || links.some(one => one.tcpSamples > 0))
    if (slowsDown) board?.post('saturated')
    if (link === undefined) return this.decayShortfall(us)
    const culprit = board?.read('saturated', runtime.wallMs()) ?? (slowsDown ? 'the process' : null)
    if (culprit === null) return this.decayShortfall(us / 2)
    this.shortfallUs += us
    this.shortfallBytes += link.bytes
    if (this.shortfallUs >= SHORTFALL_US_MIN) this.report(link, culprit)
  }

  /** Lets a period without a shortfall cancel one with it. */
  private decayShortfall(us: number): void {
    const leftUs = Math.max(0, Math.min(this.shortfallUs, SHORTFALL_US_MIN) - us)
    this.shortfallBytes = leftUs && (this.shortfallBytes * leftUs) / this.shortfallUs
    this.reportedUs = Math.min(this.reportedUs, leftUs)
    this.shortfallUs = leftUs
  }

  private report({ place, rate }: LinkLoad, culprit: string): void {
    const rates = `${formatRate((this.shortfallBytes * 8e6) / this.shortfallUs)} of ${formatRate(rate)}`
    this.runtime.deviations.note({
      kind: 'cpu',
      place,
      count: Math.round((this.shortfallUs - this.reportedUs) / 1_000),
      unit: 'millisecond',
      text: `at ${rates}, because ${culprit} had no CPU time left and did not keep up`,
      remedy:
        'lower the rates of the links, stop other work on the machine, or simulate the lab in virtual time',
    })
    this.reportedUs = this.shortfallUs
  }

  private loadOf(link: PacedLink): LinkLoad {
    const { place, rate, packets, bytes, tcpSamples } = link
    const before = this.counted.get(link) ?? link
    this.counted.set(link, { place, rate, packets, bytes, tcpSamples })
    return {
      place,
      rate,
      packets: packets - before.packets,
      bytes: bytes - before.bytes,
      tcpSamples: tcpSamples - before.tcpSamples,
    }
  }
}

export function rateWatchOf(
  runtime: Runtime,
  readTimes: () => ThreadTimes,
  board: { readonly path: string; readonly name: string; readonly onlyForwards: boolean } | null,
): RateWatch {
  const watch = new RateWatch(runtime, readTimes)
  watch.board = board && new LoadBoard(board.path, board.name)
  watch.onlyForwards = board?.onlyForwards ?? false
  return watch
}
