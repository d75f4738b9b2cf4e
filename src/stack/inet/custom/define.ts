/** Checks a user's definition, and makes it a value that the loader of modules finds and installs. */

import { StackError } from '../../base/errors.ts'
import { readOptions } from '../../base/module-options.ts'
import { sharedTable } from '../../base/shared-table.ts'
import { errorLocation, isInSiteFile, recordSite, thrownMessage, withLocation } from '../../base/user-code.ts'
import { IPPROTO_UDP, NH_DESTINATION, NH_FRAGMENT, NH_NONE, NH_ROUTING } from '../../base/wire.ts'
import { clearReplacedFailures } from '../../checks/code-failure.ts'
import { withOrigin } from '../../checks/declaration.ts'
import { checkDefinition, refusal } from '../../checks/definition.ts'
import { KINDS, type Kind, type KindName } from '../../checks/kinds.ts'
import type { ModuleSupervisor } from '../../checks/module-supervisor.ts'
import { refusePromise } from '../../checks/runner.ts'
import { builtIn, type DriverInfo } from '../../streams/module.ts'
import { putnext } from '../../streams/putnext.ts'
import type { Runtime } from '../../streams/runtime.ts'
import { fields, integer } from '../../transport/arguments.ts'
import {
  checkInstall,
  type InstalledProtocol,
  type ProtocolOptions,
  protocolHosts,
} from '../../transport/custom.ts'
import { conflictsWith, refuseDuplicateName } from '../../transport/duplicate-names.ts'
import { DatagramProtocol } from './datagrams.ts'
import { HEADER_BYTES_MAX } from './framing.ts'
import { TransportMultiplexor } from './multiplexor.ts'
import { replacedProtocol, reportUnused } from './replacement.ts'
import type { SocketProtocolDefinition, SocketProtocolHandlers } from './socket-types.ts'
import { SocketProtocol } from './sockets.ts'
import type { ProtocolDefinition, ProtocolHandlers, TransportDefinition } from './types.ts'

const EXTENSION_HEADERS = [NH_ROUTING, NH_FRAGMENT, NH_NONE, NH_DESTINATION]

type Definition = ProtocolDefinition | SocketProtocolDefinition | TransportDefinition

/** @sealed */
export interface Installable<Kind, D> extends DriverInfo {
  readonly kind: Kind
  readonly definition: D
  /**
   * Claims the number or port until the stack closes. Takes the place of a running definition with the same name.
   * @param how - `options` are those that a node file has under `protocols`
   * @throws StackError `ERR_ADDR_IN_USE` if the number or port is taken, or if a driver or module calls it while
   * another open instance has the name; `ERR_BAD_CONFIG` for a wrong option
   */
  install(runtime: Runtime, how?: { readonly options?: object | undefined }): void
}

/** A user-defined protocol that can be installed on a node. */
export type CustomProtocol<Handlers extends ProtocolHandlers = ProtocolHandlers> = Installable<
  'protocol',
  ProtocolDefinition<Handlers>
>
/** A user-defined transport with connections that can be installed on a node. */
export type CustomTransport = Installable<'transport', TransportDefinition>

/** A protocol that carries the datagrams of sockets, as UDP does. @throws StackError `ERR_BAD_ARGUMENT` */
export function defineProtocol<Handlers extends SocketProtocolHandlers, Options = void>(
  definition: SocketProtocolDefinition<Handlers, Options>,
): Installable<'protocol', SocketProtocolDefinition<Handlers>>
/**
 * A protocol without connections.
 * @throws StackError `ERR_BAD_ARGUMENT`
 * @example
 * ```js
 * import { checkNodeConfig, Node } from 'putnext/node'
 * import { msgdsize } from 'putnext/streams'
 * import { defineProtocol } from 'putnext/transport'
 *
 * const node = await Node.start(checkNodeConfig({ version: 1, name: 'n1' }))
 * const line = await new Promise(resolve => {
 *   const start = port => {
 *     port.send(port.pathTo('::1'), Buffer.from('hello'))
 *     return { input: (path, data) => resolve(`${msgdsize(data)} bytes from ${path.remote.address}`) }
 *   }
 *   defineProtocol({ name: 'hello', over: { ip: 253 }, start }).install(node.runtime)
 * })
 * console.log(line)
 * await node.close()
 * ```
 * Output:
 * ```text
 * 5 bytes from ::1
 * ```
 */
