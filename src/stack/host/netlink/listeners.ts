/** The sockets on which the kernel of a network namespace waits for clients. @see sock_diag(7), linux/inet_diag.h */
import { IPPROTO_TCP, IPPROTO_UDP } from '../../base/wire.ts'
import type { Shim } from '../shim.ts'
import * as netlink from './netlink.ts'
import { listSockets } from './socket-diag.ts'

const SOCK_DIAG_BY_FAMILY = 20
const [AF_INET, AF_INET6] = [2, 10]
/** States of a socket. A UDP socket without a peer counts as closed. */
const [CLOSE, LISTEN] = [7, 10]
const REQUEST_BYTES = 56
/** Offsets in `inet_diag_msg`. */
const [PORT, ADDRESS, INODE] = [4, 8, 68]

export interface KernelListener {
  readonly protocol: 'tcp' | 'udp'
  /** 4 or 16 bytes, which are all 0 for any address. */
  readonly address: Uint8Array
  readonly port: number
  readonly inode: number
}

/** Lists listening TCP sockets, or UDP sockets without a peer. @throws StackError */
export function kernelListeners(shim: Shim, namespace: string, protocol: 'tcp' | 'udp'): KernelListener[] {
  return [AF_INET, AF_INET6].flatMap(family => {
    const request = new netlink.NetlinkWriter(SOCK_DIAG_BY_FAMILY, netlink.NLM_F_DUMP, 1)
    request.fixed(REQUEST_BYTES, (view, at) => {
      view.setUint8(at, family)
      view.setUint8(at + 1, protocol === 'tcp' ? IPPROTO_TCP : IPPROTO_UDP)
      view.setUint32(at + 4, 1 << (protocol === 'tcp' ? LISTEN : CLOSE), netlink.LITTLE_ENDIAN)
    })
    return Array.from(listSockets(shim, namespace, request.finish(), "list the kernel's servers"), body => ({
      protocol,
      address: new Uint8Array(body.buffer, body.byteOffset + ADDRESS, family === AF_INET ? 4 : 16).slice(),
      port: body.getUint16(PORT),
      inode: body.getUint32(INODE, netlink.LITTLE_ENDIAN),
    }))
  })
}
