/** The log of a node in a lab in one process. Such a node has no output of its own, so the log has only its events. */

import { appendFileSync, statSync, writeFileSync } from 'node:fs'
import type { EventLog, NodeEvent } from '../../node/base/event-log.ts'
import { LOG_BYTES_MIN, logEnd } from '../state/log-end.ts'

/** The size at which a log is cut back to its newest lines, in bytes. */
const TRUNCATE_BYTES = 4 * LOG_BYTES_MIN

export function logEvents(events: EventLog, path: string): void {
  const write = ({ time, level, name, text }: NodeEvent): void => {
    try {
      appendFileSync(path, `${time} ${level} ${name}: ${text}\n`, { mode: 0o600 })
      if (statSync(path).size > TRUNCATE_BYTES) writeFileSync(path, logEnd(path).replace(/^.*\n/, ''))
    } catch {
      // The lab's folder is gone, or its disk is full. The node still has its latest events.
    }
  }
  for (const event of events.since()) write(event)
  events.listen(write)
}
