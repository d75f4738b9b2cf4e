/** Asks the kernel who owns a socket, without listing the others. @see sock_diag(7), linux/inet_diag.h */
import { IPPROTO_TCP, IPPROTO_UDP } from '../../base/wire.ts'
import type { Shim } from '../shim.ts'
import { LITTLE_ENDIAN, NetlinkWriter, NLM_F_ACK, NLM_F_DUMP } from './netlink.ts'
import { querySockets } from './socket-diag.ts'

const SOCK_DIAG_BY_FAMILY = 20
const [AF_INET, AF_INET6] = [2, 10]
const REQUEST_BYTES = 56
/** Offsets in `inet_diag_msg`. */
const [PEER_PORT, USER, INODE] = [6, 64, 68]
const ACTION = 'find the owner of a socket'

export interface RawEnd {
  /** 4 or 16 bytes. A mapped address has 4. */
  readonly address: Uint8Array
  readonly port: number
}

function request(
  flags: number,
  family: number,
  protocol: number,
  local: RawEnd,
  remote?: RawEnd,
): Uint8Array {
  return new NetlinkWriter(SOCK_DIAG_BY_FAMILY, flags, 1)
    .fixed(REQUEST_BYTES, (view, at) => {
      const bytes = new Uint8Array(view.buffer, view.byteOffset + at, REQUEST_BYTES)
      bytes.set([family, protocol])
      // All states, and no cookie.
      bytes.fill(0xff, 4, 8).fill(0xff, 48)
      view.setUint16(at + 8, local.port)
      view.setUint16(at + 10, remote?.port ?? 0)
      bytes.set(local.address, 12)
      bytes.set(remote?.address ?? [], 28)
    })
    .finish()
}

/**
 * @param fd - from `openSocketDiag`
 * @returns the user ID of the TCP socket with these ends; null if its program has closed it
 * @throws StackError if there is no such socket, or it is bound to a device
 */
export function connectionOwner(shim: Shim, fd: number, local: RawEnd, remote: RawEnd): number | null {
  const family = local.address.length === 4 ? AF_INET : AF_INET6
  let owner: number | null = null
  // Without such a connection, the kernel answers with a listener on the port. It lists a closed socket as root's.
  for (const body of querySockets(shim, fd, request(NLM_F_ACK, family, IPPROTO_TCP, local, remote), ACTION))
    if (body.getUint16(PEER_PORT) === remote.port && body.getUint32(INODE) !== 0)
      owner = body.getUint32(USER, LITTLE_ENDIAN)
  return owner
}

/** @returns the user IDs of all UDP sockets with the port of `local`, on any address @throws StackError */
export const udpPortOwners = (shim: Shim, fd: number, local: RawEnd): number[] =>
  [AF_INET, AF_INET6].flatMap(family =>
    Array.from(querySockets(shim, fd, request(NLM_F_DUMP, family, IPPROTO_UDP, local), ACTION), body =>
      body.getUint32(USER, LITTLE_ENDIAN),
    ),
  )
