/**
 * Chooses the samples of connections that become entries. An idle connection is sampled only once. A stack tracks 256
 * connections per thread, and prefers those that receive packets. Of a kernel, about the first 4,096 are read.
 */
import type { TcpSample, TcpSamples } from '../../stack/base/tcp-sample.ts'
import type { ConnectionLabels } from '../base/connection-names.ts'
import type { ConnectionEntry } from './entries.ts'

/** Most samples of open connections in one report. Half go to the busiest, half to those that have waited longest. */
export const REPORTED_MAX = 32
/** A connection that has moved fewer bytes than this is reported only after {@link IDLE_REPORT_US}. */
const BUSY_BYTES = 2_048
const IDLE_REPORT_US = 450_000
/** Usual time between two samples, in µs. */
const SAMPLE_US = 100_000

const keyOf = ({ local, remote }: TcpSample): string => `${local} ${remote}`
const totalBytes = ({ sent, acked, received }: TcpSample): number => sent + acked + received

export class ConnectionReports {
  private readonly node: string
  private readonly hiddenSuffix: string
  private readonly names: ConnectionLabels | undefined
  private readonly reported = new Map<string, ConnectionEntry>()

  /** @param hiddenPort - connections from or to this port are left out */
  constructor(node: string, hiddenPort: number, names?: ConnectionLabels) {
    this.names = names
    this.node = node
    this.hiddenSuffix = `:${hiddenPort}`
  }

  /** Lets idle connections be reported once more. */
  repeat(): void {
    this.reported.clear()
  }

  take({ samples, isPartial }: TcpSamples, us: number): ConnectionEntry[] {
    const { node, hiddenSuffix: hidden, reported } = this
    const due = samples.flatMap(sample => {
      const last = reported.get(keyOf(sample))
      if (sample.local.endsWith(hidden) || sample.remote.endsWith(hidden) || !isDue(sample, last, us))
        return []
      return { sample, moved: totalBytes(sample) - (last ? totalBytes(last) : 0), lastUs: last?.us ?? -1 }
    })
    const isCrowded = isPartial || due.length > 4 * REPORTED_MAX
    const busiest = due.sort((one, other) => other.moved - one.moved).splice(0, REPORTED_MAX / 2)
    const oldest = due.sort((one, other) => one.lastUs - other.lastUs).slice(0, REPORTED_MAX / 2)
    const entries = [...busiest, ...oldest].map(({ sample }): ConnectionEntry => {
      const flow = this.names?.get(sample) ?? reported.get(keyOf(sample))?.flow
      return {
        type: 'connection',
        node,
        us,
        ...sample,
        ...(isCrowded && { isPartial: true }),
        ...(flow && { flow }),
      }
    })
    for (const entry of entries) reported.set(keyOf(entry), entry)
    const states = new Map(samples.map(sample => [keyOf(sample), sample.state]))
    for (const [key, last] of reported) {
      // A connection that a partial list lacks may still be open.
      const isClosed = states.has(key) ? states.get(key) === 'CLOSED' : !isPartial
      if (isClosed || !states.has(key)) reported.delete(key)
      if (isClosed && last.state !== 'CLOSED') entries.push({ ...last, us, state: 'CLOSED' })
    }
    return entries
  }
}

function isDue(now: TcpSample, last: ConnectionEntry | undefined, us: number): boolean {
  if (now.state !== last?.state || now.retransmits !== last.retransmits) return true
  // Otherwise an end that sends once in each long round trip would only be seen just after it has sent.
  const { sinceSentUs = 0 } = now
  if (now.sent > now.acked && sinceSentUs >= SAMPLE_US && sinceSentUs < now.rttUs) return true
  const moved = Math.abs(totalBytes(now) - totalBytes(last))
  const isPending = now.sent + now.unsent > now.acked || now.unread !== last.unread
  return moved >= BUSY_BYTES || (us - last.us >= IDLE_REPORT_US && (moved > 0 || isPending))
}
