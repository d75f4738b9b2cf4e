/** The listeners that programs have on a node. Several programs may share one, as processes share a descriptor. */
import { formatAddress, parseAddress } from '../../base/address.ts'
import { type TcpConnection, TcpListener, type TcpListenOptions } from '../../socket/tcp-endpoint.ts'
import type { Runtime } from '../../streams/runtime.ts'

/** One program's use of a listener. */
export interface ListenerMember {
  /** Whether the member can accept another connection now. */
  readonly hasRoom: boolean
  take(connection: TcpConnection): void
  /** The stack is gone. */
  down(error: Error): void
}

/** Distributes connections to its members round-robin, and closes when the last one leaves. */
export class SharedListener {
  readonly listener: TcpListener
  private readonly members: ListenerMember[] = []
  private readonly onClose: () => void
  /** Index of the member that is asked first for the next connection. */
  private turn = 0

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
    for (let full = 0; full < members.length; ) {
      const at = (this.turn + full) % members.length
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
      this.turn = at + 1
      full = 0
      members[at]!.take(connection)
    }
  }
}

export class SharedListeners {
  private readonly byName = new Map<string, SharedListener>()

  /** @param joins - use the listener at this address and port, if there is one @throws StackError as `TcpListener.open` */
  open(runtime: Runtime, options: TcpListenOptions, joins: boolean): SharedListener {
    const known = joins ? this.byName.get(keyOf(options)) : undefined
    if (known !== undefined) return known
    // An attached program is no service of the node: under `trust` it brings its own TLS.
    const listener = TcpListener.open(runtime, { ...options, service: null })
    const key = keyOf({ ...options, port: listener.local.port })
    const shared = new SharedListener(listener, () => this.byName.delete(key))
    this.byName.set(key, shared)
    return shared
  }
}

function keyOf({ address, port }: TcpListenOptions): string {
  const parsed = typeof address === 'string' ? parseAddress(address) : null
  return `${parsed === null ? address : formatAddress(parsed)} ${port}`
}
