/**
 * A Putnext stack in a measuring process, either on a TUN device or wired to a second in-process stack that runs the
 * services.
 */

import type { Features } from '../../../node/features.ts'
import { NodeLoop } from '../../../node/loop/loop.ts'
import { registerBuiltinModules } from '../../../node/modules/builtin-modules.ts'
import { formatMac, macOfName } from '../../../stack/base/address/mac.ts'
import type { BypassOptions } from '../../../stack/driver/bypass.ts'
import type { Tun } from '../../../stack/driver/tun.ts'
import { makeWire } from '../../../stack/driver/wire.ts'
import { LinkControl } from '../../../stack/host/netlink/links.ts'
import { loadShim } from '../../../stack/host/shim.ts'
import { InetStack } from '../../../stack/inet/stack.ts'
import type { TcpControl } from '../../../stack/inet/tcp/stream/module.ts'
import { Arena } from '../../../stack/streams/mblk/arena.ts'
import { Registry } from '../../../stack/streams/registry.ts'
import type { Runtime, StackEvent } from '../../../stack/streams/runtime.ts'
import { Stream } from '../../../stack/streams/stream.ts'
import { type CopySteps, hiddenCapabilities } from '../copies/copies-steps.ts'
import { copyModule } from '../copies/copy-module.ts'
import { FAR, NEAR, TUN } from '../harness/peers.ts'
import { serveStreams } from './services.ts'
import { loadUserCode, type UserCode, type UserPush } from './user-code.ts'

const LINK = 'link0'
const LARGE_ARENA = { sizeBytes: 256 * 1024 * 1024 }
const LARGE_QUEUE = { transmitQueueLength: 16_384 }
const INTEGRITY = 'integrity'

export interface StackOptions {
  /** Path of the device's namespace. Null for a wire. */
  readonly namespace: string | null
  /** Device name. Default: `tun0`. */
  readonly device?: string
  /** Addresses of the stack and of its peer: the kernel, or the stack at the other end of the wire. */
  readonly address?: string
  readonly peer?: string
  /** Whether the peer is the stack's default gateway. */
  readonly isRouted?: boolean
  /** The device is an existing Ethernet interface that is up, and the stack resolves neighbours. */
  readonly isEthernet?: boolean
  /** The arena and the device have room for the windows of 100 connections, so that no packet is lost. */
  readonly isRoomy?: boolean
  /** Shared memory that carries large frames to the neighbour. */
  readonly memory?: BypassOptions
  /** Modules at the layer boundaries; none by default. */
  readonly steps?: CopySteps
  /** The features whose modules those steps need. */
  readonly features?: Features
  /** Path of a user's file. Its modules are pushed between IP and link, at both ends of a wire. See `user-code-kind.ts`. */
  readonly module?: string
  /** Options for those modules. Default: the options their tests use. */
  readonly moduleOptions?: unknown
  /** Loaded modules, pushed like those of `module`. */
  readonly pushes?: readonly UserPush[]
  /** Receives the events of the stack, and of the other end of a wire. */
  readonly onEvent?: (event: StackEvent) => void
}

export interface BenchStack {
  readonly loop: NodeLoop
  readonly runtime: Runtime
  /** The device, which counts packets; null on a wire. */
  readonly tun: Tun | null
  /** The stack at the other end of a wire. */
  readonly peer?: Runtime
  /** The user's protocol that carries the sockets, if any. */
  readonly protocol?: string | undefined
  close(): void
}

/**
 * @param arena - given if other processes map the stack's memory
 * @returns once the links have reported that they are up
 */
export async function openStack(
  options: StackOptions,
  arena = new Arena(options.isRoomy ? LARGE_ARENA : {}),
): Promise<BenchStack> {
  const { module, moduleOptions } = options
  const code = module === undefined ? null : await loadUserCode(module, moduleOptions)
  const own = { ...code, pushes: [...(code?.pushes ?? []), ...(options.pushes ?? [])] }
  if (options.steps?.hasIntegrity)
    own.pushes.unshift({
      info: builtinModules(options.features ?? []).find(INTEGRITY),
      options: { secret: 'only for a benchmark' },
    })
  const stack =
    options.namespace === null
      ? openOnWire(options, arena, own)
      : openOnDevice(options, options.namespace, arena, own)
  for (let turns = 0; turns < 3; turns++) await new Promise(resolve => setImmediate(resolve))
  return stack
}

export function builtinModules(features: Features): Registry {
  const registry = new Registry()
  registerBuiltinModules(features, registry)
  return registry
}

