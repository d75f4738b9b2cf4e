/** One port for SOCKS5 and for HTTP, distinguished by the first byte of a connection. */
import type { Duplex } from 'node:stream'
import { serveHttpProxy } from './http-proxy.ts'
import { VERSION } from './socks-messages.ts'
import { type Dialer, serveSocks, take } from './socks5.ts'

/** Serves a client's connection. Never rejects. */
export async function serveProxy(client: Duplex, open: Dialer): Promise<void> {
  const first = await take(client, bytes => ({ size: 0, byte: bytes[0]! })).catch(() => null)
  if (first === null) client.destroy()
  else if (first.byte <= VERSION) await serveSocks(client, open)
  else serveHttpProxy(client, open)
}
