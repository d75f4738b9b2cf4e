/**
 * Handles calls that require the member to have a leader (clientv3.WithRequireLeader). A partitioned member refuses
 * such calls and ends their streams, so that clients switch to another member.
 */
import type { CallHeaders, Exchange, MethodHandler } from '../../../../distributed/grpc/exchange.ts'
import { etcdError, failIf } from './errors.ts'
import type { EtcdStore } from './etcd-store.ts'

/**
 * Number of election timeouts that an open stream waits for a new leader. Restarting a stream costs more than refusing
 * a call.
 */
const LEADER_WAIT_TIMEOUTS = 3

const requiresLeader = (call: CallHeaders): boolean => call.header('hasleader') === 'true'

export function hasLeader(store: EtcdStore): boolean {
  try {
    return store.leader !== null
  } catch {
    // The store is being reopened.
    return false
  }
}

export class RequireLeader {
  private readonly store: EtcdStore
  private readonly everyTimeout: (action: () => void) => () => void
  private readonly streams = new Set<Exchange<unknown, unknown>>()
  /** Election timeouts without a leader. */
  private missed = 0
  private stopPolling: (() => void) | null = null

  /** @param everyTimeout - calls a function once per election timeout; returns a function that stops it */
  constructor(store: EtcdStore, everyTimeout: RequireLeader['everyTimeout']) {
    this.store = store
    this.everyTimeout = everyTimeout
  }

  /** Wraps a handler so that calls that require a leader are served only while there is one. */
  guard(served: MethodHandler): MethodHandler {
    if (served.kind === 'one')
      return {
        ...served,
        answer: (request, context) => {
          failIf(requiresLeader(context) && !hasLeader(this.store), 'no-leader')
          return served.answer(request, context)
        },
      }
    return {
      ...served,
      begin: exchange => {
        if (requiresLeader(exchange)) {
          if (!hasLeader(this.store)) return exchange.end(etcdError('no-leader'))
          this.streams.add(exchange)
          this.stopPolling ??= this.everyTimeout(() => this.check())
        }
        served.begin(exchange)
      },
    }
  }

  private check(): void {
    this.missed = hasLeader(this.store) ? 0 : this.missed + 1
    for (const stream of this.streams) {
      if (!stream.isClosed && this.missed < LEADER_WAIT_TIMEOUTS) continue
      this.streams.delete(stream)
      if (stream.isClosed) continue
      stream.onCancel()
      stream.end(etcdError('no-leader'))
    }
    if (this.streams.size === 0) this.close()
  }

  close(): void {
    this.stopPolling?.()
    this.stopPolling = null
    this.missed = 0
  }
}
