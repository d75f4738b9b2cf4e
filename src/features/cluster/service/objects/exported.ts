/** The objects that a program has handed out references to: each lives as long as it has a holder. */

import { RpcStatusError } from '../../../../distributed/rpc/server/status-error.ts'
import { PROC_UNAVAIL, PROG_UNAVAIL } from '../../../../distributed/rpc/status.ts'
import type { RpcHandler, RpcService } from '../../../../distributed/rpc/stub-types.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { callGuarded } from '../../../../stack/base/rethrow.ts'
import type { Instant } from '../../../../stack/base/time.ts'
import type { Key } from './objects-types.ts'

/** Maximum objects per program, and maximum holders per object. */
const OBJECTS_MAX = 65_536
const HOLDERS_MAX = 1_024

/** A claim that keeps an object alive for a time. */
interface Claim {
  until: Instant
  /** Whether the claim has already been extended once; see {@link ExportedObjects.extendAfterStall}. */
  isExtended: boolean
}

interface ExportedObject {
  readonly key: Key
  readonly handlers: ReadonlyMap<string, RpcHandler>
  readonly onReleased: () => void
  readonly holders: Map<string, Claim>
  /** Keeps the object alive at first without a holder, while its reference is in transit. */
  readonly initialClaim: Claim
}

const claim = (until: Instant): Claim => ({ until, isExtended: false })

export class ExportedObjects {
  private readonly objects = new Map<number, ExportedObject>()
  private readonly randomWord: () => number
  private lastId = 0

  /** @param word - returns 32 unpredictable bits */
  constructor(word: () => number) {
    this.randomWord = word
  }

  get size(): number {
    return this.objects.size
  }

  /** @throws StackError `ERR_BUSY` */
  add(services: readonly RpcService[], freshUntil: Instant, onReleased: () => void): Key {
    if (this.objects.size >= OBJECTS_MAX)
      throw new StackError('ERR_BUSY', `${OBJECTS_MAX} objects are held by others`, {
        hint: 'have their holders release them',
      })
    do this.lastId = (this.lastId + 1) >>> 0
    while (this.objects.has(this.lastId))
    const key: Key = {
      id: this.lastId,
      secret: [this.randomWord(), this.randomWord(), this.randomWord(), this.randomWord()],
    }
    const handlers = new Map(
      services.flatMap(({ handlers: all }) =>
        all.map(handler => [nameOf(handler.procedure), handler] as const),
      ),
    )
    this.objects.set(key.id, {
      key,
      handlers,
      onReleased,
      holders: new Map(),
      initialClaim: claim(freshUntil),
    })
    return key
  }

  /** @throws RpcStatusError the object is gone, or has no such procedure */
  find(key: Key, program: number, version: number, procedure: number): RpcHandler {
    const object = this.get(key)
    if (object === null) throw RpcStatusError.accepted(PROG_UNAVAIL, 'the object is gone')
    const handler = object.handlers.get(nameOf({ program, version, procedure }))
    if (handler === undefined) throw RpcStatusError.accepted(PROC_UNAVAIL)
    return handler
  }

  private get({ id, secret }: Key): ExportedObject | null {
    const object = this.objects.get(id)
    return object !== undefined && isSame(object.key.secret, secret) ? object : null
  }

  /** @returns whether the object exists and is now held */
  hold(key: Key, holder: string, until: Instant): boolean {
    const object = this.get(key)
    if (object === null || (!object.holders.has(holder) && object.holders.size >= HOLDERS_MAX)) return false
    object.holders.set(holder, claim(until))
    return true
  }

  release(key: Key, holder: string, now: Instant): void {
    const object = this.get(key)
    if (object?.holders.delete(holder)) this.removeIfUnheld(object, now)
  }

  /**
   * Extends claims after this program was stalled, since renewals from holders may still be unread. A claim is extended
   * only once per renewal; otherwise a program that is always late would never expire any.
   * @param since - claims that had expired by then stay expired
   */
  extendAfterStall(since: Instant, until: Instant): void {
    for (const { holders, initialClaim } of this.objects.values())
      for (const one of [initialClaim, ...holders.values()])
        if (one.until > since && !one.isExtended) {
          one.until = until
          one.isExtended = true
        }
  }

  /** Drops holders that have not renewed their claims in time. */
  expire(now: Instant): void {
    for (const object of [...this.objects.values()]) {
      for (const [holder, { until }] of object.holders) if (until <= now) object.holders.delete(holder)
      this.removeIfUnheld(object, now)
    }
  }

  private removeIfUnheld(object: ExportedObject, now: Instant): void {
    if (object.holders.size > 0 || object.initialClaim.until > now) return
    this.objects.delete(object.key.id)
    callGuarded(() => object.onReleased())
  }

  close(): void {
    const all = [...this.objects.values()]
    this.objects.clear()
    for (const { onReleased } of all) callGuarded(onReleased)
  }
}

const nameOf = (at: { readonly program: number; readonly version: number; readonly procedure: number }) =>
  `${at.program}.${at.version}.${at.procedure}`

/** Compares two secrets in constant time. */
function isSame(a: readonly number[], b: readonly number[]): boolean {
  let difference = 0
  for (let i = 0; i < a.length; i++) difference |= a[i]! ^ b[i]!
  return difference === 0
}
