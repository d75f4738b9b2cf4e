/** A node on the device of a guest, with its gateway. */

import { readFileSync } from 'node:fs'
import type { Verdict } from '../../../stack/base/verdict.ts'
import type { Tun } from '../../../stack/driver/tun.ts'
import { withPrefixLength } from '../../../stack/host/guest/subnets.ts'
import { loadShim } from '../../../stack/host/shim.ts'
import type { Stream } from '../../../stack/streams/stream.ts'
import type { FailedModule } from '../../base/failed-module.ts'
import { controlSocketPath } from '../../base/state-dir.ts'
import type { NodeConfig } from '../../config/config.ts'
import { validNodeConfig } from '../../config/semantic-checks.ts'
import type { ControlPort } from '../../control/control.ts'
import type { Features } from '../../features.ts'
import type { NodeLoop } from '../../loop/loop.ts'
import { Node, type NodeOptions } from '../../node.ts'
import { EventPlayer } from '../faults/event-player.ts'
import type { GatewayFault } from '../faults/fault-options.ts'
import { LinkFaults } from '../faults/faults.ts'
import { type ResetContext, resetConnections } from '../faults/reset-connections.ts'
import { Gateway, linkAddresses, resolveLimits } from '../gateway.ts'
import { LinkLoopback } from '../loopback/loopback.ts'
import { hostPortRules } from '../loopback/loopback-ports.ts'
import type { MockRoot } from '../mocks/mock-root.ts'
import type { GatewayOptions } from '../types.ts'

/** Size of the arena, in MiB: four packets for each of 10,000 connections. Only the part in use takes memory. */
const ARENA_MIB = 256

export interface GuestNodeOptions extends GatewayOptions, Pick<NodeOptions, 'events' | 'directory'> {
  readonly name?: string | undefined
  /** Opens a control port, so that commands and the page find the node by its name. */
  readonly control?: boolean | undefined
  /** Modules of the link `tun0`, as in a node file. */
  readonly modules?: readonly unknown[] | undefined
  /** Files of modules to load. */
  readonly load?: readonly string[] | undefined
  readonly impair?: GatewayFault | readonly GatewayFault[] | undefined
  /** Control port of a node that takes the place of the host's network. */
  readonly through?: string | undefined
  /**
   * MTU of the guest's link. Without it, the guest copies the MTUs of the host's routes at the start. Where the guest
   * does not know a route's MTU, the gateway drops a datagram that is too big, and reports the MTU by ICMP. So does a
   * lab's uplink. A datagram may be fragmented despite its "don't fragment" flag if its flow has modules, or is relayed
   * to the other address family.
   */
  readonly mtu?: number | undefined
  readonly root?: MockRoot | null | undefined
}

export interface GuestNode {
  readonly node: Node
  readonly gateway: Gateway
  readonly faults: LinkFaults
  readonly player: EventPlayer
  /** The failed modules that the node had at its close; undefined until then. */
  readonly lastFailures?: readonly FailedModule[] | undefined
  /** The node's verdict just before it closed, when its link still had its lateness. */
  readonly lastVerdict?: Verdict | undefined
  /** Delivers the data that ended programs have sent, and closes all. */
  close(limitMs?: number): Promise<void>
}

/** Column of the dropped outgoing packets, after the interface's name. @see proc_net(5) */
const TX_DROP_COLUMN = 11

/** Only the report of a mistake needs the parser of YAML. */
async function buildConfig(features: Features, options: GuestNodeOptions): Promise<NodeConfig> {
  const { name = `exec-${process.pid}`, modules, load, mtu } = options
  const addresses = linkAddresses(options).addresses.map(withPrefixLength)
  const file = {
    version: 1,
    name,
    arena: { size: `${ARENA_MIB}MiB` },
    // All connections have one source, which may leave any number of them unread.
    tcp: { memoryBytes: 0.75 * ARENA_MIB * 2 ** 20, zeroWindowPerSource: resolveLimits(options).connections },
    modules: load,
    links: [{ name: 'tun0', driver: 'tun', addresses, mtu, modules }],
  }
  return (
    validNodeConfig(features, file) ??
    (await import('../../config/config.ts')).checkNodeConfig(features, file)
  )
}

/** Closes the descriptor if the start fails. */
async function startOn(
  features: Features,
  descriptor: number,
  options: GuestNodeOptions,
  onLinked: (node: Node) => void,
): Promise<Node> {
  const { events, directory = '.' } = options
  const untaken = [descriptor]
  const adoptedLink = { takeDescriptor: () => untaken.pop()!, onLinked }
  try {
    return await Node.open(features, await buildConfig(features, options), {
      directory,
      adoptedLink,
      ...(events && { events }),
    })
  } finally {
    for (const fd of untaken) loadShim().fdClose(fd)
  }
}

