/** Keeps the exceptions and timers of a user's protocol from outliving or harming the stack. */

import { StackError } from '../../base/errors.ts'
import type { Instant } from '../../base/time.ts'
import { Timer } from '../../base/timers.ts'
import { errorLocation, resultError, shown, thrownMessage, withLocation } from '../../base/user-code.ts'
import { misuse } from '../../checks/calls/misuse.ts'
import { formatTrace, recordFailure } from '../../checks/code-failure.ts'
import { HookRunner } from '../../checks/runner.ts'
import type { Runtime } from '../../streams/runtime.ts'
import type { ProtocolDefinition, ProtocolTimer } from './types.ts'

type Definition = Pick<ProtocolDefinition, 'name' | 'over'>

export type ProtocolRunner = HookRunner<Definition>

/**
 * Records an exception from a user's code.
 * @param isRunning - false for a version that does not start, which is not listed as failed
 * @returns the error for its program
 */
export function protocolFault(
  runtime: Runtime,
  { kind, definition }: ProtocolRunner,
  cause: unknown,
  isRunning = true,
): StackError {
  const { name: module, over } = definition
  const [reason, location] = [thrownMessage(cause), errorLocation(definition, cause)]
  const fault = { kind, module, stream: 'ip' in over ? 'ip' : 'udp', reason, place: location }
  recordFailure(
    runtime,
    { ...fault, source: isRunning ? definition : null },
    `${module} threw: ${formatTrace(cause)}`,
    cause,
  )
  return new StackError('ERR_MODULE_FAULT', withLocation(`${module} failed: ${reason}`, location), { cause })
}

/** @param onFault - gets the error for the program, once the failure is recorded */
export function protocolRunner(
  runtime: Runtime,
  kind: 'protocol' | 'transport',
  definition: Definition,
  onFault?: (error: StackError) => void,
): ProtocolRunner {
  const runner: ProtocolRunner = new HookRunner(kind, definition, runtime, cause => {
    const error = protocolFault(runtime, runner, cause)
    onFault?.(error)
  })
  return runner
}

/** @param shape - the handlers that `hook` must return, for the message */
export function checkHandlers(runner: ProtocolRunner, hook: string, handlers: unknown, shape: string): void {
  if (typeof runner.check(hook, handlers) !== 'object' || handlers === null)
    throw resultError(runner.definition, `${hook} must return its handlers, ${shape}, not ${shown(handlers)}`)
}

/** Most armed timers of one connection, or of one protocol without connections. */
const TIMERS_MAX = 1_024

interface GroupEntry {
  readonly timer: Timer
  /** Its index among the armed ones, or -1. */
  slot: number
}

/** Timers that end with their owner. It holds only the armed ones, so the others need no release. */
export class TimerGroup {
  private readonly runtime: Runtime
  private readonly armed: GroupEntry[] = []
  private isClosed = false

  constructor(runtime: Runtime) {
    this.runtime = runtime
  }

  add(callback: () => void): ProtocolTimer {
    const { timers, clock } = this.runtime
    const timer = new Timer(() => {
      this.disarm(entry)
      callback()
    })
    const entry: GroupEntry = { timer, slot: -1 }
    const handle: ProtocolTimer = {
      get armed() {
        return timer.armed
      },
      set: delayMs => {
        if (!Number.isFinite(delayMs))
          throw misuse(
            handle.set,
            null,
            `a timer cannot wait ${shown(delayMs)} ms: pass a finite number, or call cancel`,
          )
        const at = clock.now() + Math.max(1, Math.ceil(1_000 * delayMs))
        if (this.isClosed) return
        if (entry.slot < 0) {
          if (this.armed.length === TIMERS_MAX)
            throw new RangeError(`${TIMERS_MAX} timers are armed already: cancel some, or let one serve many`)
          entry.slot = this.armed.push(entry) - 1
        }
        timers.arm(timer, at as Instant)
      },
      cancel: () => this.disarm(entry),
    }
    return handle
  }

  private disarm(entry: GroupEntry): void {
    if (entry.slot < 0) return
    this.runtime.timers.cancel(entry.timer)
    const last = this.armed.pop()!
    if (last !== entry) this.armed[entry.slot] = last
    last.slot = entry.slot
    entry.slot = -1
  }

  close(): void {
    this.isClosed = true
    while (this.armed.length > 0) this.disarm(this.armed[0]!)
  }
}
