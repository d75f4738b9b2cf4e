/**
 * The clients for which a balancer calls. It names them to the server, whose gate must admit them and the balancer
 * too. A name can therefore only shut a caller out, and needs no proof.
 */
import { sharedTable } from '../base/shared-table.ts'

interface End {
  readonly address: string
  readonly port: number
}

/** The ends of a TCP connection. */
export interface SocketEnds {
  readonly remote: End
  readonly local: End
}

export interface ForwardedClient extends End {
  /** Whether it is an untrusted client at a published port, whose address is one outside the lab. */
  readonly isOutside: boolean
}

/** The address of a client on the balancer's own node. */
export const SAME_NODE = '127.0.0.1'
export const NO_CLIENTS: readonly ForwardedClient[] = []
/** Longest text that names clients. It suffices for a chain of eight balancers. */
export const CLIENTS_TEXT_MAX = 512

/** The RPC program, the type of HTTP/2 frame and the HTTP/1 field that name clients. Other servers ignore them. */
export const CLIENTS_PROGRAM = 0x20706e14
export const CLIENTS_FRAME = 0xf7
export const OUTSIDE_FIELD = 'putnext-outside'

/** By a server's connection. */
export const forwardedClients = sharedTable<object, readonly ForwardedClient[]>('forwardedClients')

const OUTSIDE = 'outside'

export const formatClient = ({ address, port, isOutside }: ForwardedClient): string =>
  `${address}/${isOutside ? OUTSIDE : port}`

/** @param text - results of {@link formatClient}, joined by spaces. Other text gives a client that no gate admits. */
export function readClients(text: string): ForwardedClient[] {
  return text.split(' ').map(word => {
    const [address = '', port] = word.split('/')
    return { address, port: Number(port), isOutside: port === OUTSIDE }
  })
}

/** Adds to the clients of a connection, since a later name must not replace an earlier one. */
export function withClients(known: readonly ForwardedClient[], text: string): readonly ForwardedClient[] {
  const isTooMuch = text.length > CLIENTS_TEXT_MAX || known.length > CLIENTS_TEXT_MAX
  return isTooMuch ? readClients('') : [...known, ...readClients(text)]
}

/** The clients that the fields of an HTTP/1 request name. Some proxies add a port to the address. */
export function clientsOfRequest(
  forwardedFor: string | undefined,
  outside: string | undefined,
): ForwardedClient[] {
  const listed = (text: string | undefined, isOutside: boolean): ForwardedClient[] =>
    (text?.split(',') ?? []).map(one => {
      const address = one.trim().replace(/^(?:\[(.*)\](?::\d+)?|([\d.]+):\d+)$/, '$1$2')
      return { address, port: Number.NaN, isOutside }
    })
  return [...listed(outside, true), ...listed(forwardedFor, false)]
}
