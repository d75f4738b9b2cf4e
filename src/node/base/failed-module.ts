/**
 * A failed module as a node reports it. A node has one entry for each kind of code, name and stream, also with several
 * threads. Each thread remembers up to 256. `reason` has at most 1,000 characters.
 */
import type { ModuleFailure } from '../../stack/streams/health/failures.ts'

/** A module that has failed, and was neither replaced nor dismissed. */
export interface FailedModule extends ModuleFailure {
  /** True if data passes its position on a link, or on another named stream, without it. */
  readonly isOpen: boolean
  /** Label of the instance above its position; null unless it was on a named stream or a datagram socket. */
  readonly below: string | null
}

/** Selects failures. A field that is left out matches all. */
export interface FailureChoice {
  readonly stream?: string | undefined
  readonly module?: string | undefined
}

/** The field of a report, which is left out if no module has failed. */
export const withFailures = <Failure extends FailedModule>(
  failedModules: readonly Failure[],
): { failedModules?: readonly Failure[] } => (failedModules.length === 0 ? {} : { failedModules })

export const affectsDataPath = ({ isOpen, isStopped }: FailedModule): boolean => isOpen || isStopped

/** A node has one failure of each kind of code for each of these names. */
export const failureName = ({ module, stream }: ModuleFailure): string => `${module} on ${stream}`
