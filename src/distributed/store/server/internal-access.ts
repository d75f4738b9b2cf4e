/**
 * Who may use a store's own port once authentication is on, if the node has no `trust`. That port cannot take a password,
 * so it serves only the node itself and the store's members.
 *
 * A member calls from the address that the log has for it. It may also call from another: it has several links, or
 * this node does not know it yet. So members show each other that they know the key of the store's tokens.
 */
import { BoundedMap } from '../../../stack/base/bounded-map.ts'
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'
import { RpcClient, type SocketHost } from '../../rpc/index.ts'
import { peerAddress } from '../../rpc/peer-address.ts'
import { forwardedClients, NO_CLIENTS, relayedCallers } from '../../rpc/server/gate.ts'
import type { CallConnection, RpcContext, RpcService } from '../../rpc/stub-types.ts'
import { rpcProcedures, rpcService } from '../../rpc/stubs.ts'
import { xdrString, xdrVoid } from '../../rpc/xdr/index.ts'
import { MEMBERS, type Member } from '../raft/raft-types.ts'
import type { AuthTable } from '../users/auth-table.ts'

const PROGRAM = 0x20706e13
const procedures = rpcProcedures(PROGRAM, 1, {
  prove: [1, 'MEMBER_PROVE', xdrString(64), xdrVoid, 'idempotent'],
})

/** Time between two proofs to one member, and for how long a proof counts, in ms. */
const PROVE_MS = 3_000
const PROVEN_MS = 30_000

/** Returns a message authentication code of at most 64 characters. */
export type Mac = (key: Uint8Array, text: string) => string

export interface InternalAccessOptions {
  /** Without it, members are known only by their addresses. */
  readonly mac: Mac | undefined
  /** Null while the store is being reopened. */
  auth(): AuthTable | null
  /** Null if the store is not replicated, or is being reopened. */
  group(): { readonly self: bigint; readonly all: readonly Member[] } | null
}

/** A proof is good only at the member that it is for. */
const claimFor = (member: bigint): string => `member ${member}`

const isLoopback = (address: string): boolean => address.startsWith('127.') || address === '::1'

export class InternalAccess {
  private readonly host: SocketHost
  private readonly options: InternalAccessOptions
  private readonly proven = new BoundedMap<string, Instant>(4 * MEMBERS)
  private readonly externalCache = new WeakMap<CallConnection, boolean>()
  private proveAt = 0 as Instant
  private wasClosed = false

  constructor(host: SocketHost, options: InternalAccessOptions) {
    this.host = host
    this.options = options
  }

  admits(context: RpcContext): boolean {
    this.wasClosed = this.options.auth()?.isEnforced ?? this.wasClosed
    if (!this.wasClosed) return true
    const { connection } = context
    // The sender of a datagram is only a claim.
    if (connection === undefined) return false
    if (this.isExternal(connection)) return false
    const { remote, local, stream } = connection
    for (const { address, isOutside } of forwardedClients.get(connection) ?? NO_CLIENTS)
      if (isOutside || !(isLoopback(address) || address === local.address || this.isMember(address)))
        return false
    const address = peerAddress(context.peer)
    // Every user of the machine can use the kernel's sockets.
    if (isLoopback(address) || remote.address === local.address) return stream.driver.name !== 'kernel-tcp'
    return this.isMember(address)
  }

  private isMember(address: string): boolean {
    if (this.options.group()?.all.some(one => one.address === address)) return true
    return (this.proven.get(address) ?? 0) > this.host.runtime.clock.now()
  }

  /** Whether the node makes this connection for an untrusted client at a published port. */
  private isExternal(connection: CallConnection): boolean {
    if (!this.externalCache.has(connection)) {
      const { remote, local } = connection
      const outside = relayedCallers.get(this.host.runtime)?.({ protocol: 'tcp', remote, local }) ?? null
      this.externalCache.set(connection, outside !== null)
    }
    return this.externalCache.get(connection)!
  }

  /** Takes the proofs of other members. */
  get service(): RpcService {
    const { mac } = this.options
    const prove = (proof: string, context: RpcContext): void => {
      const [auth, group] = [this.options.auth(), this.options.group()]
      if (!auth?.isEnforced || group === null || mac === undefined || context.connection === undefined) return
      const { tokenKey } = auth.saved
      // Compares codes of the codes, so that the time taken reveals nothing.
      if (mac(tokenKey, proof) === mac(tokenKey, mac(tokenKey, claimFor(group.self))))
        this.proven.setNewest(
          peerAddress(context.peer),
          after(this.host.runtime.clock.now(), milliseconds(PROVEN_MS)),
        )
    }
    return rpcService('MEMBER', PROGRAM, 1, procedures, { prove })
  }

  /** Sends this member's proofs when they are due. */
  tick(): void {
    const [auth, group, now] = [this.options.auth(), this.options.group(), this.host.runtime.clock.now()]
    if (!auth?.isEnforced || group === null || now < this.proveAt) return
    this.proveAt = after(now, milliseconds(PROVE_MS))
    const { mac } = this.options
    if (mac === undefined || group.all.every(({ id }) => id !== group.self)) return
    // A member that is down, or too old for proofs, gets the next one.
    for (const member of group.all)
      if (member.id !== group.self)
        this.prove(member, mac(auth.saved.tokenKey, claimFor(member.id))).catch(() => {})
  }

  private async prove({ address, port }: Member, proof: string): Promise<void> {
    const options = {
      address,
      port,
      transport: 'tcp',
      lazy: true,
      persistent: false,
      timeoutMs: PROVE_MS,
    } as const
    const client = await RpcClient.connect(this.host, options)
    await client.call(procedures.prove, proof).finally(() => client.close())
  }
}
