/** Resets the kernel's TCP connections, as `ss --kill` does. @see sock_diag(7), tcp_abort in net/ipv4/tcp.c */
import { type ConnectionFilter, connectionMatcher } from '../../base/address/connection-filter.ts'
import { StackError } from '../../base/errors.ts'
import { IPPROTO_TCP } from '../../base/wire.ts'
import { HostErrnoError, orThrow } from '../host-error.ts'
import type { Shim } from '../shim.ts'
import { LITTLE_ENDIAN, NetlinkWriter, NLM_F_ACK, NLM_F_DUMP } from './netlink.ts'
import { AF_INET, AF_INET6 } from './rtnetlink.ts'
import { openSocketDiag, querySockets } from './socket-diag.ts'

const [SOCK_DIAG_BY_FAMILY, SOCK_DESTROY] = [20, 21]
const [REQUEST_BYTES, ID_BYTES] = [56, 48]
/** Offsets in `inet_diag_msg`. */
const [STATE, ID, PEER, INODE] = [1, 4, 24, 68]
const [ESTABLISHED, FIN_WAIT1, FIN_WAIT2, CLOSE_WAIT] = [1, 4, 5, 8]
const STATES = (1 << ESTABLISHED) | (1 << FIN_WAIT1) | (1 << FIN_WAIT2) | (1 << CLOSE_WAIT)
const ACTION = "reset the kernel's TCP connections"

const request = (type: number, flags: number, family: number, id: ArrayLike<number> = []): Uint8Array =>
  new NetlinkWriter(type, flags, 1)
    .fixed(REQUEST_BYTES, (view, at) => {
      view.setUint8(at, family)
      view.setUint8(at + 1, IPPROTO_TCP)
      view.setUint32(at + 4, STATES, LITTLE_ENDIAN)
      new Uint8Array(view.buffer, view.byteOffset + at + 8).set(id)
    })
    .finish()

function destroy(shim: Shim, fd: number, family: number, id: Uint8Array): void {
  try {
    Array.from(querySockets(shim, fd, request(SOCK_DESTROY, NLM_F_ACK, family, id), ACTION))
  } catch (cause) {
    if (!(cause instanceof StackError)) throw cause
    if (cause.code === 'ERR_NOT_SUPPORTED')
      throw new StackError('ERR_NOT_SUPPORTED', `cannot ${ACTION}: it lacks CONFIG_INET_DIAG_DESTROY`, {
        hint: 'restart the node instead, or use --mode inproc',
        cause,
      })
    // The connection has ended since it was listed.
    if (!HostErrnoError.is(cause, 'ENOENT', 'ESTALE')) throw cause
  }
}

/** Their programs get ECONNABORTED, and their peers a reset. @param namespace - a path @throws StackError */
export function resetKernelConnections(shim: Shim, namespace: string, filter: ConnectionFilter): void {
  const matches = connectionMatcher(filter)
  const fd = orThrow(openSocketDiag(shim, namespace), ACTION)
  try {
    for (const family of [AF_INET, AF_INET6]) {
      const ids: Uint8Array[] = []
      for (const body of querySockets(shim, fd, request(SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, family), ACTION)) {
        const bytes = (at: number, size: number) => new Uint8Array(body.buffer, body.byteOffset + at, size)
        // Of a socket that its program has closed, only a stub is left in this state.
        if (body.getUint8(STATE) === FIN_WAIT2 && body.getUint32(INODE) === 0) continue
        if (matches(body.getUint16(ID), bytes(PEER, family === AF_INET ? 4 : 16)))
          ids.push(bytes(ID, ID_BYTES).slice())
      }
      for (const id of ids) destroy(shim, fd, family, id)
    }
  } finally {
    shim.fdClose(fd)
  }
}
