/** SOCKS5 (RFC 1928): a program names a destination, and its connection is then relayed there. */
import type { Duplex } from 'node:stream'
import type { ErrorCode, StackError } from '../../../stack/base/errors.ts'
import { relay } from '../../../stack/socket/relay.ts'
import {
  IPV4,
  NAME,
  NO_AUTHENTICATION,
  readAddressed,
  readChoice,
  readGreeting,
  type Sized,
  type SocksDestination,
  VERSION,
} from './socks-messages.ts'

const NO_METHOD = 255
const CONNECT = 1
/** Maximum name length: the length field is one byte. */
const NAME_BYTES_MAX = 255

const GRANTED = 0
const FAILED = 1
const NOT_SUPPORTED = 7
const BAD_ADDRESS = 8
const REPLIES: Partial<Record<ErrorCode, number>> = {
  ERR_ACCESS: 2,
  ERR_NETWORK_UNREACHABLE: 3,
  ERR_HOST_UNREACHABLE: 4,
  ERR_NOT_FOUND: 4,
  ERR_CONN_REFUSED: 5,
  ERR_TIMED_OUT: 6,
}

/** Connects to a destination. @throws StackError */
export type Dialer = (to: SocksDestination) => Promise<Duplex>

/**
 * Serves one connection until it ends. Never rejects: failures are reported to the client, as far as the protocol
 * allows.
 */
export async function serveSocks(client: Duplex, open: Dialer): Promise<SocksDestination | null> {
  try {
    const to = await readDestination(client)
    if (to === null) return null
    const there = await open(to).catch((error: StackError) =>
      refuse(client, encodeReply(REPLIES[error.code] ?? FAILED)),
    )
    if (there === null) return to
    client.write(encodeReply(GRANTED))
    await relay(client, there)
    return to
  } catch {
    client.destroy()
    return null
  }
}

/** The meaning of each refusal code, for {@link connectSocks}. */
const REASONS: Readonly<Record<number, string>> = {
  2: 'the proxy does not allow it',
  3: 'network unreachable',
  4: 'no such host, or it cannot be reached',
  5: 'connection refused',
  6: 'no answer',
}

/**
 * Client side: requests a connection by name, and returns once the stream is relayed to it.
 * @throws Error if the request is refused, or the server closes
 */
export async function connectSocks(server: Duplex, { host, port }: SocksDestination): Promise<void> {
  const name = Buffer.from(host, 'latin1')
  if (name.length > NAME_BYTES_MAX) throw new Error('the name is too long')
  server.write(Buffer.of(VERSION, 1, NO_AUTHENTICATION))
  server.write(Buffer.of(VERSION, CONNECT, 0, NAME, name.length, ...name, port >> 8, port & 255))
  await take(server, readChoice)
  const { code } = await take(server, readAddressed)
  if (code !== GRANTED) throw new Error(REASONS[code] ?? 'the connection failed')
}

/** @returns the requested destination; null if the client was refused */
async function readDestination(client: Duplex): Promise<SocksDestination | null> {
  const { kind } = await take(client, readGreeting)
  // SOCKS4 has a different format, so close without a reply.
  if (kind === 'other') return refuse(client, null)
  if (kind === 'authenticated') return refuse(client, Buffer.of(VERSION, NO_METHOD))
  client.write(Buffer.of(VERSION, NO_AUTHENTICATION))
  const { code, to } = await take(client, readAddressed)
  if (to === null) return refuse(client, encodeReply(BAD_ADDRESS))
  return code === CONNECT ? to : refuse(client, encodeReply(NOT_SUPPORTED))
}

/** Sends a last message and closes. Further input is discarded, or the client's EOF would never be seen. */
function refuse(client: Duplex, last: Buffer | null): null {
  client.resume().end(last ?? undefined)
  return null
}

/** Builds a reply. The bound address is 0.0.0.0, since clients do not use it. */
const encodeReply = (code: number): Buffer => Buffer.of(VERSION, code, 0, IPV4, 0, 0, 0, 0, 0, 0)

/** Reads one message, and leaves the rest in the stream. @throws Error if the stream ends first */
export async function take<T extends Sized>(stream: Duplex, read: (bytes: Buffer) => T | null): Promise<T> {
  for (let held = Buffer.alloc(0); ;) {
    const more = stream.read() as Buffer | null
    if (more === null) {
      if (stream.readableEnded || stream.destroyed) throw new Error('ended')
      await nextEvent(stream)
      continue
    }
    held = Buffer.concat([held, more])
    const message = read(held)
    if (message === null) continue
    if (message.size < held.length) stream.unshift(held.subarray(message.size))
    return message
  }
}

const EVENTS = ['readable', 'end', 'close'] as const

function nextEvent(stream: Duplex): Promise<void> {
  return new Promise(resolve => {
    const onEvent = (): void => {
      for (const event of EVENTS) stream.off(event, onEvent)
      resolve()
    }
    for (const event of EVENTS) stream.once(event, onEvent)
  })
}
