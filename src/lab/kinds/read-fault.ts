import type { Features } from '../../node/features.ts'
import { StackError } from '../../stack/base/errors.ts'
import { actionWord, readEvent } from '../file/events/events.ts'
import { refuseIneffectiveValues } from '../file/events/ineffective-values.ts'
import { isMeasurement } from '../file/events/real-time-actions.ts'
import { refuseIgnored, withEvents } from '../topology/ignored.ts'
import type { Topology } from '../topology/topology.ts'
import type { LabFault } from './lab-handle.ts'

/**
 * @param text - an event as in a lab file. Like `lab fault`, it may say `down` and `up` for `cut` and `join`.
 * @throws StackError `ERR_BAD_ARGUMENT`, or `ERR_BAD_CONFIG` for a value that cannot act, and for a measurement in a
 * lab whose kernel hosts are replaced
 */
export function readFault(features: Features, text: string, topology: Topology): LabFault {
  const words = text.trim().replace(/^\S+/, actionWord)
  try {
    const event = readEvent(features, 'at 0s', words, topology)
    if (event.action === 'impair' && !('keep' in event.options)) refuseIneffectiveValues(event)
    if (isMeasurement(event.action)) refuseIgnored(withEvents(topology, [event]), true)
    return { event, text: words }
  } catch (error) {
    throw error instanceof RangeError ? new StackError('ERR_BAD_ARGUMENT', error.message) : error
  }
}
