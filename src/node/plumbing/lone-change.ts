/** Refuses a change of a stream that gives `impair` a value which only modifies a missing one. */
import type { Runtime } from '../../stack/streams/runtime.ts'
import { refuseLoneKeys, valuesInForce } from '../config/impair-entries.ts'
import { findStream } from './plumbing.ts'
import { IMPAIR, type StreamChange } from './stream-change.ts'

/**
 * The faults of a lab are exempt: it has checked them, and may add the missing value later.
 * @throws StackError `ERR_BAD_CONFIG`
 */
export function refuseLoneChange(runtime: Runtime, change: StreamChange): void {
  if (change.op === 'faults') return refuseLoneKeys(change.impair)
  if (!('options' in change) || ('fault' in change && change.fault)) return
  if (change.op !== 'configure') return change.module === IMPAIR ? refuseLoneKeys(change.options) : undefined
  const { info, state } = findStream(runtime, change.stream).find(change.module)
  if (info.name !== IMPAIR) return
  const { reset } = (change.options ?? {}) as { reset?: unknown }
  refuseLoneKeys(change.options, String(reset) === 'true' ? {} : valuesInForce(info.describe!(state)))
}
