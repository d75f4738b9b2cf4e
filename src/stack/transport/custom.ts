/** The protocols that users have installed on a stack. Their code is in `inet/custom`, which a plain node never loads. */

import type { IpAddress } from '../base/address/address.ts'
import { StackError } from '../base/errors.ts'
import { sharedTable } from '../base/shared-table.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import type { AnyDriver } from '../streams/module.ts'
import type { Runtime } from '../streams/runtime.ts'
import type { PortRange } from './ephemeral-ports.ts'
import type { AddressHolder } from './held-addresses.ts'
import type { NewFlow } from './new-flow.ts'
import type { RouteOwner } from './route-owner.ts'

/** `shut`: those whose program has ended its data, which includes the `closed` ones. */
export type UndeliveredScope = 'all' | 'shut' | 'closed'

/** The part of a definition that running connections depend on. */
interface ProtocolFormat {
  readonly name: string
  readonly over: object
  readonly headerBytes?: number
  readonly checksumAt?: number
  readonly pseudoHeader?: boolean
  readonly optionBytes?: unknown
  readonly sockets?: object
}

/** The result of a definition's `options`, and what may be shown of it. */
export interface ProtocolOptions {
  readonly value: unknown
  readonly shown: object
}

export interface InstalledProtocol {
  readonly counters?: Readonly<Record<string, number>>
  /** The driver of its connections. That of a replacement has the name `tcp`. */
  readonly driver?: AnyDriver
  /** The driver of its datagram sockets. That of a replacement has the name `udp`. */
  readonly datagramDriver?: AnyDriver
  /** Writes the header of its datagrams into a borrowed request. The result is a path error, or 0. */
  readonly format?: { addHeader(request: Mblk): number }
  readonly definition: ProtocolFormat
  /** What the running version's `start` has returned, if it has no connections. */
  readonly handlers?: object | undefined
  /** The port of the running version, if it has neither connections nor sockets. */
  readonly port?: object | undefined
  /** Bytes that connections have yet to deliver. */
  owed?(by: UndeliveredScope): number
  /** Starts a version of the definition. @throws StackError, and the former one continues */
  use(definition: object, options: ProtocolOptions): void
  stop(): void
  /** Takes an uncaught error of its code. Only a protocol that stops at a failure has it. */
  fail?(error: unknown): void
}

/** The built-in protocols whose number a node can give to a user's protocol. */
export type Replaceable = 'tcp' | 'udp'
/** A node's key `replace`: the names of the users' protocols. */
export type Replacements = { readonly [Name in Replaceable]?: string | undefined }

export const needsBuiltIn = (feature: string, protocol: Replaceable, replace: Replacements): StackError =>
  new StackError(
    'ERR_NOT_SUPPORTED',
    `${feature} needs the built-in ${protocol.toUpperCase()}, but the key "replace" puts ${replace[protocol]} in its place`,
  )

/** @throws StackError `ERR_NOT_SUPPORTED` if a user's protocol has replaced the built-in one */
export function requireBuiltIn(runtime: Runtime, protocol: Replaceable, feature: string): void {
  const replace = protocolHosts.get(runtime)?.replace
  if (replace?.[protocol] !== undefined) throw needsBuiltIn(feature, protocol, replace)
}

export interface ProtocolHost {
  readonly addresses: AddressHolder
  /** The stack's `Ip`, for the code in `inet`. */
  readonly ip: object
  readonly replace: Replacements
  /** Whether the node has the key `replace`, even an empty one. It may then load candidates that it does not use. */
  readonly hasChosen: boolean
  readonly installed: Map<string, InstalledProtocol>
  /** IP protocols whose packets begin with two ports, by which the filter tells their connections apart. */
  readonly withPorts: Set<number>
  /** The ephemeral ports of users' protocols. `setPortRange` changes them in place. */
  readonly ports: PortRange
  ownRoutes(origin: 'protocol' | 'service', name: string): RouteOwner
  isLocal(address: IpAddress): boolean
  sourceFor(remote: IpAddress, flow?: NewFlow): IpAddress | null
  withZone(address: IpAddress): IpAddress
  pathMtu(family: number, w0: number, w1: number, w2: number, w3: number): number
}

export const protocolHosts = sharedTable<Runtime, ProtocolHost>('protocolHosts')

/** The names of the users' protocols that run on a stack. */
export const protocolNames = (runtime: Runtime): string[] => [
  ...(protocolHosts.get(runtime)?.installed.keys() ?? []),
]

/** Whether a file's export was made by `defineProtocol` or `defineTransport`. */
export const isProtocol = (
  info: object,
): info is {
  definition: ProtocolFormat
  checkOptions?(given: unknown): void
  install(runtime: Runtime, how?: object): void
} => 'driver' in info && 'definition' in info && 'install' in info

export const needsOneProcessor = (name: string): StackError =>
  new StackError('ERR_NOT_SUPPORTED', `${name}: a protocol of your own needs "processors: 1"`)

const formatOf = ({
  over,
  headerBytes,
  checksumAt,
  pseudoHeader,
  optionBytes,
  sockets,
}: ProtocolFormat): string =>
  JSON.stringify([over, headerBytes, checksumAt, !pseudoHeader, !optionBytes, sockets])

/** @throws StackError if the stack cannot run this version of a protocol */
export function checkInstall(runtime: Runtime, definition: ProtocolFormat): void {
  const { name } = definition
  if (runtime.siblings !== null) throw needsOneProcessor(name)
  const former = protocolHosts.get(runtime)?.installed.get(name)
  if (former !== undefined && formatOf(former.definition) !== formatOf(definition))
    throw new StackError(
      'ERR_BAD_CONFIG',
      `${name}: restart the node to change over, headerBytes or checksumAt, or to add or remove pseudoHeader or optionBytes`,
    )
}
