/** The listeners that programs have on a node. Several programs may share one, as processes share a descriptor. */

import { formatAddress, parseAddress } from '../../base/address/address.ts'
import type { TcpConnection } from '../../socket/tcp/connection.ts'
import { TcpListener } from '../../socket/tcp/listener.ts'
import type { Runtime } from '../../streams/runtime.ts'
import type { SocketName } from '../../transport/names.ts'
import { openAs, type PortOwner, portClaimsOf } from '../../transport/port-claims.ts'
import type { PortListenOptions } from '../protocol.ts'

/** One program's use of a listener. */
export interface ListenerMember {
  /** Whether the member can accept another connection now. */
  readonly hasRoom: boolean
  take(connection: TcpConnection): void
  /** The stack is gone. */
  down(error: Error): void
}

/** A port that a program keeps without accepting on it. */
interface ReservedPort {
  readonly local: SocketName
  release(): void
}

/** Distributes connections to its members round-robin, and closes when the last one leaves. */
export class SharedListener {
  readonly listener: TcpListener
  private readonly members: ListenerMember[] = []
  private readonly onClose: () => void
  /** Index of the member that is asked first for the next connection. */
  private nextIndex = 0

  constructor(listener: TcpListener, onClose: () => void) {
    this.listener = listener
    this.onClose = onClose
    listener.onConnection = () => this.distribute()
    listener.onDown = error => {
      for (const member of [...this.members]) member.down(error ?? new Error('the stack is gone'))
    }
  }

  join(member: ListenerMember): void {
    this.members.push(member)
  }

  leave(member: ListenerMember): void {
    const at = this.members.indexOf(member)
    if (at < 0) return
    this.members.splice(at, 1)
    if (this.members.length > 0) return
    this.listener.close()
    this.onClose()
  }

  distribute(): void {
    const { members } = this
    for (let full = 0; full < members.length;) {
      const at = (this.nextIndex + full) % members.length
      if (!members[at]!.hasRoom) {
        full++
        continue
      }
      let connection: TcpConnection | null
      try {
        connection = this.listener.accept()
      } catch {
        // A module that is auto-pushed on every connection refused this one.
        continue
      }
      if (connection === null) return
      this.nextIndex = at + 1
      full = 0
      members[at]!.take(connection)
    }
  }
}

export class SharedListeners {
  private readonly byName = new Map<string, SharedListener>()

  /**
   * Uses the listener at this address and port, if there is one and the owner joins it, or another of its instances has it.
   * @throws StackError as `TcpListener.open`
   */
  open(runtime: Runtime, options: PortListenOptions, owner: PortOwner): SharedListener {
    const { byName } = this
    const ownKey = (port: number): string => `${keyOf({ ...options, port })} ${owner.name}`
    const known = byName.get(owner.joins ? keyOf(options) : owner.isAlone ? '' : ownKey(options.port))
    if (known !== undefined) return known
    const listener = listen(runtime, options, owner)
    const keys = [keyOf({ ...options, port: listener.local.port }), ownKey(options.port)]
    const shared = new SharedListener(listener, () => {
      for (const key of keys) if (byName.get(key) === shared) byName.delete(key)
    })
    for (const key of keys) byName.set(key, shared)
    return shared
  }

  /**
   * Keeps a port on a node with several processors. A listener would take its processor's connections away from the
   * programs that accept on the others.
   * @returns null if the node has one processor, or the owner joins a listener of this one
   * @throws StackError as `TcpListener.open`
   */
  hold(runtime: Runtime, options: PortListenOptions, owner: PortOwner): ReservedPort | null {
    const claims = portClaimsOf(runtime)
    if (claims === null || (owner.joins && this.byName.has(keyOf(options)))) return null
    // A listener checks the options, and chooses the port.
    const listener = listen(runtime, options, owner)
    try {
      const { local } = listener
      const claim = {
        protocol: 'tcp',
        address: options.address,
        port: local.port,
        owner,
        reusePort: options.reusePort === true,
        onlyHolds: true,
      } as const
      return { local, release: claims.take(claim, port => port) }
    } finally {
      listener.close()
    }
  }
}

/** @param options - with `onlyBinds` @throws StackError as `TcpListener.open` */
export function bindPort(runtime: Runtime, options: PortListenOptions, owner: PortOwner): ReservedPort {
  const listener = listen(runtime, options, owner)
  return { local: listener.local, release: () => listener.close() }
}

/** An attached program is no service of the node: under `trust` it brings its own TLS. */
const listen = (
  runtime: Runtime,
  { listenerName: _, ...options }: PortListenOptions,
  owner: PortOwner,
): TcpListener => openAs(runtime, owner, () => TcpListener.open(runtime, { ...options, service: null }))

function keyOf({ address, port, transport = 'tcp', listenerName = '' }: PortListenOptions): string {
  const parsed = typeof address === 'string' ? parseAddress(address) : null
  return `${transport} ${parsed === null ? address : formatAddress(parsed)} ${port} ${listenerName}`
}
