/**
 * Another program whose objects this one holds: the claims are renewed periodically, and the peer is forgotten when
 * none of its objects is held.
 */

import { RpcClient } from '../../../../distributed/rpc/client/client.ts'
import { channelSource } from '../../../../distributed/rpc/client/source.ts'
import type { SocketHost } from '../../../../distributed/rpc/index.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { after, milliseconds } from '../../../../stack/base/time.ts'
import { Timer } from '../../../../stack/base/timers.ts'
import { type Key, OBJECTS, OBJECTS_HELD, OBJECTS_V1, ObjectsV1Client } from './objects-types.ts'
import { goneError, RemoteObject } from './remote-object.ts'

/** Number of renewals per TTL of the peer. */
const RENEWALS = 3
/** Renewal interval until the peer has reported its TTL, in ms. */
const RETRY_MS = 1_000
/**
 * Number of the peer's TTLs without an answer after which its objects count as gone. The peer drops them after about
 * one TTL, but they may survive if the peer was only stalled, or if they have another holder.
 */
const DEAD_AFTER_TTLS = 3
/** How long an unused connection is kept for the next object, in ms. */
const IDLE_MS = 10_000
const LOST = 'no program held it in time, or its program has ended'

export class ObjectPeer {
  private readonly client: RpcClient
  private readonly held = new Set<RemoteObject>()
  /** Keys of objects that this program is about to hold. */
  private readonly pending = new Set<Key>()
  private readonly host: SocketHost
  private readonly holder: Uint8Array
  private readonly forget: () => void
  private readonly api: ObjectsV1Client
  private renewalMs = RETRY_MS
  /** Timer for the next renewal while objects are held, and for closing afterwards. */
  private readonly next = new Timer(() => void (this.isIdle ? this.closeIfIdle() : this.renew()))
  private readonly deadTimer = new Timer(() => this.onPeerTimeout())

  /** @param forget - called when this peer is closed */
  constructor(
    host: SocketHost,
    at: { readonly address: string; readonly port: number },
    holder: Uint8Array,
    forget: () => void,
  ) {
    const program = { program: OBJECTS, version: OBJECTS_V1 }
    const options = { ...at, ...program, transport: 'tcp', atMostOnce: true } as const
    this.host = host
    this.holder = holder
    this.forget = forget
    this.client = RpcClient.over(host, channelSource(host, options), true, options)
    this.api = new ObjectsV1Client(this.client)
  }

  /** @throws StackError `ERR_NOT_FOUND` if the object is gone; RpcError */
  async get(reference: Uint8Array, key: Key): Promise<RemoteObject> {
    this.pending.add(key)
    try {
      const [exists] = await this.hold([key])
      if (exists !== true) throw goneError(LOST)
      const object = new RemoteObject(reference, key, this.client, one => this.release(one))
      this.held.add(object)
      this.renewSoon()
      return object
    } finally {
      this.pending.delete(key)
      this.armIdleTimer()
    }
  }

  private async release(object: RemoteObject): Promise<void> {
    this.held.delete(object)
    this.armIdleTimer()
    // Yield, so that a hold that begins right after this release is seen below.
    await Promise.resolve()
    const isSame = ({ id }: Key): boolean => id === object.key.id
    if ([...this.pending].some(isSame) || [...this.held].some(({ key }) => isSame(key))) return
    // If the peer misses this call, it drops the object when the claim expires.
    await this.api.release({ holder: this.holder, keys: [object.key] }).catch(() => {})
  }

  /** @returns for each key, whether its object exists */
  private async hold(keys: readonly Key[]): Promise<readonly boolean[]> {
    const { exists: arePresent, ttlMs } = await this.api.hold({ holder: this.holder, keys })
    if (this.client.isClosed) throw new StackError('ERR_STREAM_CLOSED', 'these objects were closed')
    this.renewalMs = ttlMs / RENEWALS
    this.arm(this.deadTimer, DEAD_AFTER_TTLS * ttlMs)
    return arePresent
  }

  private arm(timer: Timer, ms: number): void {
    if (this.client.isClosed) return
    const { clock, timers } = this.host.runtime
    timers.arm(timer, after(clock.now(), milliseconds(ms)))
  }

  /** Schedules a renewal, without ever postponing one that is already scheduled. */
  private renewSoon(): void {
    const { renewalMs: everyMs, host, next } = this
    const isSooner = after(host.runtime.clock.now(), milliseconds(everyMs)) < next.at
    if (!next.armed || isSooner) this.arm(next, everyMs)
  }

  private async renew(): Promise<void> {
    const objects = [...this.held]
    try {
      for (let from = 0; from < objects.length; from += OBJECTS_HELD) {
        const some = objects.slice(from, from + OBJECTS_HELD)
        const arePresent = await this.hold(some.map(({ key }) => key))
        for (const [i, object] of some.entries()) if (arePresent[i] !== true) this.lose(object, LOST)
      }
    } catch {
      // The renewal is retried; calls report by themselves that the peer does not answer.
    }
    if (!this.isIdle) this.renewSoon()
  }

  private onPeerTimeout(): void {
    const seconds = (DEAD_AFTER_TTLS * RENEWALS * this.renewalMs) / 1_000
    for (const object of this.held) this.lose(object, `its node has not answered for ${seconds} s`)
  }

  private lose(object: RemoteObject, reason: string): void {
    if (!this.held.delete(object)) return
    object.end(reason)
    this.armIdleTimer()
  }

  private get isIdle(): boolean {
    return this.held.size === 0 && this.pending.size === 0
  }

  private armIdleTimer(): void {
    if (this.isIdle) this.arm(this.next, IDLE_MS)
  }

  /** Closes unless calls are pending. Calls on a released object may still be running. */
  private closeIfIdle(): void {
    if (this.client.outstanding > 0) this.armIdleTimer()
    else this.close()
  }

  close(): void {
    this.client.close()
    for (const timer of [this.next, this.deadTimer]) this.host.runtime.timers.cancel(timer)
    for (const object of this.held) this.lose(object, 'this program holds no objects any more')
    this.forget()
  }
}
