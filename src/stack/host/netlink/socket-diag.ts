/** Asks the kernel about the sockets of a network namespace. @see sock_diag(7) */
import { orThrow } from '../host-error.ts'
import type { Shim } from '../shim.ts'
import * as netlink from './netlink.ts'

const [NETLINK_SOCK_DIAG, NLMSG_MIN_TYPE] = [4, 16]
const REPLY = new Uint8Array(32 * 1024)

/** In any process, the descriptor reports on this network namespace with this process's user IDs. @returns or -errno */
export const openSocketDiag = (shim: Shim, path = ''): number => shim.netlinkOpen(path, NETLINK_SOCK_DIAG)

/** Yields one message for each socket, valid until the next. @throws StackError */
export function* querySockets(
  shim: Shim,
  fd: number,
  first: Uint8Array,
  action: string,
): Generator<DataView> {
  for (let request = first; ; request = new Uint8Array()) {
    const length = orThrow(shim.netlinkTalk(fd, request, REPLY), action)
    for (const message of netlink.parseMessages(REPLY.subarray(0, length))) {
      if (message.type < NLMSG_MIN_TYPE)
        return void orThrow(-netlink.parseAcknowledgement(message).errno, action)
      yield message.body
    }
  }
}

/** As {@link querySockets}, in the namespace with this path. @throws StackError */
export function* listSockets(
  shim: Shim,
  path: string,
  dump: Uint8Array,
  action: string,
): Generator<DataView> {
  const fd = orThrow(openSocketDiag(shim, path), action)
  try {
    yield* querySockets(shim, fd, dump, action)
  } finally {
    shim.fdClose(fd)
  }
}
