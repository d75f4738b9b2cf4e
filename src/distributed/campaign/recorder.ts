/** Records a history of client operations. */
import { callGuarded } from '../../stack/base/rethrow.ts'
import type { HistoryEvent } from './history.ts'

/** An operation that a client is about to perform. */
export interface Intent {
  readonly f: string
  readonly key?: string
  readonly value: unknown
}

/**
 * Records the operations of clients as a history, which a consistency checker can then verify. `findNoOrder` checks
 * that the operations on keys, locks and counters were linearizable. `findDisorder` checks that transactions were
 * serializable.
 * @example
 * ```js
 * import { findNoOrder, operationsOf, Recorder, REGISTER } from 'putnext/testing'
 *
 * let stored = null
 * const service = { write: async value => { stored = value }, read: async () => null } // forgets everything
 * const recorder = new Recorder(() => Math.round(performance.now() * 1000))
 * const client = recorder.client()
 * const isRefused = error => error.code === 'ERR_BUSY' // any other error leaves the outcome unknown
 * await client.do({ f: 'write', value: 5 }, () => service.write(5), isRefused)
 * await client.do({ f: 'read', value: null }, () => service.read(), isRefused)
 * const problem = findNoOrder(operationsOf(recorder.events), REGISTER)
 * console.log(problem.next.map(({ f, result }) => `${f} gave ${result.value}`).join())
 * ```
 * Output:
 * ```text
 * read gave null
 * ```
 */
export class Recorder {
  /** The history so far, in the order of time. */
  readonly events: HistoryEvent[] = []
  private readonly now: () => number
  private processes = 0

  /** @param now - microseconds */
  constructor(now: () => number) {
    this.now = now
  }

  /**
   * Creates a client, which must run only one operation at a time.
   * @param onEvent - called after each of its events is recorded
   */
  client(onEvent?: (event: HistoryEvent) => void): RecordedClient {
    return new RecordedClient(this, onEvent)
  }

  /** Returns an unused client ID for the `process` field of events. */
  newProcess(): number {
    return this.processes++
  }

  /** Appends an event with the current time. */
  add(event: Omit<HistoryEvent, 'time'>): void {
    this.events.push({ ...event, time: this.now() })
  }
}

/**
 * One client in a recorded history. It records the start and the outcome of each operation. {@link Recorder.client}
 * returns one.
 */
export class RecordedClient {
  private readonly recorder: Recorder
  private readonly onEvent: ((event: HistoryEvent) => void) | undefined
  private process: number

  /** @internal */
  constructor(recorder: Recorder, onEvent?: (event: HistoryEvent) => void) {
    this.onEvent = onEvent
    this.recorder = recorder
    this.process = recorder.newProcess()
  }

  /**
   * Runs an operation, and records its start and its outcome.
   * @param act - returns the result in the history's format
   * @param hasFailed - whether an error means that the operation had no effect, and never will
   * @throws whatever `act` throws
   */
  async do<T>(intent: Intent, act: () => Promise<T>, hasFailed: (error: unknown) => boolean): Promise<T> {
    const { recorder, process } = this
    this.add({ type: 'invoke', process, ...intent })
    try {
      const value = await act()
      this.add({ type: 'ok', process, ...intent, value })
      return value
    } catch (error) {
      const type = hasFailed(error) ? 'fail' : 'info'
      this.add({ type, process, ...intent })
      if (type === 'info') this.process = recorder.newProcess()
      throw error
    }
  }

  private add(event: Omit<HistoryEvent, 'time'>): void {
    this.recorder.add(event)
    callGuarded(() => this.onEvent?.(this.recorder.events.at(-1)!))
  }
}
