/** The kernel's sockets of one process that plays flows. Each socket can belong to another kernel host. */

import { randomFillSync } from 'node:crypto'
import { HostSockets, type SocketWatcher } from '../../../node/gateway/relay/host-sockets.ts'
import type { NodeLoop } from '../../../node/loop/loop.ts'
import type { EndName } from '../../../node/services/iperf/bulk.ts'
import { formatAddress, fromWords, isMapped } from '../../../stack/base/address/address.ts'
import { type Advice, orThrow } from '../../../stack/host/host-error.ts'
import { insideNamespace } from '../../../stack/host/namespace.ts'
import { allocb } from '../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'

/** Most bytes of one read or write. */
export const KERNEL_BLOCK_BYTES = 65_536
/** Most reads or writes of one socket before the others have their turn. */
export const CONSECUTIVE_CALLS_MAX = 16

export const SOL_SOCKET = 1
const [IPPROTO_IP, IP_TOS] = [0, 1]
const [IPPROTO_IPV6, IPV6_V6ONLY, IPV6_TCLASS] = [41, 26, 67]

const PORT_ADVICE: Advice = {
  EADDRINUSE: { meaning: 'it is in use', hint: 'give the event another port=', code: 'ERR_ADDR_IN_USE' },
}

export class FlowSockets {
  readonly calls: HostSockets['calls']
  private readonly sockets: HostSockets
  private readonly output: Mblk
  private readonly input: Mblk

  constructor(loop: NodeLoop) {
    this.sockets = HostSockets.acquire(loop)
    this.calls = this.sockets.calls
    this.output = allocb(loop.runtime.arena, KERNEL_BLOCK_BYTES)!
    this.input = allocb(loop.runtime.arena, KERNEL_BLOCK_BYTES)!
    randomFillSync(this.output.dblk.bytes, this.output.rptr, KERNEL_BLOCK_BYTES)
  }

  /** Makes a socket in a namespace, and closes it again if `prepare` throws. */
  open<T>(namespace: string, family: 4 | 6, type: number, prepare: (fd: number) => T): T {
    const opened = insideNamespace(this.calls, namespace, () => this.calls.socketOpen(family, type, 0))
    const fd = orThrow(opened, 'open a socket')
    try {
      return prepare(fd)
    } catch (error) {
      this.close(fd)
      throw error
    }
  }

  /** Binds a socket to a port of all addresses. One of IPv6 also serves IPv4. */
  bind(fd: number, family: 4 | 6, port: number): void {
    if (family === 6) this.calls.packetOption(fd, IPPROTO_IPV6, IPV6_V6ONLY, 0)
    orThrow(this.calls.socketBind(fd, family === 6 ? '::' : '0.0.0.0', port), `use port ${port}`, PORT_ADVICE)
  }

  setTrafficClass(fd: number, family: 4 | 6, trafficClass: number): void {
    if (trafficClass === 0) return
    orThrow(this.calls.packetOption(fd, IPPROTO_IP, IP_TOS, trafficClass), 'set the DSCP')
    if (family === 6)
      orThrow(this.calls.packetOption(fd, IPPROTO_IPV6, IPV6_TCLASS, trafficClass), 'set the DSCP')
  }

  watch(fd: number, watcher: SocketWatcher, events: number): void {
    orThrow(this.sockets.watch(fd, watcher, events), 'watch a socket')
  }

  name(fd: number, side: 'local' | 'remote'): EndName {
    const words = new Int32Array(5)
    this.calls.socketName(fd, side === 'remote' ? 1 : 0, words)
    const [w0 = 0, w1 = 0, w2 = 0, w3 = 0, port = 0] = words
    return { address: formatAddress(fromWords(isMapped(w0, w1, w2) ? 4 : 6, w0, w1, w2, w3)), port }
  }

  /** Writes `head`, padded to `size` bytes. @returns bytes written, or `-errno` */
  write(fd: number, head: Uint8Array, size: number): number {
    const { output } = this
    output.dblk.bytes.set(head, output.rptr)
    output.wptr = output.rptr + size
    return this.sockets.write(fd, output)
  }

  /** Reads at most `size` bytes, and discards them unless `into` is given. @returns bytes read, or `-errno` */
  read(fd: number, size: number, into?: Uint8Array): number {
    const { input } = this
    this.sockets.offer(0, input, Math.min(size, KERNEL_BLOCK_BYTES))
    const got = this.sockets.read(fd, 1)
    if (got > 0) into?.set(input.dblk.bytes.subarray(input.wptr, input.wptr + got))
    return got
  }

  close(fd: number): void {
    this.sockets.close(fd)
  }
}
