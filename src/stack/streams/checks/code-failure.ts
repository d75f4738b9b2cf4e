/** Reports failed code to the verdict. Unlike `runtime.failures`, the verdict keeps it after a fix or a dismissal. */

import { textOf } from '../../base/user-code.ts'
import type { Deviations } from '../health/deviations.ts'
import type { AnyQueue } from '../module.ts'
import type { ModuleFailure } from './failures.ts'
import { placeOfError } from './open-error.ts'

interface Reporter {
  readonly deviations: Deviations
  event(level: 'error', name: string, text: string): void
}

export interface CodeFailure extends Pick<ModuleFailure, 'module' | 'stream' | 'reason' | 'place'> {
  /** The kind of code, such as `driver`. Default: `module`. */
  readonly noun?: string
}

/** The name under which the failures on a stream are listed. */
export const listedName = (stream: AnyQueue['stream']): string =>
  stream.isNamed ? stream.name : stream.driver.name

/** Describes an exception from a procedure of a queue's module. */
export const failureOf = ({ stream, info }: AnyQueue, error: unknown): CodeFailure => ({
  module: info.name,
  stream: listedName(stream),
  reason: textOf(error),
  place: placeOfError(info, error),
})

export function noteCodeFailure({ deviations }: Pick<Reporter, 'deviations'>, failure: CodeFailure): void {
  const { noun = 'module', module, stream, place, reason } = failure
  const at = place === null ? '' : ` at ${place}`
  deviations.note({
    kind: 'code',
    place: `${stream}/${module}`,
    count: 1,
    unit: 'failure',
    text: `of the ${noun} ${module} on ${stream}${at}: ${reason.replaceAll(/\s*\n\s*/g, ' ')}`,
    remedy: `fix the ${noun}, and repeat the run`,
  })
}

/** Reports an exception to the verdict, and then to the log. @param text - for the log */
export function reportCodeFault(
  runtime: Reporter,
  failure: CodeFailure,
  text: string,
  name: 'stream.module-fault' | 'stream.close-fault' = 'stream.module-fault',
): void {
  noteCodeFailure(runtime, failure)
  runtime.event('error', name, text)
}
