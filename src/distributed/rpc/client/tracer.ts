/** Reports ended calls to a client's trace hook. The hook never runs inside the client, so it may call anything. */

import { rethrow } from '../../../stack/base/rethrow.ts'
import type { RpcTrace, RpcTraceEvent } from '../trace.ts'
import type { ClientCall } from './call.ts'

/** Most events queued for the hook; further ones are dropped. */
const EVENTS_MAX = 4_096

export class ClientTracer {
  /** Events that were dropped, because too many ended in one turn. */
  dropped = 0
  private readonly trace: RpcTrace
  private events: RpcTraceEvent[] = []

  constructor(trace: RpcTrace) {
    this.trace = trace
  }

  ended(call: ClientCall, endedAt: number, peer: string, result: string): void {
    if (this.events.length >= EVENTS_MAX) {
      this.dropped++
      return
    }
    const { xid, startedAt, transmissions, procedure } = call
    this.events.push({
      side: 'client',
      procedure: procedure.name,
      xid: xid >>> 0,
      peer,
      beganAt: startedAt,
      endedAt,
      transmissions,
      result,
    })
  }

  flush(): void {
    const { events, trace } = this
    this.events = []
    for (const event of events) {
      try {
        trace(event)
      } catch (error) {
        rethrow(error)
      }
    }
  }
}
