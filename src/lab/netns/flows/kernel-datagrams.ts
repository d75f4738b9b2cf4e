/** The UDP sockets of a kernel host, as the sources and sinks of flows use them. */

import { EDGE_TRIGGERED, READABLE, WRITABLE } from '../../../node/gateway/relay/host-sockets.ts'
import type { DatagramFlow, DatagramListener, EndName } from '../../../node/services/iperf/bulk.ts'
import { ERRNO, hostError } from '../../../stack/host/host-error.ts'
import { type FlowSockets, KERNEL_BLOCK_BYTES, SOL_SOCKET } from './kernel-sockets.ts'

const [SO_RCVBUF, SO_RCVBUFFORCE, SO_MEMINFO] = [8, 33, 55]
/** The index of SK_MEMINFO_DROPS (linux/sock_diag.h). */
const DROPS = 8
const RECEIVE_BUFFER_BYTES = 16 * 1024 * 1024
/** Words of a train in native-shims/udp.c, and the indexes of its data's offset and size. */
const [TRAIN_WORDS, OFFSET, BYTES] = [9, 6, 7]
const READ_BATCH = 32
const trains = new Int32Array(READ_BATCH * TRAIN_WORDS)
const received = new Uint8Array(READ_BATCH * KERNEL_BLOCK_BYTES)

/** A sender on a connected socket. It reads nothing, since a sink never replies. */
export function sendingFlow(sockets: FlowSockets, fd: number, remote: EndName): DatagramFlow {
  let isOpen = true
  let isBlocked = false
  const flow: DatagramFlow = {
    onDatagram: null,
    onWritable: null,
    onError: null,
    local: sockets.name(fd, 'local'),
    remote,
    send(head, size) {
      if (!isOpen) return false
      let sent = sockets.write(fd, head, size)
      // The error is that of an earlier datagram, for which a router has reported a smaller MTU.
      if (sent === -ERRNO.EMSGSIZE) sent = sockets.write(fd, head, size)
      isBlocked = sent === -ERRNO.EAGAIN
      if (sent < 0 && !isBlocked) setImmediate(() => isOpen && flow.onError?.(hostError('send', -sent)))
      return sent >= 0
    },
    close() {
      if (isOpen) sockets.close(fd)
      isOpen = false
    },
  }
  const ready = (): void => {
    if (!isBlocked) return
    isBlocked = false
    flow.onWritable?.()
  }
  sockets.watch(fd, { ready }, WRITABLE | EDGE_TRIGGERED)
  return flow
}

/**
 * A listener for a sink, which takes the datagrams of all senders together.
 * @param onDropped - called at the close, if the socket had no room for some datagrams
 */
export function datagramListener(
  sockets: FlowSockets,
  fd: number,
  onDropped: (datagrams: number) => void,
): DatagramListener {
  const { calls } = sockets
  // Only root may exceed net.core.rmem_max.
  if (calls.packetOption(fd, SOL_SOCKET, SO_RCVBUFFORCE, RECEIVE_BUFFER_BYTES) < 0)
    calls.packetOption(fd, SOL_SOCKET, SO_RCVBUF, RECEIVE_BUFFER_BYTES)
  let isOpen = true
  const listener: DatagramListener = {
    onFlow: null,
    close() {
      if (!isOpen) return
      isOpen = false
      const memory = new Uint32Array(DROPS + 1)
      calls.socketOption(fd, SOL_SOCKET, SO_MEMINFO, new Uint8Array(memory.buffer), 0)
      sockets.close(fd)
      if (memory[DROPS]! > 0) onDropped(memory[DROPS]!)
    },
  }
  const ready = (): void => {
    const count = calls.udpReceive(fd, received, trains, READ_BATCH)
    for (let at = 0; isOpen && at < count * TRAIN_WORDS; at += TRAIN_WORDS) {
      const [offset, size] = [trains[at + OFFSET]!, trains[at + BYTES]!]
      listener.onDatagram?.(received.subarray(offset, offset + size), size)
    }
  }
  sockets.watch(fd, { ready }, READABLE)
  return listener
}
