/** The shim's calls for Internet sockets of the host. None blocks; each returns a value >= 0, or `-errno`. */
import type { PortId } from './shim.ts'

export const SOCK_STREAM = 1
export const SOCK_DGRAM = 2

export interface SocketCalls {
  socketOpen(family: 4 | 6, type: number, protocol: number): number
  socketBind(fd: number, address: string, port: number): number
  socketConnect(fd: number, address: string, port: number): number
  socketListen(fd: number, backlog: number): number
  /** @param into - receives four words of the address, v4-mapped for IPv4, and the port */
  socketName(fd: number, peer: 0 | 1, into: Int32Array): number
  /** Reads and clears `SO_ERROR`. @returns 0 or `-errno` */
  socketError(fd: number): number
  /** @returns bytes written that the peer has not acknowledged */
  socketUnsent(fd: number): number
  /** Ends the sending direction. */
  socketShutdown(fd: number): number
  /** Chooses whether a close resets the connection, also the close at the end of the process. */
  socketResetOnClose(fd: number, reset: 0 | 1): number
  /** Calls setsockopt(2) or getsockopt(2) with at most 4,096 bytes. @returns the size of the value */
  socketOption(fd: number, level: number, option: number, value: Uint8Array, write: 0 | 1): number
  /** With `fd`, these two use the port's memory for another descriptor. */
  streamWrite(port: PortId, at: number, count: number, fd: number): number
  streamRead(port: PortId, at: number, count: number, fd: number): number
  /** Calls sendmsg(2) if `flags` is 0, else recvmsg(2). `words` has the addresses, and `count` chunks of `bytes`. */
  datagramMove(fd: number, bytes: Uint8Array, words: Int32Array, count: number, flags: number): number
  epollOpen(): number
  epollAdd(set: number, fd: number, events: number, tag: number): number
  /** @param into - receives `[fd, events, tag]` for at most 64 ready descriptors @returns their number */
  epollTake(set: number, into: Int32Array): number
}
