/** The sizes up to which a kernel host lets TCP's buffers grow. */

import { readFileSync } from 'node:fs'
import type { BufferMax } from '../../../node/services/iperf/bulk.ts'
import { insideNamespace } from '../../../stack/host/namespace.ts'
import type { ShimNamespaces } from '../../../stack/host/shim.ts'

const FILES = { send: '/proc/sys/net/ipv4/tcp_wmem', receive: '/proc/sys/net/ipv4/tcp_rmem' }

/** A new namespace inherits the machine's value, which is therefore the default. @returns null if the host has gone */
export function kernelBufferMax(
  shim: ShimNamespaces,
  namespace: string,
  side: 'send' | 'receive',
): BufferMax | null {
  const read = (): number => Number(readFileSync(FILES[side], 'utf8').trim().split(/\s+/).at(-1))
  try {
    const bytes = insideNamespace(shim, namespace, read)
    return { bytes, isDefault: bytes === read() }
  } catch {
    return null
  }
}