export function defineProtocol<Handlers extends ProtocolHandlers = ProtocolHandlers, Options = void>(
  definition: ProtocolDefinition<Handlers, Options>,
): CustomProtocol<Handlers>
export function defineProtocol(
  definition: ProtocolDefinition | SocketProtocolDefinition,
): Installable<'protocol', object> {
  check(KINDS.protocol, definition)
  recordSite(definition, defineProtocol)
  if (hasSockets(definition)) {
    checkSockets(definition)
    return installable('protocol', definition, runtime => new SocketProtocol(runtime, definition))
  }
  return installable('protocol', definition, runtime => new DatagramProtocol(runtime, definition))
}

/**
 * A protocol that carries the connections of sockets. @throws StackError `ERR_BAD_ARGUMENT`
 *
 * A transport has these limits:
 *
 * - It can have 4,096 connections. Beyond that, the oldest half-open or finished one is removed. If there is none, a
 *   connect fails with `ERR_NO_BUFFERS`, and an incoming opening packet is dropped.
 * - It can have 256 listeners. Beyond that, listening fails with `ERR_NO_BUFFERS`.
 * - A connection is reset if its handshake takes 60 s, or after 60 s without progress once it is closed.
 * - A connection can hold 2,048 messages in each direction. Beyond that, `take` and `keep` return null, and the node
 *   logs `module.holds-too-many`.
 * - Incoming packets are dropped while 1 MiB is queued.
 */
export function defineTransport<Options = void>(given: TransportDefinition<Options>): CustomTransport {
  const definition = given as TransportDefinition
  check(KINDS.transport, definition)
  const { name, headerBytes, checksumAt } = definition
  integer(name, 'headerBytes', headerBytes, 4, HEADER_BYTES_MAX)
  if (integer(name, 'checksumAt', checksumAt ?? 0, 0, headerBytes - 2) % 2 !== 0)
    throw new StackError('ERR_BAD_ARGUMENT', `${name}: checksumAt is an even offset`)
  const { pseudoHeader = false } = definition
  if (
    pseudoHeader !== false &&
    (pseudoHeader !== true || checksumAt === undefined || 'udp' in definition.over)
  )
    throw refusal(
      KINDS.transport,
      name,
      'pseudoHeader is true or false, and needs checksumAt and over: { ip: NUMBER }',
    )
  if (!Array.isArray(definition.settings ?? []))
    throw new StackError('ERR_BAD_ARGUMENT', `${name}: settings is a list of names, such as ['cork']`)
  recordSite(definition, defineTransport)
  return installable('transport', definition, runtime => new TransportMultiplexor(runtime, definition))
}

function check(kind: Kind, definition: Definition): void {
  checkDefinition(kind, definition)
  const { name } = definition
  if (name === 'tcp') throw refusal(kind, name, 'it needs a name of its own')
  const claim = fields(`${name}: over`, definition.over, ['ip', 'udp'])
  if (Object.keys(claim).length !== 1) throw refusal(kind, name, 'over is { ip: NUMBER } or { udp: PORT }')
  if ('udp' in claim) integer(name, 'over.udp', claim['udp'], 1, 65_535)
  else if (EXTENSION_HEADERS.includes(integer(name, 'over.ip', claim['ip'], 1, 254)))
    throw refusal(
      kind,
      name,
      `${claim['ip']} is an extension header of IPv6; 253 and 254 are for experiments`,
    )
}

const hasSockets = (definition: Definition): definition is SocketProtocolDefinition =>
  (definition as SocketProtocolDefinition).sockets !== undefined

function checkSockets({ name, over, sockets }: SocketProtocolDefinition): void {
  const refuse = (text: string): StackError => refusal(KINDS.protocol, name, text)
  const given = fields(`${name}: sockets`, sockets, ['headerBytes'])['headerBytes']
  const headerBytes = integer(name, 'sockets.headerBytes', given, 4, HEADER_BYTES_MAX)
  if (name === 'udp') throw refuse('it needs a name of its own')
  if (!('ip' in over)) throw refuse('sockets need over: { ip: NUMBER }; over UDP, push a module on a socket')
  if (headerBytes % 2 !== 0) throw refuse('sockets.headerBytes must be even')
  if (over.ip === IPPROTO_UDP && headerBytes !== 4)
    throw refuse("protocol 17 has UDP's header, so sockets.headerBytes is 4; the two ports do not count")
}

