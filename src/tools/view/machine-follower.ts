/** Fetches the entries of one machine of a lab from the command `lab-watch` there, and converts their times. */
import { PassThrough } from 'node:stream'
import { text } from 'node:stream/consumers'
import { setTimeout as delay } from 'node:timers/promises'
import { runOnMachine } from '../../lab/machines/client.ts'
import { readMessages, send } from '../../lab/machines/messages.ts'
import type { LabDirectory } from '../../lab/state/lab-directory.ts'
import type { EntrySink, TimelineEntry } from '../../node/watch/entries.ts'
import { hostNowUs } from '../../node/watch/host-clock.ts'
import { StackError } from '../../stack/base/errors.ts'
import { MachineClock } from '../timeline/machine-clock.ts'

export const REPORTS_VERSION = 1

/** Without `entries`, it asks only for the time. The first request for entries starts the watch. */
export interface ReportRequest {
  readonly version: number
  readonly entries?: {
    readonly hasPackets: boolean
    /** Nodes whose plumbing is wanted. */
    readonly plumbingOf: readonly string[]
    readonly isLast: boolean
  }
}

export interface MachineReport {
  /** The machine's time, or the time up to which its entries are complete, in µs. */
  readonly us: number
  readonly entries: readonly TimelineEntry[]
}

const FETCH_MS = 100
/** Round trips that are measured before the first entry. */
const FIRST_TRIPS = 10
/** Longest wait for the last entries, in ms. */
const END_MS = 15_000

export class MachineFollower {
  /** Local time up to which the machine has reported, in µs. */
  untilUs = Number.NEGATIVE_INFINITY
  readonly plumbingOf = new Set<string>()
  private readonly clock = new MachineClock()
  private readonly requests = new PassThrough()
  private readonly reports: AsyncGenerator<MachineReport, void>
  /** Resolves when the command has ended, with the error to report if it ended too early. */
  private readonly ended: Promise<Error>

  /** Starts the command. @param signal - ends the command, if {@link run} does not end it in time */
  constructor(directory: LabDirectory, machine: number, signal: AbortSignal) {
    const [stdout, stderr] = [new PassThrough(), new PassThrough()]
    const overdue = new AbortController()
    signal.addEventListener('abort', () => setTimeout(() => overdue.abort(), END_MS).unref())
    const options = { stdin: this.requests, stdout, stderr, signal: overdue.signal }
    const exited = runOnMachine(directory, machine, ['lab-watch', directory.lab], options).finally(() => {
      stdout.end()
      stderr.end()
    })
    this.reports = readMessages(stdout)
    this.ended = Promise.all([exited, text(stderr)]).then(
      ([code, output]) =>
        new StackError('ERR_HOST', output.trim() || `its watcher ended with exit code ${code}`),
      (error: Error) => error,
    )
  }

  /** Resolves when the machine answers and its clock is known. A failure shows in {@link run}. */
  async prepare(): Promise<void> {
    for (let trip = 0; trip < FIRST_TRIPS; trip++) await this.measureClock().catch(() => {})
  }

  /** Follows the machine until the signal aborts. @throws StackError if the machine's watcher ends first */
  async run(take: EntrySink, signal: AbortSignal, hasPackets: boolean): Promise<void> {
    try {
      for (let isLast = false; !isLast; await delay(FETCH_MS, null, { signal }).catch(() => {})) {
        isLast = signal.aborted
        // A report with entries is slower on its way back, which would bias the clock.
        await this.measureClock()
        const plumbingOf = [...this.plumbingOf]
        this.plumbingOf.clear()
        const { us, entries } = await this.request({ entries: { hasPackets, plumbingOf, isLast } })
        take(entries.map(entry => ({ ...entry, us: this.clock.toLocal(entry.us) })))
        this.untilUs = this.clock.toLocal(us)
      }
    } finally {
      this.untilUs = Number.POSITIVE_INFINITY
      this.requests.end()
      await this.ended
    }
  }

  private async measureClock(): Promise<void> {
    const sentUs = hostNowUs()
    const { us } = await this.request({})
    this.clock.measure(sentUs, us, hostNowUs())
  }

  private async request(request: Omit<ReportRequest, 'version'>): Promise<MachineReport> {
    send<ReportRequest>(this.requests, { version: REPORTS_VERSION, ...request })
    const { done, value } = await this.reports.next()
    if (done) throw await this.ended
    return value
  }
}
