/** Records a failure of users' code of any kind: in the counter, the verdict, the log and the status. */

import { printable, printableEntry } from '../base/text/printable.ts'
import { thrownMessage } from '../base/user-code.ts'
import type { Deviations } from '../streams/health/deviations.ts'
import type { ModuleFailure, ModuleFailures } from '../streams/health/failures.ts'
import type { AnyQueue } from '../streams/module.ts'
import type { EventCause } from '../streams/runtime.ts'
import { KINDS, type KindName } from './kinds.ts'
import { locationOfError } from './open-error.ts'
import { HookRunner } from './runner.ts'

interface Recorder {
  readonly deviations: Deviations
  readonly counters: { 'module-faults': number }
  readonly failures: ModuleFailures
  event(level: 'warn' | 'error', name: string, text: string, cause?: EventCause): void
}

export interface CodeFailure extends Pick<ModuleFailure, 'module' | 'stream' | 'reason' | 'place'> {
  /** The kind of code, such as `driver`. Default: `module`. */
  readonly noun?: string
}

/** The name under which the failures on a stream are listed. */
export const listedName = (stream: AnyQueue['stream']): string =>
  stream.isNamed ? stream.name : stream.driver.name

/** Describes an exception from a procedure of a queue's module. */
export const describeFailure = ({ stream, info }: AnyQueue, error: unknown): CodeFailure => ({
  module: info.name,
  stream: listedName(stream),
  reason: thrownMessage(error),
  place: locationOfError(info, error),
})

/** Modules of the three kinds that are pushed on streams can replace each other, so their failures have no noun. */
const kindNoun = (kind: KindName): string | undefined =>
  KINDS[kind].noun.endsWith('module') ? undefined : KINDS[kind].noun

/** One failure of a user's code. */
export interface CodeFault extends Pick<ModuleFailure, 'module' | 'stream' | 'reason' | 'place'> {
  readonly kind: KindName
  /** The version of the code, or the instance, whose replacement ends the failure. Null if it is not to be listed. */
  readonly source: object | null
}

/** The text of an error for the log. */
export const formatTrace = (error: unknown): string =>
  (error instanceof Error && error.stack) || thrownMessage(error)

/**
 * @param text - for the log; null if the caller logs it, to limit the rate
 * @param error - the thrown value, if the caller has it
 */
export function recordFailure(
  runtime: Recorder,
  fault: CodeFault,
  text: string | null,
  error: unknown = fault.reason,
): void {
  const { kind, module, stream } = fault
  const noun = kindNoun(kind)
  const hasSameName = runtime.failures
    .list()
    .some(one => one.module === module && one.stream === stream && one.noun !== noun)
  runtime.counters['module-faults']++
  recordCodeDeviation(runtime, { ...fault, noun: noun ?? 'module' }, hasSameName)
  listFailure(runtime, fault)
  if (text !== null)
    runtime.event('error', kind === 'queue' ? 'impair.queue-fault' : 'stream.module-fault', text, { error })
}

/**
 * Judges the result of a hook that runs outside an instance's procedures. A rejection has nothing to stop.
 * @param stream - names the place of a failure
 */
export function checkResult(
  runtime: Recorder,
  info: { readonly name: string },
  hook: string,
  result: unknown,
  stream = info.name,
): void {
  new HookRunner('plain', info, runtime, error => {
    const failure = {
      module: info.name,
      stream,
      reason: thrownMessage(error),
      place: locationOfError(info, error),
    }
    recordFailure(
      runtime,
      { ...failure, kind: 'plain', source: null },
      `${info.name}: ${formatTrace(error)}`,
      error,
    )
  }).check(hook, result)
}

/** Only lists a failure: one that another thread has recorded, or one that was dismissed and still lasts. */
export function listFailure(
  { failures }: Pick<Recorder, 'failures'>,
  { kind, source, module, stream, reason, place }: CodeFault,
  isStopped = false,
): void {
  const noun = kindNoun(kind)
  const stops = kind === 'queue' || kind === 'driver' ? { kind, isStopped: true } : { isStopped }
  if (source !== null)
    failures.add(
      { module, stream, reason: printableEntry(reason), place, ...stops, ...(noun && { noun }) },
      source,
    )
}

/** Ends the failures of the versions that `code` has replaced. @param isRestarted - also those of this version */
export function clearReplacedFailures(
  { failures }: Pick<Recorder, 'failures'>,
  kind: KindName,
  code: { readonly name: string },
  isRestarted = false,
): void {
  failures.end(
    (source, { module, noun }) =>
      module === code.name && noun === kindNoun(kind) && (isRestarted || source !== code),
  )
}

/**
 * Reports only to the verdict, which keeps a failure also after a fix or a dismissal.
 * @param hasSameName - code of another kind has failed under the same name
 */
export function recordCodeDeviation(
  { deviations }: Pick<Recorder, 'deviations'>,
  failure: CodeFailure,
  hasSameName = false,
): void {
  const { noun = 'module', module, stream, place, reason } = failure
  const at = place === null ? '' : ` at ${place}`
  deviations.note({
    kind: 'code',
    place: `${stream}/${module}${hasSameName ? ` (${noun})` : ''}`,
    count: 1,
    unit: 'failure',
    text: `of the ${noun} ${module} on ${stream}${at}: ${printable(reason.replaceAll(/\s*\n\s*/g, ' '))}`,
    remedy: `fix the ${noun}, and repeat the run`,
  })
}

/**
 * Records an exception from a procedure of a queue's module or driver.
 * @param isListed - false if status has nothing to show, or if the caller takes the module off, which lists it
 * @param outcome - follows the instance's name in the log
 */
export function recordInstanceFault(
  q: AnyQueue,
  error: unknown,
  isListed: boolean,
  outcome = '',
): CodeFailure {
  const failure = describeFailure(q, error)
  const text = error instanceof Error ? formatTrace(error) : `module ${q.info.name} failed: ${failure.reason}`
  const source = isListed ? q.info : null
  recordFailure(
    q.stream.runtime,
    { ...failure, kind: 'plain', source },
    `${q.holderName}${outcome}: ${text}`,
    error,
  )
  return failure
}

/** Reports an exception of an instance that is closing. There is nothing left to stop, or to list. */
export function reportCloseFault(q: AnyQueue, error: unknown, noun = 'module'): void {
  recordCodeDeviation(q.stream.runtime, { ...describeFailure(q, error), noun })
  q.stream.runtime.event('error', 'stream.close-fault', `${q.holderName}: ${formatTrace(error)}`, { error })
}