/** The module "integrity" comes with a feature. @returns the reason if it is not there, or null */
export function checkIntegrityModule(features: Features): string | null {
  return builtinModules(features).has(INTEGRITY) ? null : `no feature brings the module "${INTEGRITY}"`
}

/** Pushes the layer-boundary modules around `link`, and builds a stack on that link. */
function buildStack(
  runtime: Runtime,
  link: Stream,
  { steps, address = FAR, isEthernet = false, memory, device = TUN }: StackOptions,
  own: UserCode,
): InetStack {
  if (steps !== undefined) link.push(copyModule, { how: steps.link, hide: hiddenCapabilities(steps.offload) })
  for (const { info, options } of own.pushes) link.push(info, options)
  const stack = new InetStack(runtime, { replace: own.replace })
  if (isEthernet) link.insert('ether', { mac: deriveMac(address, device) }, link.bottom.next!)
  if (memory !== undefined) link.insert('bypass', memory, link.bottom.next!)
  if (steps !== undefined && own.replace?.tcp === undefined) {
    const named = (name: string): Stream => [...runtime.streams].find(stream => stream.name === name)!
    named('ip-tcp').push(copyModule, { how: steps.transport })
    const { transport } = named('tcp').bottom.state as TcpControl
    transport.tcp.offload = steps.offload === 'segmentation'
  }
  if (own.attach) own.attach(stack, link, LINK, address, address === NEAR ? 1 : 0)
  else stack.attachLink(link, { name: LINK, addresses: [`${address}/24`] })
  return stack
}

/** Derives a MAC address that is stable across restarts, so that neighbours need not relearn it. */
function deriveMac(address: string, device: string): string {
  const { high, low } = macOfName(JSON.stringify([address, device]))
  return formatMac(high, low)
}

function openOnDevice(options: StackOptions, namespace: string, arena: Arena, own: UserCode): BenchStack {
  const { address = FAR, device = TUN, peer = NEAR, isEthernet = false, isRouted = false, steps } = options
  const loop = new NodeLoop({ arena, onEvent: event => options.onEvent?.(event) })
  const { runtime } = loop
  const mtu = steps?.mtu ?? 1_500
  const link = Stream.open(runtime, isEthernet ? 'ethernet' : 'tun', {
    name: LINK,
    options: {
      name: device,
      namespace,
      mtu,
      offload: steps?.offload !== 'none',
      ...(isEthernet ? { mac: deriveMac(address, device) } : {}),
    },
  })
  const stack = buildStack(runtime, link, options, own)
  if (isRouted) stack.addRoute({ prefix: '0.0.0.0/0', gateway: peer })
  if (!isEthernet) setUpKernel(namespace, device, peer, mtu, options.isRoomy)
  loop.hold()
  const close = (): void => {
    stack.close()
    link.close()
    loop.close()
  }
  return { loop, runtime, tun: link.bottom.state as Tun, close }
}

function setUpKernel(
  namespace: string,
  device: string,
  address: string,
  mtu: number,
  hasLargeQueue = false,
): void {
  using control = new LinkControl(loadShim(), namespace)
  control.addAddress(device, `${address}/24`)
  control.setMtu(device, mtu)
  if (hasLargeQueue) control.set(device, LARGE_QUEUE)
  control.setUp(device)
}

function openOnWire(options: StackOptions, arena: Arena, own: UserCode): BenchStack {
  const { steps } = options
  const wire = makeWire(steps === undefined ? {} : { mtu: steps.mtu })
  const [near, far] = wire.map((driver, i) => {
    const loop = new NodeLoop({ arena, onEvent: event => options.onEvent?.(event) })
    const link = Stream.open(loop.runtime, driver, { name: LINK })
    // Give the other end the same link capabilities as the arm.
    const other = steps === undefined ? {} : { steps: { ...steps, link: 'pass', transport: 'pass' } as const }
    const stack = buildStack(
      loop.runtime,
      link,
      i === 0 ? options : { ...options, ...other, address: NEAR },
      own,
    )
    return { loop, link, stack }
  }) as [BuiltStack, BuiltStack]
  serveStreams(far.loop.runtime)
  near.loop.hold()
  const close = (): void => {
    for (const { stack } of [near, far]) stack.close()
    own.close?.()
    for (const { link } of [near, far]) link.close()
    for (const { loop } of [near, far]) loop.close()
  }
  return {
    loop: near.loop,
    runtime: near.loop.runtime,
    tun: null,
    close,
    peer: far.loop.runtime,
    protocol: own.protocol,
  }
}

interface BuiltStack {
  readonly loop: NodeLoop
  readonly link: Stream
  readonly stack: InetStack
}
