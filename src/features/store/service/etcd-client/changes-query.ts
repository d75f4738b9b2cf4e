/**
 * One query for changes, run as a watch stream. etcd rarely reports by itself that nothing changed up to a revision,
 * and its reply to a progress request may overtake events. So the query finally adds a "landmark": a second watch on a
 * key with known history. The landmark's events are queued after all events of the first watch.
 */

import type { GrpcClient } from '../../../../distributed/grpc/client.ts'
import type { GrpcClientCall } from '../../../../distributed/grpc/client-call.ts'
import { GrpcError } from '../../../../distributed/grpc/status.ts'
import { make } from '../../../../distributed/protobuf/fields.ts'
import type { KeyValueMessage } from '../etcd/messages/kv.ts'
import {
  type WatchRequest,
  type WatchResponse,
  watchCreateRequest,
  watchMethods,
} from '../etcd/messages/watch.ts'
import { ChangeBatch } from './change-batch.ts'
import type { EtcdLink } from './link.ts'
import type { EtcdRange } from './reserved.ts'

/** ID of the watch on the queried range. Later watches only show how far this one has got. */
const MAIN_WATCH_ID = 1n

/** A query for the changes in a range from a given position on. */
export interface ChangesRange extends EtcdRange {
  readonly since: bigint
  /** Number of changes in revision `since` that were already reported. */
  readonly skip: number
}

/** The revision before which the changes were compacted. */
export interface Compacted {
  readonly compacted: bigint
}

export class ChangesQuery {
  private readonly batch: ChangeBatch
  private readonly call: GrpcClientCall<WatchRequest, WatchResponse>
  private readonly finish: () => void
  private onBarrier: (() => void) | null = null
  private lastId = MAIN_WATCH_ID
  private readonly deferred = Promise.withResolvers<ChangeBatch | Compacted>()
  /** Resolves with the changes, or with the compacted revision. */
  readonly result = this.deferred.promise

  constructor(link: EtcdLink, client: GrpcClient, { since, skip, ...range }: ChangesRange) {
    this.batch = new ChangeBatch(since, skip)
    this.result.catch(() => {})
    const program = {
      onAnswer: (response: WatchResponse) => this.onResponse(response),
      onEnd: (error: GrpcError | null) =>
        this.deferred.reject(error ?? unavailableError('etcd ended a watch')),
    }
    const { call, end: finish } = link.watch(client, watchMethods.watch, program)
    this.call = call
    this.finish = finish
    this.watch(MAIN_WATCH_ID, { ...range, startRevision: since, prevKv: true, fragment: true })
  }

  private watch(watchId: bigint, watched: Partial<(typeof watchCreateRequest)['none']>): void {
    this.call.send({ createRequest: make(watchCreateRequest, { ...watched, watchId }) })
  }

  private onResponse({
    watchId,
    events,
    fragment,
    canceled,
    compactRevision,
    cancelReason,
  }: WatchResponse): void {
    if (watchId !== MAIN_WATCH_ID) {
      if (watchId === this.lastId && (canceled || events.length > 0)) this.onBarrier?.()
    } else if (compactRevision > 0n) this.deferred.resolve({ compacted: compactRevision })
    else if (canceled) this.deferred.reject(unavailableError(cancelReason))
    else {
      this.batch.add(events, fragment)
      if (this.batch.isReady) this.deferred.resolve(this.batch)
    }
  }

  /** Resolves when all events from before this call have been received. @param landmark - a key that exists */
  barrier({ key, modRevision }: KeyValueMessage): Promise<void> {
    return new Promise((resolve, reject) => {
      this.onBarrier = resolve
      this.result.catch(reject)
      this.watch(++this.lastId, { key, startRevision: modRevision })
    })
  }

  end(): void {
    this.finish()
  }
}

const unavailableError = (reason: string): GrpcError => new GrpcError('UNAVAILABLE', reason)
