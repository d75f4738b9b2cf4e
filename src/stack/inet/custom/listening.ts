/** A listener of a user's transport. */
import { type IpAddress, isUnspecified, sameAddress } from '../../base/address/address.ts'
import type { AnyQueue } from '../../streams/module.ts'
import { AcceptQueue } from '../../transport/accept-queue.ts'
import type { KernelPorts } from '../../transport/kernel-ports.ts'
import { type SocketName, socketNameOf } from '../../transport/names.ts'
import type { ListeningEnd } from '../../transport/primitives.ts'
import type { ConnectionSettings } from '../../transport/settings.ts'
import type { ListenParams } from '../../transport/socket-requests.ts'
import type { CustomConnection, CustomConnectionOwner } from './connection.ts'

type ListenerOwner = CustomConnectionOwner & {
  readonly listeners: Set<CustomListening>
  readonly kernelPorts: KernelPorts | null
}

export class CustomListening extends AcceptQueue<CustomConnection> implements ListeningEnd {
  readonly isOpen = true
  readonly error = null
  readonly local: SocketName
  readonly order: ListenParams
  settings: ConnectionSettings
  private readonly owner: ListenerOwner

  constructor(q: AnyQueue, owner: ListenerOwner, order: ListenParams) {
    super(q, () => owner.retryLater(q))
    this.owner = owner
    this.order = order
    this.settings = order.settings
    this.local = socketNameOf(order.address.family, ...order.address.words, order.port)
  }

  get isFull(): boolean {
    return this.count >= Math.max(1, this.order.backlog)
  }

  covers(local: IpAddress, port: number): boolean {
    const { address, ipv6Only } = this.order
    if (port !== this.order.port) return false
    if (!isUnspecified(address)) return sameAddress(address, local)
    return address.family === local.family || (address.family === 6 && !ipv6Only)
  }

  change(given: Partial<ConnectionSettings>): void {
    this.settings = this.owner.settings(given, this.settings)
  }

  notifyAgain(): void {
    this.reportAgain()
  }

  close(): void {
    this.owner.listeners.delete(this)
    this.owner.kernelPorts?.release(this)
    while (this.hasNext) this.take()!.abort()
  }

  describe(): object {
    return { backlog: this.order.backlog, waiting: this.count }
  }
}
