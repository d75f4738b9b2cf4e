/**
 * Detects captures with the kernel's tools, such as tcpdump: packet sockets that receive all protocols from an
 * interface, or from all interfaces of its namespace.
 * @see proc_net(5), /proc/net/packet
 */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs'
import { insideNamespace } from './namespace.ts'
import type { ShimNamespaces } from './shim.ts'
import { SOCKET_SAFE } from './socket-file.ts'

/** ETH_P_ALL, as the table prints it. */
const ALL_PROTOCOLS = '0003'
const ALL_INTERFACES = '0'
const CHUNK = Buffer.allocUnsafe(4_096)

export interface CaptureWatch {
  isCaptured(): boolean
  close(): void
}

/**
 * @param table - the text of /proc/net/packet
 * @param ownInode - the inode of our packet socket, whose row names the interface
 */
export function hasCapture(table: string, ownInode: number): boolean {
  const sockets = table.split('\n').map(line => {
    const [, , , protocol, index, , , , inode] = line.trim().split(/ +/)
    return { protocol, index, isOwn: Number(inode) === ownInode }
  })
  const ownIndex = sockets.find(({ isOwn }) => isOwn)?.index
  return sockets.some(
    ({ protocol, index, isOwn }) =>
      !isOwn && protocol === ALL_PROTOCOLS && (index === ownIndex || index === ALL_INTERFACES),
  )
}

/**
 * Watches the interface to which our packet socket is bound.
 * @param namespace - path of the socket's network namespace; empty for the current one
 * @returns null if the kernel's table cannot be opened, as without /proc
 */
export function watchCaptures(shim: ShimNamespaces, namespace: string, socket: number): CaptureWatch | null {
  const ino = Number(fstatSync(socket, SOCKET_SAFE).ino)
  // The open file keeps showing the namespace in which it was opened.
  const open = (): number => openSync('/proc/thread-self/net/packet', 'r')
  try {
    const fd = namespace === '' ? open() : insideNamespace(shim, namespace, open)
    return { isCaptured: () => hasCapture(readAll(fd), ino), close: () => closeSync(fd) }
  } catch {
    return null
  }
}

function readAll(fd: number): string {
  let text = ''
  for (;;) {
    const size = readSync(fd, CHUNK, 0, CHUNK.length, text.length)
    if (size === 0) return text
    text += CHUNK.toString('latin1', 0, size)
  }
}
