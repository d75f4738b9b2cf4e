import type { MessagePort } from 'node:worker_threads'
import type { Hosts } from '../../socket/host.ts'
import type { LinkAddresses } from '../../transport/link-addresses.ts'
import type { PortListenOptions } from '../protocol.ts'

/**
 * Messages between a program's thread and its relay. The relay is another thread of the same process, attached to the
 * node. This lets calls that Node expects to be synchronous be answered within the call.
 */
export interface AddressAndPort {
  readonly address: string
  readonly port: number
}

export type FamilyNumber = 4 | 6

export const GROUP_OPTIONS = [
  ...(['addMembership', 'dropMembership'] as const),
  ...(['addSourceSpecificMembership', 'dropSourceSpecificMembership'] as const),
] as const

export const UDP_OPTIONS = [
  ...(['setBroadcast', 'setTTL'] as const),
  ...(['setMulticastTTL', 'setMulticastLoopback', 'setMulticastInterface'] as const),
  ...GROUP_OPTIONS,
] as const
export type UdpOption = (typeof UDP_OPTIONS)[number] | 'setRecvBufferSize'

/** A method call on a UDP socket. */
export interface Setting {
  readonly name: UdpOption
  readonly args: readonly (string | number)[]
}

/** The state needed to recreate a UDP socket in another process or after a node restart. */
export interface DatagramState {
  readonly at: AddressAndPort
  readonly family: FamilyNumber
  readonly flags: number
  readonly peer: AddressAndPort | null
  readonly settings: readonly Setting[]
}

/** The `flags` of a UDP socket. */
export const UDP_IPV6ONLY = 1
export const UDP_REUSEADDR = 4
export const UDP_REUSEPORT = 64

/** Word offsets in a UDP socket's shared memory: the cost of datagrams queued for the program, and its limit. */
export const QUEUED = 0
export const QUEUED_MAX = 1
/** The cost of the datagrams that the program has sent and the relay has not yet passed on. */
export const UNSENT = 2
/** Number of datagrams that `send` has dropped, and that are not yet reported to the node. */
export const REFUSED = 3
export const QUEUE_WORDS = 4
/** The cost of a queued datagram in bytes. The fixed 256 bytes limit the number of small datagrams. */
export const queuedCost = (data: Uint8Array): number => data.length + 256

export interface Listen {
  readonly kind: 'listen'
  readonly id: number
  readonly at: AddressAndPort
  readonly isOnly6: boolean
  readonly backlog: number
  readonly sharing: Pick<
    PortListenOptions,
    'joins' | 'onlyHolds' | 'onlyBinds' | 'reusePort' | 'listenerName'
  >
}

export interface Connect {
  readonly kind: 'connect'
  readonly id: number
  readonly to: AddressAndPort
  readonly from: AddressAndPort | null
  readonly family: FamilyNumber
}

export interface Send {
  readonly kind: 'send'
  readonly id: number
  readonly data: Uint8Array
  /** Destination. Null for the connected peer. */
  readonly to: AddressAndPort | null
}

/** The arguments of `socket.setKeepAlive`. Node has the last two from 26.4 on. */
export type KeepAliveArguments = [
  isOn: boolean,
  delayMs: number,
  intervalMs?: number | undefined,
  count?: number | undefined,
]

/** A name server, and the address from which to query it. */
export interface NameServerPath extends AddressAndPort {
  readonly localAddress?: string
}

/** A one-way message from the program's thread. Each socket has a unique id. */
export type RelayCommand =
  | Connect
  | Send
  | { readonly kind: 'noDelay'; readonly id: number; readonly isOn: boolean }
  | { readonly kind: 'keepAlive'; readonly id: number; readonly args: KeepAliveArguments }
  | { readonly kind: 'typeOfService'; readonly id: number; readonly value: number }
  /** `give` reports that the program's end of this connection was passed to another process. */
  | { readonly kind: 'close' | 'give'; readonly id: number }
  /** Asks the relay to report the node's names if they have changed. */
  | { readonly kind: 'renewNames' }

