/** Reports the changes of a kernel's interface as they happen. @see rtnetlink(7) */
import { ERRNO, orThrow } from '../host-error.ts'
import { DESC_WORDS, POLL_READABLE, type PortId, type Shim } from '../shim.ts'
import { LITTLE_ENDIAN, NETLINK_ROUTE, parseMessages } from './netlink.ts'
import { type KernelLink, parseLink, RTM_DELLINK } from './rtnetlink.ts'

const SOL_NETLINK = 270
const NETLINK_ADD_MEMBERSHIP = 1
const NETLINK_LISTEN_ALL_NSID = 8
const RTNLGRP_LINK = 1
/** More reports than a socket's buffer holds. */
const QUEUED_MAX = 65_536
const REQUEST = new Uint8Array(0)
const REPLY = new Uint8Array(32_768)

export interface WatchedLink {
  /** Path of the network namespace; empty for the current one. */
  readonly namespace: string
  readonly index: number
  /** Any arena that is bound to the shim: a port needs one. */
  readonly arenaId: number
}

/**
 * The watch does not keep the program running.
 * @param onChange - gets null if the kernel has dropped reports, so that anything may have happened, and if the
 * interface may have left the namespace
 * @returns a function that ends the watch
 */
export function watchLink(
  shim: Shim,
  watched: WatchedLink,
  onChange: (link: KernelLink | null) => void,
): () => void {
  return watchLinks(
    shim,
    watched,
    link => {
      if (link === null || link.index === watched.index) onChange(link)
    },
    index => {
      if (index === watched.index) onChange(null)
    },
  )
}

/**
 * Like {@link watchLink}, for all interfaces. `withPeers` adds those of the namespaces to which veths lead.
 * @param onDeleted - gets the index of an interface that was removed, or has left the namespace or its bridge
 */
export function watchLinks(
  shim: Shim,
  { namespace, arenaId, withPeers }: Omit<WatchedLink, 'index'> & { readonly withPeers?: boolean },
  onChange: (link: KernelLink | null) => void,
  onDeleted?: (index: number) => void,
): () => void {
  const action = 'watch the interfaces of the kernel'
  const fd = orThrow(shim.netlinkOpen(namespace, NETLINK_ROUTE), action)
  const read = (status: number): void => {
    const length = shim.netlinkTalk(fd, REQUEST, REPLY)
    if (status < 0 || length === -ERRNO.ENOBUFS) {
      // The kernel silently drops further reports until the queue is empty.
      for (let left = QUEUED_MAX; left > 0 && shim.netlinkTalk(fd, REQUEST, REPLY) !== -ERRNO.EAGAIN; left--);
      // libuv stops polling at an error, which here is an overflow.
      shim.pollStart(port, POLL_READABLE)
      onChange(null)
      return
    }
    for (const message of parseMessages(REPLY.slice(0, Math.max(0, length)))) {
      const link = parseLink(message)
      if (link !== null) onChange(link)
      else if (message.type === RTM_DELLINK) onDeleted?.(message.body.getInt32(4, LITTLE_ENDIAN))
    }
  }
  const widened = withPeers ? shim.packetOption(fd, SOL_NETLINK, NETLINK_LISTEN_ALL_NSID, 1) : 0
  const joined =
    widened < 0 ? widened : shim.packetOption(fd, SOL_NETLINK, NETLINK_ADD_MEMBERSHIP, RTNLGRP_LINK)
  const attached =
    joined < 0 ? joined : shim.attach(fd, arenaId, new Int32Array(DESC_WORDS), new Float64Array(1), read)
  if (attached < 0) shim.fdClose(fd)
  const port = orThrow(attached, action) as PortId
  shim.pollStart(port, POLL_READABLE)
  shim.portRef(port, 0)
  let isOpen = true
  return () => {
    if (isOpen) shim.detach(port)
    isOpen = false
  }
}
