/** Looks for the mistake behind a broken rule, in the events and the remains of its case. */
import { StackError } from '../../base/errors.ts'
import { splitTrace } from '../../base/stack-trace.ts'
import { seconds } from '../../base/time.ts'
import type { Timer, Timers } from '../../base/timers.ts'
import type { Arena } from '../../streams/mblk/arena.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { M_DATA, typeName } from '../../streams/mblk/types.ts'
import type { AnyModule, AnyQueue } from '../../streams/module.ts'
import { formatTrace } from '../code-failure.ts'
import type { ModuleSupervisor } from '../module-supervisor.ts'
import { locationInStack } from '../stack-frames.ts'
import type { Bench } from './compliance-bench.ts'
import { ModuleMistake } from './compliance-error.ts'
import type { TestRuntime } from './runtime.ts'

/** Time in which a module that delays messages is assumed to have released them. */
const LONGEST_DELAY = seconds(10)
/** The last result of {@link unservedQueue} for each module. */
const unserved = new WeakMap<AnyModule, ModuleMistake>()
const FAULTS = ['stream.module-fault', 'stream.close-fault', 'module.async-hook']
export const KEPT_VIEW = 'Finish all writes before putnext or freemsg, and keep no view of mp.bytes'

/** @param stack - an error with its name, as `error.stack` has it */
export function thrownText(stack: string): string {
  const [message] = splitTrace(stack)
  return message.replace(/^(Stack)?Error: /, '')
}

/**
 * @param details - says what the case was doing
 * @returns the first exception or asynchronous hook of the module; null if there was none
 */
export function findFault({ events }: TestRuntime, details?: () => string): ModuleMistake | null {
  const { name, cause } = events.find(one => one.cause !== undefined && FAULTS.includes(one.name)) ?? {}
  if (cause === undefined) return null
  if ('hook' in cause) return new ModuleMistake(cause.problem, { procedure: cause.hook })
  const text = formatTrace(cause.error)
  if (name === 'stream.close-fault')
    return new ModuleMistake(`"close" threw: ${thrownText(text)}`, { procedure: 'close' })
  // The errors of Putnext's calls say what to do.
  const reason =
    cause.error instanceof StackError ? thrownText(text) : `the module threw: ${thrownText(text)}`
  return new ModuleMistake(reason, { place: locationInStack(text), details: details?.() })
}

/** Throws the result of {@link findFault}. All that a case sees after a fault is only a symptom. */
export function expectNoFault(test: TestRuntime, details?: () => string): void {
  const fault = test.events.length === 0 ? null : findFault(test, details)
  if (fault !== null) throw fault
}

/** @returns a function that reports a timer which is still armed, with the line that first armed it */
export function watchTimers(timers: Timers): () => ModuleMistake | null {
  const armed = new Map<Timer, Error>()
  const { arm } = timers
  timers.arm = (timer, at) => {
    arm.call(timers, timer, at)
    if (!armed.has(timer)) armed.set(timer, new Error())
  }
  return () => {
    if (timers.idle) return null
    const text =
      'a timer is still armed after the stream was closed. In "close", call runtime.timers.cancel(timer)'
    return new ModuleMistake(text, {
      place: locationInStack([...armed].find(([timer]) => timer.armed)?.[1].stack),
    })
  }
}

/** A module without `service` may still take messages off in a timer, so this looks for a queue that never did. */
function unservedQueue({ queue, info, test }: Bench): ModuleMistake | null {
  const q = [queue.other, queue].find(({ first, service, wantsReader }) => first && !service && wantsReader)
  // A pop empties the queue, so then only an earlier case can show the mistake.
  if (q === undefined)
    return (test.runtime.counters['messages-flushed-by-pop'] > 0 && unserved.get(info)) || null
  const side = q.isRead ? 'read' : 'write'
  const text = `the module queues messages with putq, but "${side}" has no "service". Add one that takes them with getq`
  const error = new ModuleMistake(text, { block: [q.first!.dblk, 'used'] })
  unserved.set(info, error)
  return error
}

/** Whether a call made the message. If it made only a new first block, the module may have passed on the old one. */
const isUnusedResult = ({ at, keeper, cont }: Mblk): boolean =>
  at === keeper || (cont !== null && (!cont.live || cont.keeper !== keeper))

/** Call it when all streams are closed. */
function leakedMessage({ test }: Bench): ModuleMistake | null {
  const retained = test.arena.keptMessages()
  const mp = retained.find(isUnusedResult) ?? retained[0]
  if (mp === undefined) return null
  const { at, keeper, dblk, type } = mp
  if (isUnusedResult(mp)) {
    const text =
      'the module never passes on or frees a message that a call returned to it. Use the result, as in ' +
      'mp = prepend(mp, size), and end with putnext, putq or freemsg. Free kept messages in "close"'
    return new ModuleMistake(text, { block: [dblk, 'allocated'] })
  }
  const { queue } = keeper as ModuleSupervisor
  const q = (at as AnyQueue) === queue ? queue : queue.other
  const subject = type === M_DATA ? 'a message' : `a message of the type ${typeName(type)}`
  const text =
    `the module neither passes on nor frees ${subject} that goes ${q.isRead ? 'up' : 'down'}. ` +
    'End every path with putnext, putq or freemsg, and free kept messages in "close"'
  return new ModuleMistake(text, { block: [dblk, 'used'], procedure: q.put.name })
}

/** @returns null unless one of the arenas has found a write to a free block */
export function strayWrite(writer: 'module' | 'driver', arenas: readonly Arena[]): ModuleMistake | null {
  if (!arenas.some(arena => arena.hasStrayWrite)) return null
  return new ModuleMistake(
    `the ${writer} writes to freed memory. In bytes(mp), the data starts at mp.rptr, not at 0. ${KEPT_VIEW}`,
  )
}

/**
 * Winds up a case that has failed, and looks at what is left.
 * @param error - the symptom
 * @returns null if no mistake explains it
 */
export function diagnoseFailure(bench: Bench, error: unknown): ModuleMistake | null {
  if (error instanceof ModuleMistake) return error
  const { test, top, bottom, stream } = bench
  const stray = strayWrite('module', [test.arena])
  if (stray !== null) return findFault(test) ?? stray
  try {
    expectNoFault(test)
    for (const probe of stream.isClosed ? [] : [top, bottom]) {
      probe.answer = null
      probe.unblock()
    }
    test.advance(LONGEST_DELAY)
    const queueError = unservedQueue(bench)
    if (queueError !== null) return queueError
    for (const open of [...test.runtime.streams]) open.close()
    test.settle()
    return findFault(test) ?? leakedMessage(bench)
  } catch {
    // The module never comes to rest, or has failed.
    return findFault(test)
  }
}
