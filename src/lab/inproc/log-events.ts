/** The log of a node in a lab in one process. Such a node has no output of its own, so the log has only its events. */
import { appendFileSync } from 'node:fs'
import type { EventLog, NodeEvent } from '../../node/base/event-log.ts'

export function logEvents(events: EventLog, path: string): void {
  const write = ({ time, level, name, text }: NodeEvent): void => {
    try {
      appendFileSync(path, `${time} ${level} ${name}: ${text}\n`, { mode: 0o600 })
    } catch {
      // The lab's folder is gone, or its disk is full. The node still has its latest events.
    }
  }
  for (const event of events.since()) write(event)
  events.listen(write)
}
