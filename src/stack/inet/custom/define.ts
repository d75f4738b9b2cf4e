/** Checks a user's definition, and makes it a value that the loader of modules finds and installs. */

import { StackError } from '../../base/errors.ts'
import { noteSite } from '../../base/user-code.ts'
import { NH_DESTINATION, NH_FRAGMENT, NH_NONE, NH_ROUTING } from '../../base/wire.ts'
import { endReplaced } from '../../checks/code-failure.ts'
import { madeFrom } from '../../checks/declaration.ts'
import { checkDefinition, refusal } from '../../checks/definition.ts'
import { KINDS, type Kind, type KindName } from '../../checks/kinds.ts'
import { builtIn } from '../../streams/built-in.ts'
import type { DriverInfo } from '../../streams/module.ts'
import { putnext } from '../../streams/putnext.ts'
import type { Runtime } from '../../streams/runtime.ts'
import { fields, integer } from '../../transport/arguments.ts'
import { checkInstall, type InstalledProtocol, protocolHosts } from '../../transport/custom.ts'
import { DatagramProtocol } from './datagrams.ts'
import { HEADER_BYTES_MAX } from './framing.ts'
import { TransportMultiplexor } from './multiplexor.ts'
import { placeOf } from './replacement.ts'
import type { ProtocolDefinition, ProtocolHandlers, TransportDefinition } from './types.ts'

const EXTENSION_HEADERS = [NH_ROUTING, NH_FRAGMENT, NH_NONE, NH_DESTINATION]

type Definition = ProtocolDefinition | TransportDefinition

/** @sealed */
export interface Installable<Kind, D> extends DriverInfo {
  readonly kind: Kind
  readonly definition: D
  /** Claims the number or port until the stack closes, or replaces an earlier version. @throws StackError */
  install(runtime: Runtime): void
}

/** A user-defined protocol that can be installed on a node. */
export type CustomProtocol<Handlers extends ProtocolHandlers = ProtocolHandlers> = Installable<
  'protocol',
  ProtocolDefinition<Handlers>
>
/** A user-defined transport with connections that can be installed on a node. */
export type CustomTransport = Installable<'transport', TransportDefinition>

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
  given: ProtocolDefinition<Handlers, Options>,
): CustomProtocol<Handlers> {
  const definition = given as ProtocolDefinition<Handlers>
  check(KINDS.protocol, definition)
  noteSite(definition, defineProtocol)
  return installable('protocol', definition, runtime => new DatagramProtocol(runtime, definition))
}

/** A protocol that carries the connections of sockets. @throws StackError `ERR_BAD_ARGUMENT` */
export function defineTransport(definition: TransportDefinition): CustomTransport {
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
  noteSite(definition, defineTransport)
  return installable('transport', definition, runtime => new TransportMultiplexor(runtime, definition))
}

function check(kind: Kind, definition: Definition): void {
  checkDefinition(kind, definition)
  const { name } = definition
  if (name === 'tcp') throw refusal(kind, name, 'it needs a name of its own')
  const over = fields(`${name}: over`, definition.over, ['ip', 'udp'])
  if (Object.keys(over).length !== 1) throw refusal(kind, name, 'over is { ip: NUMBER } or { udp: PORT }')
  if ('udp' in over) integer(name, 'over.udp', over['udp'], 1, 65_535)
  else if (EXTENSION_HEADERS.includes(integer(name, 'over.ip', over['ip'], 1, 254)))
    throw refusal(kind, name, `${over['ip']} is an extension header of IPv6; 253 and 254 are for experiments`)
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
  return madeFrom(kind, definition, {
    ...driver,
    kind,
    definition,
    install: (runtime: Runtime) => install(runtime, kind, definition, claim),
  })
}

function install(
  runtime: Runtime,
  kind: KindName,
  definition: Definition,
  claim: (runtime: Runtime) => InstalledProtocol,
): void {
  const { name, over } = definition
  const host = protocolHosts.get(runtime)
  if (host === undefined) throw new StackError('ERR_NOT_SUPPORTED', `${name} needs a running stack with IP`)
  const { installed } = host
  checkInstall(runtime, definition)
  const replaced = placeOf(host, kind, definition)
  if (replaced === 'unused')
    return runtime.event('info', 'module.unused', `${name} does not run: the key "replace" does not name it`)
  const former = installed.get(name)
  if (former !== undefined) {
    former.use(definition)
    return endReplaced(runtime, kind, definition, true)
  }
  let protocol: InstalledProtocol | undefined
  try {
    protocol = claim(runtime)
    protocol.use(definition)
    if (replaced !== null) runtime.registry.register(protocol.driver!)
    installed.set(name, protocol)
  } catch (cause) {
    protocol?.stop()
    if ((cause as StackError).code !== 'ERR_ADDR_IN_USE') throw cause
    const taken = 'ip' in over ? `IP protocol ${over.ip}` : `UDP port ${over.udp}`
    throw new StackError('ERR_ADDR_IN_USE', `${name}: ${taken} is taken`, {
      cause,
      hint: 'change its "over"',
    })
  }
}