function installable<Name extends 'protocol' | 'transport', D extends Definition>(
  kind: Name,
  definition: D,
  claim: (runtime: Runtime) => InstalledProtocol,
): Installable<Name, D> {
  const { name } = definition
  const open = (): never => {
    throw new StackError('ERR_PLUMBING', `${name} is a ${kind}: it runs once it is loaded`)
  }
  const procedures = { open, close: () => {}, read: { put: putnext }, write: { put: putnext } }
  const driver: DriverInfo = builtIn({ name, driver: true, hiwat: 1, lowat: 1, ...procedures })
  return withOrigin(kind, definition, {
    ...driver,
    kind,
    definition,
    checkOptions: (given: unknown) => void parseOptions(definition, given),
    install: (runtime: Runtime, installOptions = {}) =>
      install(runtime, kind, definition, claim, installOptions),
  })
}

/** @throws StackError `ERR_BAD_CONFIG` */
function parseOptions(definition: Definition, given: unknown): ProtocolOptions {
  try {
    return readOptions(`protocols.${definition.name}`, given, reader => ({
      value: refusePromise('protocol', definition, 'options', definition.options?.(reader)),
      shown: reader.shown,
    }))
  } catch (cause) {
    const isRefusal = (cause as StackError | null)?.code === 'ERR_BAD_CONFIG'
    const text = `${isRefusal ? '' : `protocols.${definition.name}: `}${thrownMessage(cause)}`
    const location = errorLocation(definition, isInSiteFile(definition, cause) ? cause : null)
    throw new StackError('ERR_BAD_CONFIG', withLocation(text, location), { cause })
  }
}

/** The instance of a driver or module whose code has installed a protocol. */
const owners = sharedTable<InstalledProtocol, ModuleSupervisor | null>('protocolOwners')

/** Two links that each install their own definition: the second would silently take all packets. */
function refuseConflict(
  former: InstalledProtocol,
  definition: Definition,
  by: ModuleSupervisor | null,
): void {
  const owner = owners.get(former)
  if (!owner || by === null || !conflictsWith(owner, by)) return
  const hint = 'define it once for all links, or give the driver a "tunnel", which links can share'
  refuseDuplicateName(former.definition, definition, hint, [
    ` for ${owner.holderName}`,
    ` for ${by.holderName}`,
  ])
}

function install(
  runtime: Runtime,
  kind: KindName,
  definition: Definition,
  claim: (runtime: Runtime) => InstalledProtocol,
  installOptions: unknown,
): void {
  const { name, over } = definition
  const checked = fields('install', installOptions, ['options'])
  const host = protocolHosts.get(runtime)
  if (host === undefined) throw new StackError('ERR_NOT_SUPPORTED', `${name} needs a running stack with IP`)
  const { installed } = host
  const former = installed.get(name)
  const owner = runtime.arena.running as ModuleSupervisor | null
  if (former !== undefined) refuseConflict(former, definition, owner)
  checkInstall(runtime, definition)
  const replaced = replacedProtocol(host, kind, definition)
  if (replaced === 'unused') return reportUnused(runtime, host.replace, definition)
  const options = parseOptions(definition, checked['options'])
  if (former !== undefined) {
    former.use(definition, options)
    owners.set(former, owner)
    return clearReplacedFailures(runtime, kind, definition, true)
  }
  let protocol: InstalledProtocol | undefined
  try {
    protocol = claim(runtime)
    protocol.use(definition, options)
    if (replaced !== null) runtime.registry.register((protocol.driver ?? protocol.datagramDriver)!)
    installed.set(name, protocol)
    owners.set(protocol, owner)
  } catch (cause) {
    protocol?.stop()
    if ((cause as StackError).code !== 'ERR_ADDR_IN_USE') throw cause
    const taken = 'ip' in over ? `IP protocol ${over.ip}` : `UDP port ${over.udp}`
    throw new StackError(
      'ERR_ADDR_IN_USE',
      withLocation(`${name}: ${taken} is taken`, errorLocation(definition, null)),
      {
        cause,
        hint: 'change its "over"',
      },
    )
  }
}