/** A request from the program's thread that gets an answer. */
export type RelayQuery =
  | Listen
  /** Answered when the node has accepted or refused the datagram. */
  | Send
  /** Answered when the relay has passed on the earlier datagrams of this socket. */
  | { readonly kind: 'room'; readonly id: number }
  | { readonly kind: 'reset'; readonly id: number }
  | { readonly kind: 'bind'; readonly id: number; readonly state: DatagramState; readonly queue: Int32Array }
  | { readonly kind: 'set'; readonly id: number; readonly setting: Setting }
  /** Connects a UDP socket; null disconnects it. */
  | { readonly kind: 'join'; readonly id: number; readonly to: AddressAndPort | null }
  /** Lets another process bind to the port of this UDP socket. */
  | { readonly kind: 'share'; readonly id: number }
  /** Asks the node's resolver. */
  | { readonly kind: 'find'; readonly name: string; readonly family: 0 | 4 | 6 }
  /** `onlyConfigured` is AI_ADDRCONFIG of getaddrinfo(3). */
  | { readonly kind: 'sort'; readonly addresses: readonly string[]; readonly onlyConfigured: boolean }
  /** Asks for a port on this host's loopback that forwards to a name server. */
  | { readonly kind: 'askServer'; readonly server: NameServerPath }
  /** The program is exiting. `taken` counts the connections that the program was notified of. */
  | { readonly kind: 'end'; readonly taken: number }
  | { readonly kind: 'links' | 'names' }

export interface RelayReplies {
  /** The bound port. */
  readonly listen: number
  readonly send: unknown
  readonly room: unknown
  readonly reset: unknown
  /** The bound port. */
  readonly bind: number
  readonly set: unknown
  /** The local address. A connected socket has one even if it was bound to the wildcard. */
  readonly join: ConnectedNames
  readonly share: DatagramState
  /** Null if the name servers do not answer. */
  readonly find: readonly string[] | null
  readonly sort: readonly string[]
  readonly askServer: number
  readonly links: readonly LinkAddresses[]
  readonly names: LookupConfig
  readonly end: unknown
}

export interface RelayRequest {
  readonly kind: 'question'
  readonly number: number
  readonly question: RelayQuery
  /**
   * If true, the program's thread blocks until the answer is in `RelayData.answers`. Otherwise it arrives as `RelayNotice`.
   */
  readonly blocks: boolean
}

export interface Answer<T> {
  /** 0, or a negative errno as in libuv. */
  readonly status: number
  /** Null after an error. */
  readonly value: T | null
}

/** A node's configuration for name lookups. */
export interface LookupConfig {
  readonly hosts: Hosts
  readonly dns: { readonly servers: readonly string[]; readonly search: readonly string[] }
}

export const NO_NAMES: LookupConfig = { hosts: {}, dns: { servers: [], search: [] } }

/**
 * A message from the relay. `code` is an errno name such as `ECONNREFUSED`; `fd` is the program's end of a connection.
 */
export type RelayNotice =
  | {
      readonly kind: 'connected'
      readonly id: number
      readonly fd: number
      readonly local: AddressAndPort
      readonly remote: AddressAndPort
    }
  | {
      readonly kind: 'accepted'
      readonly listener: number
      readonly id: number
      readonly fd: number
      readonly local: AddressAndPort
      readonly remote: AddressAndPort
    }
  /** A socket error. For an established connection, the program replies with `close`. */
  | { readonly kind: 'broken'; readonly id: number; readonly code: string; readonly isConnection?: true }
  | { readonly kind: 'names'; readonly names: LookupConfig }
  | ({ readonly kind: 'answer'; readonly number: number } & Answer<unknown>)
  | {
      readonly kind: 'datagram'
      readonly id: number
      readonly data: Uint8Array
      readonly from: AddressAndPort
    }

export interface RelayData {
  /** Path of the node's port for programs. */
  readonly path: string
  /** Path of the node's control port; null if that is not known. */
  readonly control: string | null
  /** How long the node may be down before the program gets errors, in ms. */
  readonly lateMs: number
  /** For a worker of `node:cluster`: the name under which the node spreads it and its siblings over its processors. */
  readonly share: string | null
  readonly answers: MessagePort
  /** A one-word counter of the messages in `answers`. The program's thread waits on it. */
  readonly answerCount: Int32Array
  /** The memory of the mail to the relay, and of the mail from it: see `mail.ts`. */
  readonly orders: SharedArrayBuffer
  readonly news: SharedArrayBuffer
}

/** The addresses of a UDP socket after `connect` or `disconnect`. The node has replaced a peer of 0.0.0.0 or ::. */
export interface ConnectedNames {
  readonly local: AddressAndPort
  readonly remote: AddressAndPort | null
}

/** Prepares a datagram for `postMessage`, which would copy all the memory that its data is a part of. */
export const withOwnData = <T extends { readonly data: Uint8Array }>(datagram: T): T => ({
  ...datagram,
  data: new Uint8Array(datagram.data),
})
