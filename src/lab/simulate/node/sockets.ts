/** Puts the current incarnation's stack behind Node's sockets, and refuses the ways to the kernel's. */
import dgram from 'node:dgram'
import net from 'node:net'
import os from 'node:os'
import { toNetworkInterfaces } from '../../../stack/ipc/program/interfaces.ts'
import { isForKernel, routeSockets } from '../../../stack/socket/behind-node.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'
import { DatagramSocket, dgramOn } from '../../../stack/socket/index.ts'
import { Stream } from '../../../stack/streams/stream.ts'
import type { LinkAddresses } from '../../../stack/transport/link-addresses.ts'
import { currentIncarnation } from '../incarnation.ts'
import { isRealSocket } from '../internals.ts'
import { withLanNetmask } from '../mesh.ts'
import type { Patches, Untyped } from '../patches.ts'
import { patchNames } from './names.ts'
import { refuseNetwork, socketHostOf } from './socket-host.ts'

const UDP_CALLS = ['bind', 'bindSync', 'connectSync', 'send', 'addMembership', 'addSourceSpecificMembership']

function hostOf(options: Readonly<Record<string, unknown>>): SocketHost | undefined {
  const incarnation = currentIncarnation()
  // Node opens the standard streams at their first use.
  if (incarnation === undefined || [0, 1, 2].includes(options['fd'] as number)) return undefined
  if (!isForKernel(options)) return socketHostOf(incarnation)
  const kind = options['path'] ? `the Unix socket ${options['path']}` : 'a descriptor of the kernel'
  return refuseNetwork(incarnation, `${kind} cannot be simulated`, 'Use a port of localhost.')
}

const refuse = (advice: string): never =>
  refuseNetwork(
    currentIncarnation()!,
    'this socket would reach the real network',
    `In a host's files, ${advice}.`,
  )

/** Makes a socket. A program's subclass of `net.Socket` becomes a subclass of the stack's socket. */
function construct(base: typeof net.Socket, [options]: Untyped[], target: Untyped): object {
  if (target.prototype === base.prototype) return new base(options)
  const host = !options?.handle && hostOf({ ...options })
  if (!host) return Reflect.construct(base, [options], target)
  const simulated = Object.getPrototypeOf(new base())
  let first = target.prototype
  while (Object.getPrototypeOf(first) instanceof base) first = Object.getPrototypeOf(first)
  if (first !== simulated) Object.setPrototypeOf(first, simulated)
  return Reflect.construct(simulated.constructor, [host, options], target)
}

export function patchSockets(patches: Patches): void {
  routeSockets({ hostOf, refuse, set: patches.set.bind(patches) })
  patches.set(net, 'Socket', new Proxy(net.Socket, { construct }))
  patches.set(net, 'Stream', net.Socket)
  for (const call of ['_write', '_writev', '_final'])
    patches.swap(net.Socket.prototype, call, function (incarnation, args, original) {
      return incarnation.node && isRealSocket(this)
        ? refuse('open a new connection')
        : original.apply(this, args)
    })
  // Early releases of Node 26 lack `BoundSocket`, `bindSync` and `connectSync`.
  const Bound: unknown = Reflect.get(net, 'BoundSocket')
  if (Bound) patches.define(net, 'BoundSocket', { get: () => (currentIncarnation() ? undefined : Bound) })
  const { Socket } = dgram
  patches.define(dgram, 'Socket', {
    get: () => (currentIncarnation()?.node ? dgramOn(hostOf({})!).Socket : Socket),
  })
  for (const call of UDP_CALLS)
    patches.swap(Socket.prototype, call, function (_incarnation, args, original) {
      return this instanceof DatagramSocket ? original.apply(this, args) : refuse('call dgram.createSocket')
    })
  for (const call of ['bindSync', 'connectSync'] as const) {
    const simulated = DatagramSocket.prototype[call]
    if (!(call in Socket.prototype))
      patches.define(DatagramSocket.prototype, call, {
        get: () => (currentIncarnation() ? undefined : simulated),
      })
  }
  patches.swap(DatagramSocket.prototype, 'bind', function (_incarnation, args, original) {
    hostOf({ fd: args[0]?.fd })
    return original.apply(this, args)
  })
  patches.swap(os, 'networkInterfaces', incarnation => {
    const stream = Stream.open(socketHostOf(incarnation).runtime, 'udp')
    const links = stream.ioctlNow('udp.links') as LinkAddresses[]
    stream.close()
    return toNetworkInterfaces(links.map(withLanNetmask))
  })
  patchNames(patches)
}
