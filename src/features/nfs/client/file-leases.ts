/** The client side of cache leases. The server does not change a leased file without first notifying this client. */

import type { RpcCaller } from '../../../distributed/rpc/stub-types.ts'
import { delay } from '../../../stack/base/delay.ts'
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { type BeginReply, CacheV1Client } from '../service/cache/cache-types.ts'
import type { NfsFh3 } from '../service/protocol/nfs3-types.ts'

/** Fraction of the server's lease term that the client relies on. The 10% margin allows for clock drift. */
const LEASE_FRACTION = 0.9
const PAUSE_MS = 500

/** A lease on a file. Valid until the server recalls it, or stays unresponsive for too long. */
export interface FileLease {
  isRecalled: boolean
}

export class FileLeases {
  private readonly cache: CacheV1Client
  private readonly runtime: Runtime
  private readonly held = new Map<string, FileLease>()
  private session: BeginReply | null = null
  private validUntil = 0
  private isClosed = false

  /** @param caller - the NFS connection */
  constructor(caller: RpcCaller, runtime: Runtime) {
    this.cache = new CacheV1Client(caller)
    this.runtime = runtime
  }

  /** @returns whether the server grants leases */
  async begin(): Promise<boolean> {
    const sentAt = this.runtime.clock.now()
    const session = await this.cache.begin().catch(() => null)
    if (session === null || session.termMs === 0 || this.isClosed) return false
    this.session = session
    this.validUntil = this.expiryOf(session, sentAt)
    void this.listen(session)
    return true
  }

  private expiryOf({ termMs }: BeginReply, sentAt: Instant): number {
    return after(sentAt, milliseconds(termMs * LEASE_FRACTION))
  }

  isValid(held: readonly FileLease[]): boolean {
    return this.runtime.clock.now() < this.validUntil && held.every(({ isRecalled }) => !isRecalled)
  }

  /** @returns null if the server does not grant a lease on every file */
  async hold(files: readonly NfsFh3[]): Promise<readonly FileLease[] | null> {
    const { session } = this
    if (session === null) return null
    const all = await Promise.all(files.map(file => this.holdOne(session, file)))
    return all.every(one => one !== null) ? all : null
  }

  private async holdOne(session: BeginReply, { data }: NfsFh3): Promise<FileLease | null> {
    const key = keyOf(data)
    const known = this.held.get(key)
    if (known !== undefined) return known
    // Record the lease first: a recall may arrive before the reply is processed.
    const held: FileLease = { isRecalled: false }
    this.held.set(key, held)
    const isGiven = await this.cache.hold(session.session, data).catch(() => false)
    if (isGiven && !held.isRecalled) return held
    held.isRecalled = true
    if (this.held.get(key) === held) this.held.delete(key)
    return null
  }

  private async listen(session: BeginReply): Promise<void> {
    for (let number = 0; !this.isClosed;) {
      const sentAt = this.runtime.clock.now()
      const options = { stepsAside: true, timeoutMs: session.termMs }
      const recall = await this.cache.listen(session.session, number, options).catch(() => null)
      if (recall === null) {
        await delay(this.runtime, PAUSE_MS)
        continue
      }
      if (!recall.isKnown) break
      this.validUntil = this.expiryOf(session, sentAt)
      number = recall.number
      for (const file of recall.files) this.drop(keyOf(file))
    }
    // The server was replaced, or considered this client dead.
    for (const key of [...this.held.keys()]) this.drop(key)
    this.session = null
    while (!this.isClosed && !(await this.begin())) await delay(this.runtime, PAUSE_MS)
  }

  private drop(key: string): void {
    const held = this.held.get(key)
    if (held !== undefined) held.isRecalled = true
    this.held.delete(key)
  }

  async close(): Promise<void> {
    this.isClosed = true
    if (this.session !== null)
      await this.cache.end(this.session.session, { timeoutMs: PAUSE_MS }).catch(() => {})
  }
}

const keyOf = (handle: Uint8Array): string => Buffer.from(handle).toString('latin1')
