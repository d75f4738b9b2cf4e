/** Writes the events of a replicated state to its node's log. */
import type { SocketHost } from '../../rpc/index.ts'
import type { ReportEvent } from '../raft/links.ts'
import type { StateWording } from './replicated-state.ts'

export const createReporter =
  ({ runtime }: SocketHost, { eventPrefix, name }: StateWording): ReportEvent =>
  (level, event, text) =>
    runtime.event(level, `${eventPrefix}.${event}`, name === undefined ? text : `${name}: ${text}`)
