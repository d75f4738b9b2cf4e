/** Keeps the exceptions and timers of a user's protocol from outliving or harming the stack. */
import { StackError } from '../../base/errors.ts'
import type { Instant } from '../../base/time.ts'
import { Timer } from '../../base/timers.ts'
import { placeOfError } from '../../streams/open-error.ts'
import type { Runtime } from '../../streams/runtime.ts'
import type { ProtocolTimer } from './types.ts'

/** Reports an exception from a user's code. @returns the error for its program */
export function protocolFault(runtime: Runtime, name: string, cause: unknown): StackError {
  runtime.counters['module-faults']++
  const reason = cause instanceof Error ? cause.message : String(cause)
  runtime.failures.note({
    module: name,
    stream: 'ip',
    reason,
    place: placeOfError({}, cause),
    isStopped: false,
  })
  runtime.event('error', 'stream.module-fault', `${name} threw: ${(cause as Error)?.stack ?? String(cause)}`)
  return new StackError('ERR_MODULE_FAULT', `${name} failed: ${String(cause)}`, { cause })
}

/** Most timers of one connection, or of one protocol without connections. */
const TIMERS_MAX = 1_024

/** Timers that end with their owner. */
export class TimerGroup {
  private readonly runtime: Runtime
  private timers: Timer[] | null = []

  constructor(runtime: Runtime) {
    this.runtime = runtime
  }

  add(callback: () => void): ProtocolTimer {
    const { timers, clock } = this.runtime
    const timer = new Timer(callback)
    if (this.timers?.length === TIMERS_MAX) throw new RangeError(`more than ${TIMERS_MAX} timers: reuse them`)
    this.timers?.push(timer)
    return {
      get armed() {
        return timer.armed
      },
      set: delayMs => {
        if (!Number.isFinite(delayMs)) throw new RangeError(`a timer cannot wait ${delayMs} ms`)
        const at = clock.now() + Math.max(1, Math.ceil(1_000 * delayMs))
        if (this.timers !== null) timers.arm(timer, at as Instant)
      },
      cancel: () => timers.cancel(timer),
    }
  }

  close(): void {
    for (const timer of this.timers ?? []) this.runtime.timers.cancel(timer)
    this.timers = null
  }
}