/** Warns if no packet of a program has passed the link, so that its modules had nothing to work on. */
function reportUnusedModules(node: Node, modules: readonly string[], guest: ResetContext['guest']): void {
  if (modules.length === 0) return
  const { driver, bottom } = node.links.get('tun0')!.stream
  // The guest's kernel sends multicast by itself.
  const multicast = node.counters()['ip']?.['multicast-not-member'] ?? 0
  if (driver.counters!(bottom.state)['rx-packets']! > multicast) return
  const remedy = guest.loopback?.hasLocalTraffic
    ? "; the program's own loopback carried traffic, which bypasses modules and captures" +
      ': to include a port, name it in a fault, as in --impair to=localhost:PORT'
    : ''
  node.events.add(
    'warn',
    'gateway.unmatched',
    `${modules.join(', ')}: saw no traffic of the program${remedy}`,
  )
}

/** The guest's programs may run already: the node reads no packet before the gateway exists. */
export async function startGuestNode(
  features: Features,
  guest: { readonly descriptor: number } & ResetContext['guest'],
  options: GuestNodeOptions = {},
): Promise<GuestNode> {
  if (options.through !== undefined) {
    const outside = await (await import('../relay/through-node.ts')).OutsideNode.attach(
      options.through,
      options.events,
    )
    return startGuestNode(features, guest, { ...options, through: undefined, outside }).catch(async error => {
      await outside.close()
      throw error
    })
  }
  let gateway!: Gateway
  let faults!: LinkFaults
  let port: ControlPort | undefined
  let modules: readonly string[] = []
  const node = await startOn(features, guest.descriptor, options, linked => {
    const { stream } = linked.links.get('tun0')!
    if (guest.pid !== undefined) watchGuestDrops(linked.loop, stream, guest.pid)
    // The gateway's own modules are not on the link yet.
    modules = stream.modules
    const { mtu = 1_500 } = options
    const { addresses } = linkAddresses(options)
    const loopback =
      guest.loopback &&
      new LinkLoopback(stream, guest.loopback, { hostPorts: hostPortRules(options), addresses, mtu })
    faults = new LinkFaults(stream, () => gateway, loopback)
    faults.set(options.impair ?? [])
    gateway = new Gateway(linked, options)
    gateway.parts.set('faults', faults)
    // It is awaited only after the node's start.
    gateway.ready.catch(() => {})
  })
  // Only running programs keep the process alive, and the close.
  node.loop.holds.countStreams(false)
  let lastFailures: readonly FailedModule[] | undefined
  let lastVerdict: Verdict | undefined
  const close = async (): Promise<void> => {
    node.loop.hold()
    // A stream that closes forgets its failures.
    lastFailures ??= node.failedModules()
    lastVerdict ??= node.verdict()
    await gateway.close()
    await node.close()
    await port?.close()
  }
  try {
    await gateway.ready
    if (options.control) {
      const { ControlPort } = await import('../../control/control.ts')
      port = (await ControlPort.open(node, { path: controlSocketPath(node.name) })).unref()
    }
  } catch (error) {
    await close()
    throw error
  }
  const context = { node, gateway, faults, guest, address: linkAddresses(options).addresses[0]! }
  const player = new EventPlayer(node.links.get('tun0')!.stream, faults, ({ to }) =>
    resetConnections(context, to),
  )
  gateway.parts.set('events', player)
  const finish = async (limitMs?: number): Promise<void> => {
    await gateway.drain.run(limitMs)
    faults.reportUnmatched()
    reportUnusedModules(node, modules, guest)
  }
  return {
    node,
    gateway,
    faults,
    player,
    get lastFailures() {
      return lastFailures
    },
    get lastVerdict() {
      return lastVerdict
    },
    close: limitMs => finish(limitMs).finally(close),
  }
}

/** The steps of opening a network that load the stack. */
export const nodeCode = (features: Features) => ({
  openMockRoot: async (): Promise<MockRoot | null> =>
    (await import('../mocks/mock-root.ts')).openMockRoot(features),
  startGuestNode: startGuestNode.bind(null, features),
})
export type NodeCode = ReturnType<typeof nodeCode>

/**
 * Finds the kernel's count of the packets that it dropped in front of a guest's device.
 * An ordinary user cannot enter a guest's network, but can read the statistics of a process in it.
 */
function watchGuestDrops(loop: NodeLoop, stream: Stream, pid: number): void {
  const { name } = (stream.driverState as Tun).device
  loop.paceWatch?.watchDrops(stream, `link ${stream.name}`, () => {
    const lines = readFileSync(`/proc/${pid}/net/dev`, 'latin1').split('\n')
    const line = lines.find(one => one.trimStart().startsWith(`${name}:`))!
    return Number(line.split(':')[1]!.trim().split(/\s+/)[TX_DROP_COLUMN])
  })
}
