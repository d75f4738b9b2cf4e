/**
 * An instance that this program has registered. It stays in the store while its lease lasts, and is registered again if
 * the lease is lost.
 */

import { createdAt, doIf, put, remove, unchanged } from '../../../distributed/cluster/steps.ts'
import { XdrBytes } from '../../../distributed/rpc/xdr/bytes.ts'
import type { StoreClient } from '../../../distributed/store/client/client.ts'
import { type LeaseTime, RenewedLease } from '../../../distributed/store/lease/lease.ts'
import { StoreRefusal } from '../../../distributed/store/protocol/refusal.ts'
import { anyAborted, delay, retryUntilSuccess } from '../../../stack/base/delay.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import { checkInstanceFields, encodeInstance, type Instance, type InstanceFields } from './instance.ts'
import { keyOfInstance } from './registry.ts'

/** The fields of an instance that can change while it is registered. */
export type InstanceUpdate = Partial<Pick<Instance, 'health' | 'weight' | 'text'>>

/** The handle with which a program updates or unregisters an instance. `Names.register` returns it. */
export interface Registration {
  readonly instance: Instance
  /** Aborted when the registration is closed, or when another program takes over its name. */
  readonly signal: AbortSignal
  /**
   * Updates the registered instance.
   * @throws StackError once {@link signal} is aborted; with `mayHaveRun` if the change will be written later
   */
  update(changes: InstanceUpdate): Promise<void>
  /** Unregisters the instance. */
  close(): Promise<void>
}

export interface RegistrationContext {
  readonly store: StoreClient
  readonly time: LeaseTime
  readonly ttlMs: number
  /** Returns the addresses at which clients can reach the instance now; undefined if they are fixed. */
  readonly latestAddresses?: (() => readonly string[]) | undefined
  /** Called with the reason when the registration is lost. */
  readonly onEvent: (level: 'info' | 'warn', event: string, text: string) => void
  /** Called when the store has granted a lease, before the name is written under it. */
  readonly onLease: () => void
  /** Called after registering again. By then another program may already have replaced the instance. */
  readonly onReregistered: (made: RenewedRegistration) => void
}

/** Maximum attempts to claim a contended name. */
const ATTEMPTS_MAX = 10
/** Delay between attempts to reach the store, in ms. */
const RETRY_MS = 500
/** Interval in ms at which an update checks whether its instance is registered again. */
const POLL_MS = 50

export class RenewedRegistration implements Registration {
  private readonly context: RegistrationContext
  private readonly xdr = new XdrBytes()
  /** The instance's key in the store. */
  readonly key: string
  private readonly controller = new AbortController()
  private fields: InstanceFields
  private lease: RenewedLease | null = null
  private number = 0n
  /** Kept so that a second `close` gives the same answer. */
  private closing: Promise<void> | undefined
  /** The store may lack the last update. */
  private isBehind = false
  /** Store revision at which this was last written. */
  revision = 0n
  /** Serializes the writes to the store. */
  private writing: Promise<unknown> = Promise.resolve()

  private constructor(context: RegistrationContext, described: InstanceFields) {
    this.context = context
    this.fields = described
    this.key = keyOfInstance(described.service, described.name)
  }

  /** Claims a name, even from an earlier incarnation whose lease has not expired yet. */
  static async make(context: RegistrationContext, described: InstanceFields): Promise<RenewedRegistration> {
    const registration = new RenewedRegistration(context, described)
    for (let attempt = 1; ; attempt++)
      try {
        await registration.register()
        void registration.maintain()
        return registration
      } catch (error) {
        // The store is so busy that the lease expired before anything was written under it.
        const isLate = error instanceof StoreRefusal && error.reason === 'lease-missing'
        if (!isLate || attempt === ATTEMPTS_MAX) throw error
      }
  }

  get instance(): Instance {
    return { ...this.fields, number: this.number }
  }

  get signal(): AbortSignal {
    return this.controller.signal
  }

  /** Treats the registration as lost if, at `revision`, the store has something else under this name. */
  compare(found: Instance | null, revision: bigint): void {
    if (revision >= this.number && found?.number !== this.number) this.lease?.lose()
  }

  private serialize<T>(action: () => Promise<T>): Promise<T> {
    const done = this.writing.then(action)
    this.writing = done.catch(() => {})
    return done
  }

