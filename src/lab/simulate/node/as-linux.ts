/** Where Putnext's stack forgives more than Linux, a host gets Linux's rule, so that its program fares no better. */
import type { Node } from '../../../node/node.ts'
import { declareCounters, limit } from '../../../stack/base/counters.ts'
import type { InetStack } from '../../../stack/inet/stack.ts'
import { makeClientPorts } from '../../../stack/inet/tcp/open/client-ports.ts'
import type { HostedProgram } from '../../../stack/socket/host.ts'
import type { TcpSettings } from '../../../stack/transport/settings.ts'
import type { Site } from '../site.ts'

const LIMITS = declareCounters({
  burst: limit(
    'overrun',
    'delivered in a burst that overflows the receive buffer on Linux, unless the program keeps up',
    'send more slowly, raise recvBufferSize, or give the link a rate',
    'datagram',
  ),
})

const KIB = 1_024
const MIB = 1_024 * KIB

/** Linux's buffers hold overhead too, so these are the parts that are left for data. */
const LINUX_TCP: Partial<TcpSettings> = {
  receiveBytes: 64 * KIB,
  sendBytes: 64 * KIB,
  sendBytesMax: 4 * MIB,
  mtuProbing: 0,
}

/** `rmem_default` and `rmem_max`. */
const RECEIVE_BYTES = 212_992
const RECEIVE_BYTES_MAX = 4 * MIB

const adapted = new WeakSet<Node>()

const coresOf = (node: Node) => (node.network as { stack?: InetStack }).stack?.cores

/** The settings of the host's `node` take precedence. */
export function behaveAsLinux(node: Node, site: Site | undefined): void {
  const cores = coresOf(node)
  if (!cores || adapted.has(node)) return
  adapted.add(node)
  // A user's protocol keeps its own rules.
  if (node.config.replace?.udp === undefined) cores.udp.mimicsLinux = true
  if (node.config.replace?.tcp !== undefined) return
  const { tcp } = cores.transport
  const { congestion: _, ...own } = node.config.tcp
  const settings = Object.assign(tcp.settings, LINUX_TCP, own)
  settings.sendBytesMax = Math.max(settings.sendBytesMax, settings.sendBytes)
  tcp.mimicsLinux = true
  if (site) tcp.isNeighbourLost = address => site.isNeighbourLost(node.name, address)
  tcp.clientPorts = makeClientPorts(tcp)
}

/** Linux caps the size that a program asks for, and then doubles it. */
export const receiveBytesFor = (askedBytes: number): number =>
  2 * Math.min(askedBytes, RECEIVE_BYTES_MAX) || RECEIVE_BYTES

/** What a datagram costs in Linux's receive buffer: its block of memory, and the record that describes it. */
function trueSize(bytes: number): number {
  if (bytes < 198) return 832
  if (bytes > 16_000) return bytes + 832
  return 2 ** Math.ceil(Math.log2(bytes + 379)) + 256
}

/**
 * A program that sends a burst to its own host cannot read meanwhile, so Linux drops what its buffer cannot hold. For a
 * burst of another host, the loss depends on the speed of both machines. That burst is delivered, and reported.
 */
export const receiveBufferOf =
  (node: Node, name: string, bind: HostedProgram['bind']): HostedProgram['buffer'] =>
  (receive, requestedBytes) => {
    let used = 0
    const read = bind((...[data, remote]: Parameters<typeof receive>) => {
      used -= trueSize(data.length)
      receive(data, remote)
    })
    return (data, remote) => {
      const charge = trueSize(data.length)
      if (used > 0 && used + charge > receiveBytesFor(requestedBytes())) {
        const from = remote.address.replace(/^::ffff:/, '')
        if (/^(127\.|::1$)/.test(from) || node.hosts[name]?.includes(from))
          return void coresOf(node)!.udp.counters['receive-full']++
        node.runtime.drops.at(LIMITS, 'udp').burst++
      }
      used += charge
      read(data, remote)
    }
  }
