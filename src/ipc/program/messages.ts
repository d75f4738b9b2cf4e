import type { MessagePort } from 'node:worker_threads'
import type { Hosts } from '../../socket/host.ts'
import type { LinkAddresses } from '../../transport/link-addresses.ts'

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
export type UdpOption = (typeof UDP_OPTIONS)[number] | 'setRecvBufferSize' | 'setSendBufferSize'

/** A call of a method of a UDP socket. */
export interface Setting {
  readonly name: UdpOption
  readonly args: readonly (string | number)[]
}

/** All that is needed to make a UDP socket again: in another process, or after the node has restarted. */
export interface DatagramState {
  readonly at: AddressAndPort
  readonly family: FamilyNumber
  readonly flags: number
  readonly peer: AddressAndPort | null
  readonly settings: readonly Setting[]
}

export const UDP_IPV6ONLY = 1
export const UDP_REUSEADDR = 4

/** Words of a UDP socket's shared memory: the cost of datagrams that wait for the program, and its limit. */
export const QUEUED = 0
export const QUEUED_MAX = 1
/** The cost of a waiting datagram, in bytes. The addition also bounds the number of small ones. */
export const queuedCost = (data: Uint8Array): number => data.length + 256

export interface Listen {
  readonly kind: 'listen'
  readonly id: number
  readonly at: AddressAndPort
  readonly isOnly6: boolean
  readonly backlog: number
  /** See `PortListenOptions`. */
  readonly joins: boolean
  readonly onlyHolds: boolean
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
  /** Null for the connected peer. */
  readonly to: AddressAndPort | null
}

/** From the program's thread, without an answer. Each socket has a number of its own. */
export type RelayOrder =
  | Connect
  | Send
  | {
      readonly kind: 'noDelay' | 'keepAlive'
      readonly id: number
      readonly isOn: boolean
      readonly delayMs: number
    }
  | { readonly kind: 'typeOfService'; readonly id: number; readonly value: number }
  /** `give`: another process has the program's end of this connection from now on. */
  | { readonly kind: 'close' | 'give'; readonly id: number }
  /** Reports the node's names, if they have changed. */
  | { readonly kind: 'renewNames' }

/** From the program's thread, with an answer. */
export type RelayQuestion =
  | Listen
  /** Answered when the node has accepted or refused the datagram. */
  | Send
  | { readonly kind: 'reset'; readonly id: number }
  | { readonly kind: 'bind'; readonly id: number; readonly state: DatagramState; readonly queue: Int32Array }
  | { readonly kind: 'set'; readonly id: number; readonly setting: Setting }
  /** Connects a UDP socket; null disconnects it. */
  | { readonly kind: 'join'; readonly id: number; readonly to: AddressAndPort | null }
  /** Lets another process bind to the port of this UDP socket. */
  | { readonly kind: 'share'; readonly id: number }
  /** `onlyConfigured` is AI_ADDRCONFIG of getaddrinfo(3). */
  | { readonly kind: 'sort'; readonly addresses: readonly string[]; readonly onlyConfigured: boolean }
  /** For the port of this host's loopback that leads to a name server. */
  | { readonly kind: 'askServer'; readonly server: AddressAndPort }
  /** The program ends. `taken` counts the connections that it was notified of. */
  | { readonly kind: 'end'; readonly taken: number }
  | { readonly kind: 'links' | 'names' }

export interface Answers {
  /** The port. */
  readonly listen: number
  readonly send: unknown
  readonly reset: unknown
  /** The port. */
  readonly bind: number
  readonly set: unknown
  /** The local address, which a connected socket has even if it was bound to none. */
  readonly join: AddressAndPort
  readonly share: DatagramState
  readonly sort: readonly string[]
  readonly askServer: number
  readonly links: readonly LinkAddresses[]
  readonly names: LookupConfig
  readonly end: unknown
}

export interface RelayRequest {
  readonly kind: 'question'
  readonly number: number
  readonly question: RelayQuestion
  /** The program's thread sleeps until the answer is in `RelayData.answers`; otherwise it comes as news. */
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

/** From the relay. `code` is a name as `ECONNREFUSED`; `fd` is the program's end of a connection. */
export type News =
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
  /** An error of a socket. The program answers that of an established connection with `close`. */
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
  /** How long the node may be away before the program gets errors, in ms. */
  readonly lateMs: number
  readonly answers: MessagePort
  /** One word, which grows with each message in `answers`: the program's thread sleeps on it. */
  readonly answerCount: Int32Array
}