  /** @throws StackError `ERR_CONFLICT` if another program took the name after this one registered it */
  private register(): Promise<void> {
    return this.serialize(async () => {
      this.signal.throwIfAborted()
      const { store, time, ttlMs } = this.context
      const requestedAt = time.clock.now()
      const grant = await store.grant({ ttlMs, savepoint: false })
      const lease = new RenewedLease(store, time, grant, requestedAt)
      this.context.onLease()
      try {
        this.number = this.revision = await this.claimName(grant.lease)
        this.signal.throwIfAborted()
        this.lease = lease
        lease.afterRenewal = () => this.followAddresses()
      } catch (error) {
        void lease.release().catch(() => {})
        throw error
      }
    })
  }

  private async claimName(lease: bigint): Promise<bigint> {
    const { store } = this.context
    const isFirst = this.number === 0n
    for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt++) {
      const value = encodeInstance(this.xdr, this.fields)
      const { revision, result } = await doIf(store, [unchanged(this.key, 0n)], [put(this.key, value, lease)])
      if (result.succeeded) return revision
      const other = (await store.get(this.key))?.createRevision ?? 0n
      if (!isFirst && other > this.number) break
      if (other > 0n) await doIf(store, [createdAt(this.key, other)], [remove(this.key)])
    }
    const { service, name } = this.fields
    throw new StackError('ERR_CONFLICT', `another program has registered ${service}/${name}`, {
      hint: 'give each instance a name of its own',
    })
  }

  /** Keeps the former addresses while there are no usable ones, since an instance needs some. */
  private followAddresses(): void {
    const addresses = this.context.latestAddresses?.()
    if (addresses === undefined || `${addresses}` === `${this.fields.addresses}`) return
    const described = { ...this.fields, addresses }
    try {
      checkInstanceFields(described)
    } catch {
      return
    }
    this.fields = described
    void this.catchUp()
  }

  /** Registers again whenever the lease was lost. */
  private async maintain(): Promise<void> {
    while (!this.signal.aborted) {
      await anyAborted(this.lease!.signal, this.signal)
      await this.reregister()
    }
  }

  private async reregister(): Promise<void> {
    const { service, name } = this.fields
    while (!this.signal.aborted)
      try {
        await this.register()
        this.context.onReregistered(this)
        this.context.onEvent('warn', 'names.lost', `${service}/${name} was lost, and is registered again`)
        return
      } catch (error) {
        if (this.signal.aborted) return
        if (error instanceof StackError && error.code === 'ERR_CONFLICT') {
          this.context.onEvent('warn', 'names.replaced', error.message)
          this.controller.abort(error)
        } else await delay(this.context.time, RETRY_MS)
      }
  }

  async update(changes: InstanceUpdate): Promise<void> {
    this.signal.throwIfAborted()
    const described = { ...this.fields, ...changes }
    checkInstanceFields(described)
    this.fields = described
    const { time, ttlMs } = this.context
    const endAt = after(time.clock.now(), milliseconds(ttlMs))
    try {
      while (!(await this.serialize(() => this.rewrite()))) {
        if (time.clock.now() >= endAt) throw new StackError('ERR_TIMED_OUT', 'its lease has ended')
        await delay(time, POLL_MS)
      }
    } catch (cause) {
      if (this.signal.aborted || !(cause instanceof StackError)) throw cause
      void this.catchUp()
      throw new StackError(
        cause.code,
        `${described.service}/${described.name} may not be updated yet: ${cause.message}`,
        {
          cause,
          mayHaveRun: true,
          hint: 'the change is kept, and is written as soon as the store answers',
        },
      )
    }
  }

  /** @returns false if the instance must be registered again first */
  private async rewrite(): Promise<boolean> {
    this.signal.throwIfAborted()
    const { lease, key, number } = this
    if (lease === null || lease.signal.aborted) return false
    const written = put(key, encodeInstance(this.xdr, this.fields), lease.grant.lease)
    const { result, revision } = await doIf(this.context.store, [createdAt(key, number)], [written])
    if (result.succeeded) this.revision = revision
    else lease.lose()
    return result.succeeded
  }

  /** Writes the instance until the store has its latest form. A lease can outlast a failed write. */
  private async catchUp(): Promise<void> {
    if (this.isBehind) return
    this.isBehind = true
    const { signal } = this
    const rewrite = (): Promise<boolean> => this.serialize(() => this.rewrite())
    for (let written: InstanceFields | null = null; written !== this.fields && !signal.aborted;) {
      written = this.fields
      await retryUntilSuccess(this.context.time, RETRY_MS, rewrite, () => !signal.aborted).catch(() => {})
    }
    this.isBehind = false
  }

  async close(): Promise<void> {
    if (this.signal.aborted) return this.closing
    const { service, name } = this.fields
    this.controller.abort(
      new StackError('ERR_STREAM_CLOSED', `the registration of ${service}/${name} was closed`),
    )
    this.closing = this.lease?.release()
    await this.closing
  }

  /** Calls {@link close}, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
