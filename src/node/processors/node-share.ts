/** The part of a node that runs on one processor, as the code that shows and changes the whole node sees it. */

import type { Stream } from '../../stack/streams/stream.ts'
import { kindOfStream } from '../../stack/streams/stream-kinds.ts'
import type { EventLog } from '../base/event-log.ts'
import type { NodeLoop } from '../loop/loop.ts'
import type { PartCounters } from '../network/network.ts'
import type { ConfiguredNode, ConfiguredParts } from '../running/apply-settings.ts'
import type { Processors } from '../tasks/tasks.ts'

export interface NodeShare extends ConfiguredParts {
  readonly node: ConfiguredNode & {
    readonly loop: NodeLoop
    readonly events: EventLog
    removeLink(name: string): void
  }
  readonly processors: Processors
}

export const countersOf = ({ node, services }: NodeShare): PartCounters => ({
  ...node.network.counters(),
  ...services.counters,
})

/** True for a stream that each processor may have under the same name: a link or a listener, but no connection. */
export function isCommon(stream: Stream): boolean {
  return stream.isNamed || kindOfStream(stream) === 'listener'
}

/** Leaves out all that is no JSON. A module may describe itself with values that cannot go to another thread. */
export const asJson = <Value>(value: Value): Value => JSON.parse(JSON.stringify(value)) as Value

/** Resolves with true when `work` has ended, or with false after `ms`. */
export async function endsWithin(ms: number, work: Promise<unknown>): Promise<boolean> {
  let timer: NodeJS.Timeout | undefined
  const late = new Promise<boolean>(resolve => {
    timer = setTimeout(resolve, ms, false)
  })
  try {
    return await Promise.race([work.then(() => true), late])
  } finally {
    clearTimeout(timer)
  }
}
