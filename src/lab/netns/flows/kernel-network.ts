/** The TCP and UDP of a kernel host, for the sources and sinks of flows. */

import { existsSync } from 'node:fs'
import type { NoteDeviation } from '../../../node/flows/channel-client.ts'
import type { FlowContext } from '../../../node/flows/context.ts'
import { EDGE_TRIGGERED, READABLE } from '../../../node/gateway/relay/host-sockets.ts'
import type {
  BufferMax,
  BulkConnection,
  BulkListener,
  BulkSettings,
  DatagramFlow,
  DatagramListener,
} from '../../../node/services/iperf/bulk.ts'
import { ERRNO, errnoName, orThrow } from '../../../stack/host/host-error.ts'
import { SOCK_DGRAM, SOCK_STREAM } from '../../../stack/host/socket-calls.ts'
import { kernelName } from '../../../stack/transport/congestion/controls.ts'
import { kernelBufferMax } from './kernel-buffers.ts'
import { KernelBulk, SOL_TCP, TCP_CONGESTION } from './kernel-connection.ts'
import { datagramListener, sendingFlow } from './kernel-datagrams.ts'
import { type FlowSockets, KERNEL_BLOCK_BYTES, SOL_SOCKET } from './kernel-sockets.ts'

const [SO_REUSEADDR, SO_SNDBUF, SO_RCVBUF] = [2, 7, 8]
const TCP_NODELAY = 1
/** The kernel lowers this to net.core.somaxconn. */
const BACKLOG = 65_535
/** The family of a listener. A kernel without IPv6 lacks this file. */
const ANY_FAMILY = existsSync('/proc/net/if_inet6') ? 6 : 4

const familyOf = (address: string): 4 | 6 => (address.includes(':') ? 6 : 4)

type FlowNetwork = FlowContext['network']

export class KernelNetwork implements FlowNetwork {
  readonly blockBytes = KERNEL_BLOCK_BYTES
  private readonly sockets: FlowSockets
  private readonly namespace: string
  private readonly note: NoteDeviation
  private readonly buffers: Partial<Record<'send' | 'receive', BufferMax | null>> = {}
  private readonly bufferMax: KernelBulk['bufferMax'] = side =>
    (this.buffers[side] ??= kernelBufferMax(this.sockets.calls, this.namespace, side))

  constructor(sockets: FlowSockets, namespace: string, note: NoteDeviation) {
    this.sockets = sockets
    this.namespace = namespace
    this.note = note
  }

  connect(address: string, port: number, settings: BulkSettings, localPort?: number): BulkConnection {
    const { sockets } = this
    const family = familyOf(address)
    return sockets.open(this.namespace, family, SOCK_STREAM, fd => {
      orThrow(this.configure(fd, family, settings), `use the congestion control ${settings.congestion}`)
      if (localPort !== undefined) sockets.bind(fd, family, localPort)
      const result = sockets.calls.socketConnect(fd, address, port)
      if (result !== -ERRNO.EINPROGRESS) orThrow(result, 'connect')
      return new KernelBulk(sockets, fd, false, this.bufferMax)
    })
  }

  async listen(port: number, _address?: string, settings?: BulkSettings): Promise<BulkListener> {
    const { sockets } = this
    return sockets.open(this.namespace, ANY_FAMILY, SOCK_STREAM, fd => {
      sockets.calls.packetOption(fd, SOL_SOCKET, SO_REUSEADDR, 1)
      // A sink keeps its own congestion control if the kernel lacks that of the senders.
      if (settings !== undefined) this.configure(fd, ANY_FAMILY, settings)
      sockets.bind(fd, ANY_FAMILY, port)
      orThrow(sockets.calls.socketListen(fd, BACKLOG), `listen on port ${port}`)
      let isOpen = true
      const close = (): void => {
        if (isOpen) sockets.close(fd)
        isOpen = false
      }
      const listener: BulkListener = { ...sockets.name(fd, 'local'), onConnection: null, close }
      const ready = (): void => {
        while (isOpen && this.accept(fd, listener));
      }
      sockets.watch(fd, { ready }, READABLE | EDGE_TRIGGERED)
      return listener
    })
  }

  /** @returns false if no further connection can be accepted now */
  private accept(fd: number, listener: BulkListener): boolean {
    const accepted = this.sockets.calls.unixAccept(fd)
    if (accepted >= 0) listener.onConnection?.(new KernelBulk(this.sockets, accepted, true, this.bufferMax))
    else if (accepted !== -ERRNO.EAGAIN)
      this.note({
        kind: 'cap',
        place: `port ${listener.port} of a kernel host`,
        count: 1,
        unit: 'connection',
        text: `not accepted at once (${errnoName(-accepted)})`,
        remedy: 'raise the limit of "ulimit -Hn", or open fewer flows at once',
      })
    return accepted >= 0
  }

  /**
   * All is set before the handshake: a socket that began with BBR keeps its pacing under any other control.
   * @returns `-errno` if the kernel refuses the congestion control
   */
  private configure(fd: number, family: 4 | 6, settings: BulkSettings): number {
    const { calls } = this.sockets
    const { noDelay, windowBytes, congestion, trafficClass = 0 } = settings
    if (noDelay) calls.packetOption(fd, SOL_TCP, TCP_NODELAY, 1)
    for (const option of windowBytes > 0 ? [SO_SNDBUF, SO_RCVBUF] : [])
      orThrow(calls.packetOption(fd, SOL_SOCKET, option, windowBytes), 'set the window')
    this.sockets.setTrafficClass(fd, family, trafficClass)
    if (congestion === undefined) return 0
    return calls.socketOption(fd, SOL_TCP, TCP_CONGESTION, Buffer.from(kernelName(congestion)), 1)
  }

  openDatagrams(address: string, port: number, trafficClass = 0, localPort?: number): DatagramFlow {
    const { sockets } = this
    const family = familyOf(address)
    return sockets.open(this.namespace, family, SOCK_DGRAM, fd => {
      sockets.setTrafficClass(fd, family, trafficClass)
      if (localPort !== undefined) sockets.bind(fd, family, localPort)
      orThrow(sockets.calls.socketConnect(fd, address, port), 'connect')
      return sendingFlow(sockets, fd, { address, port })
    })
  }

  async listenDatagrams(port: number): Promise<DatagramListener> {
    const onDropped = (count: number): void =>
      this.note({
        kind: 'overrun',
        place: `port ${port} of a kernel host`,
        count,
        unit: 'datagram',
        text: "dropped by the sink's socket, and counted as lost",
        remedy: 'lower the rate, or raise net.core.rmem_max with sysctl',
      })
    return this.sockets.open(this.namespace, ANY_FAMILY, SOCK_DGRAM, fd => {
      this.sockets.bind(fd, ANY_FAMILY, port)
      return datagramListener(this.sockets, fd, onDropped)
    })
  }

  /** An accepted connection has inherited the settings of its listener. */
  apply(): void {}
}
