/**
 * Registers a server with an rpcbind: sets the entries at start, renews them periodically, and unsets them on close.
 * Renewal lets the entries survive a restart of rpcbind. If rpcbind supports leases (ours does), the entries do not
 * outlive the server.
 */

import {
  type IpAddress,
  isUnspecified,
  parseAddress,
  UNSPECIFIED_V4,
} from '../../../stack/base/address/address.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { callGuarded } from '../../../stack/base/rethrow.ts'
import { after, milliseconds, requireTime } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import type { RpcListening } from '../server/listening.ts'
import { netidOf } from './netid.ts'
import type { RpcbindEntry } from './registrations.ts'
import { formatUniversal } from './universal-address.ts'

export type RegistrationEntry = Omit<RpcbindEntry, 'owner'>

/** An rpcbind to register with, either in this process or reached by RPC. */
export interface RegistrationTarget {
  /**
   * Registers an entry.
   * @returns whether the entry is now registered
   */
  set(entry: RegistrationEntry, leaseSeconds: number | null): Promise<boolean>
  /**
   * Removes an entry.
   * @returns whether an entry existed and was removed
   */
  unset(program: number, version: number, netid: string): Promise<boolean>
}

/** The part of a server that registration needs; `RpcServer` satisfies it. */
export interface RegisteredServer {
  readonly services: readonly { readonly program: number; readonly version: number }[]
}

/** Options of {@link RpcRegistration.start}. */
export interface RegistrationOptions {
  /** Lifetime of entries without renewal, in seconds. Default: 60. They are renewed three times per lease. */
  readonly leaseSeconds?: number
  /** Address at which callers reach the server, if it is not on rpcbind's machine. */
  readonly address?: string
  /** Called when an entry could not be renewed; the renewal is retried. */
  readonly onTrouble?: (error: StackError) => void
}

const LEASE_SECONDS = 60
const RENEWALS = 3

/** Returns a server's entries, one per version and transport. `::` also accepts IPv4, so it yields two entries. */
export function buildEntries(
  { services }: RegisteredServer,
  listening: readonly RpcListening[],
  address?: string,
): RegistrationEntry[] {
  return listening.flatMap(listening =>
    parseAddresses(address ?? listening.address).flatMap(one => {
      const netid = netidOf(listening.transport, one.family).name
      const universal = formatUniversal({ address: one, port: listening.port })
      return services.map(({ program, version }) => ({ program, version, netid, address: universal }))
    }),
  )
}

/** @throws StackError `ERR_BAD_ADDRESS` */
function parseAddresses(text: string): IpAddress[] {
  const address = parseAddress(text)
  if (address === null)
    throw new StackError('ERR_BAD_ADDRESS', `${JSON.stringify(text)} is not an IP address`)
  return address.family === 6 && isUnspecified(address) ? [address, UNSPECIFIED_V4] : [address]
}

/** A server's entries in an rpcbind, renewed until {@link close} removes them. */
export class RpcRegistration {
  /** One entry per version, transport and address family. */
  readonly entries: readonly RegistrationEntry[]
  private readonly runtime: Runtime
  private readonly target: RegistrationTarget
  private readonly leaseSeconds: number
  private readonly onTrouble: (error: StackError) => void
  private readonly timer = new Timer(() => void this.renew())
  private isClosed = false
  /** The chain of pending operations, which run one after the other. */
  private work: Promise<void> = Promise.resolve()

  private constructor(
    runtime: Runtime,
    target: RegistrationTarget,
    entries: readonly RegistrationEntry[],
    options: RegistrationOptions,
  ) {
    this.runtime = runtime
    this.target = target
    this.entries = entries
    this.leaseSeconds = options.leaseSeconds ?? LEASE_SECONDS
    requireTime('leaseSeconds', this.leaseSeconds, 'seconds')
    this.onTrouble = options.onTrouble ?? (() => {})
  }

  /**
   * Registers a server, replacing entries left by its earlier run.
   * @param places - the result of the server's `listen`
   * @throws StackError `ERR_BUSY` if an entry has another owner, or the reason why rpcbind cannot be reached. Nothing
   * stays registered then
   */
  static async start(
    runtime: Runtime,
    target: RegistrationTarget,
    server: RegisteredServer,
    places: readonly RpcListening[],
    options: RegistrationOptions = {},
  ): Promise<RpcRegistration> {
    const entries = buildEntries(server, places, options.address)
    const registration = new RpcRegistration(runtime, target, entries, options)
    try {
      for (const entry of entries) await registration.register(entry)
    } catch (error) {
      await registration.close()
      throw error
    }
    registration.renewLater()
    return registration
  }

  /**
   * Removes the entries. If rpcbind does not answer, that is reported through `onTrouble`. Calling it twice is
   * harmless.
   */
  close(): Promise<void> {
    if (this.isClosed) return this.work
    this.isClosed = true
    this.runtime.timers.cancel(this.timer)
    this.work = this.work.then(async () => {
      for (const { program, version, netid } of this.entries)
        await this.target.unset(program, version, netid).catch(error => this.reportError(error))
    })
    return this.work
  }

  private async register(entry: RegistrationEntry): Promise<void> {
    if (await this.target.set(entry, this.leaseSeconds)) return
    // Assume, as C servers do, that the existing entry is from an earlier run with another port.
    await this.target.unset(entry.program, entry.version, entry.netid)
    if (await this.target.set(entry, this.leaseSeconds)) return
    const { program, version, netid } = entry
    throw new StackError(
      'ERR_BUSY',
      `rpcbind does not take program ${program} version ${version} on ${netid}`,
      {
        hint: 'another server has registered it, or this rpcbind accepts only programs of its own machine: "putnext rpc info" shows what it has',
      },
    )
  }

  private renew(): Promise<void> {
    this.work = this.work.then(async () => {
      for (const entry of this.entries) {
        if (this.isClosed) return
        await this.register(entry).catch(error => this.reportError(error))
      }
      this.renewLater()
    })
    return this.work
  }

  private renewLater(): void {
    if (this.isClosed) return
    const { timers, clock } = this.runtime
    timers.arm(this.timer, after(clock.now(), milliseconds((this.leaseSeconds * 1_000) / RENEWALS)))
  }

  private reportError(error: unknown): void {
    const failure = error instanceof StackError ? error : new StackError('ERR_HOST', String(error))
    callGuarded(() => this.onTrouble(failure))
  }
}
