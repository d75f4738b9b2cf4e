/// <reference types="node" preserve="true" />
/**
 * `putnext/connection` builds a module that transforms a byte stream from functions that work on buffers. Such a module
 * is easier to write, but copies the bytes. See docs/reference/packet.md#connection-modules.
 */

import type { Counters } from '../base/counters.ts'
import { StackError } from '../base/errors.ts'
import { PacketModuleOptions } from '../base/module-options.ts'
import { isPromise, recordSite } from '../base/user-code.ts'
import type { Converter } from '../checks/converter.ts'
import { withOrigin } from '../checks/declaration.ts'
import { boundMembers, checkDefinition } from '../checks/definition.ts'
import { recordPolicy } from '../checks/instance.ts'
import { KINDS } from '../checks/kinds.ts'
import { builtIn, type ModuleInfo } from '../streams/module.ts'
import { qenable } from '../streams/queue.ts'
import { kindOfStream } from '../streams/stream-kinds.ts'
import type { ConnectionModuleDefinition } from './connection-definition.ts'
import { ConnectionInstance } from './connection-instance.ts'

export type {
  ByteConverter,
  ByteSender,
  ConnectionModuleDefinition,
  ModuleConnection,
} from './connection-definition.ts'

/**
 * Creates a module that transforms the byte stream of a connection, for example to compress or encrypt it. You write
 * functions over buffers, and the module handles messages and flow control. In exchange, it copies the data.
 *
 * Pushing the module on a UDP or ICMP stream fails with `ERR_BAD_CONFIG`.
 *
 * Every error resets the connection, and the program gets one of these codes:
 *
 * - The code of a `StackError` that your function throws.
 * - `ERR_MODULE_FAULT` if your function throws anything else, returns a wrong value, or misuses `send`.
 * - `ERR_PROTOCOL` if a stream ends while bytes are unconsumed, or the peer's ends during the handshake.
 * - `ERR_MSG_TOO_LONG` if more than 256 KiB remain unconsumed.
 *
 * These rules apply when the module is changed on an open connection:
 *
 * - A reload keeps the bytes that were not consumed yet, and does not call `greet` again.
 * - A pop or a close converts all written data, even if the path is full. If `down` cannot consume the last bytes, the
 *   connection is reset.
 * - When the module is popped, received bytes that it has not converted go to the program unchanged.
 * - Received bytes that you have consumed and keep in the state are lost at a pop. A reload loses the state unless
 *   `open` takes `former`. In both cases the node logs `stream.bytes-missing`, if the module has sent nothing since it
 *   last consumed bytes.
 * - The options cannot be changed.
 * @throws StackError `ERR_BAD_ARGUMENT` if the definition is invalid
 * @example
 * ```js
 * import { defineConnectionModule } from 'putnext/connection'
 * import { chainOf, flat, insertBetween, makeRig, makeTestRuntime } from 'putnext/testing'
 *
 * const shout = defineConnectionModule({
 *   name: 'shout',
 *   open: () => null,
 *   down(bytes, send) {
 *     send(bytes.map(byte => (byte >= 97 && byte <= 122 ? byte - 32 : byte)))
 *     return bytes.length
 *   },
 * })
 * const rig = makeRig(makeTestRuntime())
 * insertBetween(rig, shout)
 * rig.top.send(chainOf(rig.test.arena, Buffer.from('hello')))
 * console.log(Buffer.from(flat(rig.bottom.got[0])).toString())
 * ```
 * Output:
 * ```text
 * HELLO
 * ```
 */
export function defineConnectionModule<S>(
  module: ConnectionModuleDefinition<S>,
): ModuleInfo<ConnectionInstance<S>> & { readonly '~state'?: S } {
  checkDefinition(KINDS.connection, module)
  const definition = boundMembers(KINDS.connection, recordSite(module, defineConnectionModule))
  const needsBytes = (driver: string): StackError =>
    new StackError(
      'ERR_BAD_CONFIG',
      `${definition.name} is a connection module, and ${driver} has no byte stream`,
      {
        hint: 'for datagrams, push a packet module on the link, or a plain module here',
      },
    )
  const info: ModuleInfo<ConnectionInstance<S>> = builtIn({
    name: definition.name,
    hiwat: 65_536,
    lowat: 16_384,
    packets: 'none',
    checkDriver(driver) {
      if (driver === 'udp' || driver === 'icmp' || driver === 'ip') throw needsBytes(driver)
    },
    open(q, given, former?: ConnectionInstance<S>) {
      if (kindOfStream(q.stream) === 'datagram') throw needsBytes(q.stream.driver.name)
      const options = new PacketModuleOptions(definition.name, given)
      const state = definition.open(options, former?.state)
      if (isPromise(state)) state.then(undefined, () => {})
      options.refuseUnknown()
      // The module cannot send before it is on the stream, so it greets from its service procedure.
      if (definition.greet !== undefined || former !== undefined) qenable(q.other)
      // The new version may find a record in bytes that the old one has left.
      if (former !== undefined) qenable(q)
      const instance = new ConnectionInstance(q, definition, state, former)
      // Without a connection to reset, data would pass unconverted after a fault.
      if (!instance.isOnSocket) recordPolicy(q, 'stop')
      instance.runner.check('open', state)
      return instance satisfies Converter
    },
    handOver: q => q.state,
    close: q => q.state.close(),
    read: { put: (q, mp) => q.state.putRead(mp), service: q => q.state.serveRead() },
    write: { put: (q, mp) => q.state.putWrite(mp), service: q => q.state.serveWrite() },
    counters: ({ counters, state }) => ({
      ...counters,
      ...(state as { counters?: Counters } | null)?.counters,
    }),
  })
  // The compliance suite recognizes a connection module by these members.
  return withOrigin('connection', module, Object.assign(info, { kind: 'connection', definition: module }))
}
