/** A series of echo requests, and its statistics. */
import { setTimeout as delay } from 'node:timers/promises'
import { LATE_MS_MAX, type LateReply } from '../network/late-replies.ts'
import type { EchoResult, Network } from '../network/network.ts'
import type { PingRequest } from './requests.ts'

/** The final summary, in the terms of ping(8). */
export interface PingSummary {
  readonly kind: 'summary'
  readonly address: string
  readonly sent: number
  readonly received: number
  readonly lossPercent: number
  /** Round trip in milliseconds; null without a reply. */
  readonly rtt: {
    readonly min: number
    readonly avg: number
    readonly max: number
    readonly mdev: number
  } | null
  /** Replies that came after the timeout, and the longest of their times in ms. The other figures count them as lost. */
  readonly late?: { readonly count: number; readonly max: number }
}

/** A result, with the late replies that came since the result before. */
export type SeriesResult = EchoResult & { readonly late?: readonly LateReply[] }

/** Counts echo requests and replies. */
export class PingStatistics {
  private readonly address: string
  private sent = 0
  private readonly times: number[] = []
  private late: PingSummary['late']

  constructor(address: string) {
    this.address = address
  }

  add(result: SeriesResult): void {
    for (const { milliseconds } of result.late ?? [])
      this.late = { count: (this.late?.count ?? 0) + 1, max: Math.max(this.late?.max ?? 0, milliseconds) }
    this.sent++
    if (result.kind === 'reply') this.times.push(result.milliseconds)
  }

  summary(): PingSummary {
    const { address, sent, times, late } = this
    const received = times.length
    const lossPercent = sent === 0 ? 0 : Math.round(((sent - received) / sent) * 1_000) / 10
    return {
      kind: 'summary',
      address,
      sent,
      received,
      lossPercent,
      rtt: roundTrips(times),
      ...(late && { late }),
    }
  }
}

/** Checks a request as the control port does, and adds the defaults. @throws StackError `ERR_BAD_ARGUMENT` */
export async function checkPing(input: object): Promise<PingRequest> {
  const { checkRequest } = await import('../base/check-request.ts')
  return checkRequest((await import('./requests.ts')).pingRequest, input) as PingRequest
}

/** Sends the requests and reports each result; ends early, with the statistics so far, when `signal` is aborted. */
export async function pingSeries(
  network: Pick<Network, 'ping'>,
  request: PingRequest,
  signal: AbortSignal,
  report: (line: SeriesResult | PingSummary) => void,
): Promise<void> {
  const statistics = new PingStatistics(request.address)
  const { address, bytes, timeoutMs, ttl } = request
  const late: LateReply[] = []
  const lastArrived = new AbortController()
  for (let sequence = 1; sequence <= request.count && !signal.aborted; sequence++) {
    const startMs = performance.now()
    const own = await network.ping({
      address,
      sequence,
      bytes,
      timeoutMs,
      signal,
      onLate: milliseconds => {
        late.push({ sequence, milliseconds })
        if (sequence === request.count) lastArrived.abort()
      },
      ...(ttl === undefined ? {} : { ttl }),
    })
    // A request that was aborted before its timeout does not count as lost.
    if (signal.aborted && own.kind === 'timeout') break
    if (sequence === request.count && own.kind === 'timeout') {
      // As ping(8), wait at the end for twice the longest round trip.
      const slowestMs = Math.max(statistics.summary().late?.max ?? 0, ...late.map(one => one.milliseconds))
      const restMs = Math.min(2 * slowestMs, LATE_MS_MAX) - timeoutMs
      if (restMs > 0)
        await delay(restMs, undefined, { signal: AbortSignal.any([signal, lastArrived.signal]) }).catch(
          () => {},
        )
    }
    const result = late.length === 0 ? own : { ...own, late: late.splice(0) }
    statistics.add(result)
    report(result)
    const rest = request.intervalMs - (performance.now() - startMs)
    if (sequence < request.count && rest > 0) await delay(rest, undefined, { signal }).catch(() => {})
  }
  report(statistics.summary())
}

function roundTrips(times: readonly number[]): PingSummary['rtt'] {
  if (times.length === 0) return null
  const round = (ms: number): number => Math.round(ms * 1_000) / 1_000
  const avg = times.reduce((sum, ms) => sum + ms, 0) / times.length
  const squares = times.reduce((sum, ms) => sum + (ms - avg) ** 2, 0) / times.length
  return {
    min: round(Math.min(...times)),
    avg: round(avg),
    max: round(Math.max(...times)),
    mdev: round(Math.sqrt(squares)),
  }
}
