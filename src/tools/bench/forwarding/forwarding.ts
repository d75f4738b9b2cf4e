/**
 * The scenario `packets` of `putnext bench farm`: compares packets per second through IP's balancer with plain
 * forwarding on the same stack. It uses no device, whose cost would hide the difference.
 */

import { StackError } from '../../../stack/base/errors.ts'
import { Prng } from '../../../stack/base/prng.ts'
import { instant } from '../../../stack/base/time.ts'
import { ACK, IPPROTO_TCP, IPV4_HEADER_SIZE, SYN, TCP_HEADER_SIZE } from '../../../stack/base/wire.ts'
import { CheckedRuntime } from '../../../stack/checks/runtime.ts'
import { discardDriver } from '../../../stack/driver/null.ts'
import { InetStack } from '../../../stack/inet/stack.ts'
import { emitIpv4 } from '../../../stack/inet/wire/ipv4.ts'
import { emitTcp } from '../../../stack/inet/wire/tcp.ts'
import { allocb } from '../../../stack/streams/mblk/alloc.ts'
import { Arena, HEADROOM_BYTES } from '../../../stack/streams/mblk/arena.ts'
import { putnext } from '../../../stack/streams/putnext.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { Stream } from '../../../stack/streams/stream.ts'
import type { Arm } from '../harness/harness.ts'
import type { MeasuredScenario } from '../harness/scenario-run.ts'

const ARENA_BYTES = 8 * 1024 * 1024
const BACKENDS = 100
/** Number of clients. Each has several connections. */
const CLIENTS = 256
const CONNECTIONS = 4_096
const PAYLOAD_BYTES = 24
const PACKET_BYTES = IPV4_HEADER_SIZE + TCP_HEADER_SIZE + PAYLOAD_BYTES
const PORT = 80
const VIRTUAL = '10.0.0.200'
const VIRTUAL_WORD = 0x0a0000c8
/** Address of the first backend, which is the destination when there is no balancer. */
const BACKEND_WORD = 0xc0a80701 | 0
const CLIENT_WORD = 0x0a010000
const FIGURE = 'packets/s'

type ForwardingMode = 'forward' | 'direct' | 'nat'

const TITLES: Readonly<Record<ForwardingMode, string>> = {
  forward: 'forwarded, no balancer',
  direct: 'balancer, direct return',
  nat: 'balancer, translation',
}

/** A router with a link to clients and one to servers. */
class Router {
  private readonly arena = new Arena({ sizeBytes: ARENA_BYTES })
  private readonly runtime: Runtime
  private readonly stack: InetStack
  private readonly outside: Stream
  private readonly inside: Stream
  private readonly packets: readonly Uint8Array[]

  private constructor(mode: ForwardingMode) {
    const clock = { now: () => instant(performance.now() * 1_000) }
    const random = new Prng(1)
    this.runtime = new CheckedRuntime({ arena: this.arena, clock, random, identity: random })
    this.stack = new InetStack(this.runtime)
    this.stack.setForwarding(true)
    const open = (name: string, address: string): Stream => {
      const stream = Stream.open(this.runtime, discardDriver, { name })
      this.stack.attachLink(stream, { name, addresses: [address] })
      return stream
    }
    this.outside = open('out0', '10.0.0.1/8')
    this.inside = open('in0', '192.168.7.254/24')
    const to = mode === 'forward' ? BACKEND_WORD : VIRTUAL_WORD
    this.packets = Array.from({ length: CONNECTIONS }, (_, i) => segment(i, to))
  }

  static async open(mode: ForwardingMode): Promise<Router> {
    const router = new Router(mode)
    if (mode !== 'forward') {
      const balancer = await router.stack.balance()
      balancer.hold(VIRTUAL)
      const service = balancer.add({
        address: VIRTUAL,
        ports: [PORT],
        protocol: 'tcp',
        translates: mode === 'nat',
      })
      service.set(
        Array.from({ length: BACKENDS }, (_, i) => ({
          address: `192.168.7.${i + 1}`,
          port: 0,
          weight: 1,
          share: 1,
          isDead: false,
          isDoubted: false,
        })),
      )
    }
    for (const packet of router.packets) packet[IPV4_HEADER_SIZE + 13] = SYN
    router.sendRound()
    for (const packet of router.packets) packet[IPV4_HEADER_SIZE + 13] = ACK
    router.sendRound()
    if (router.forwarded !== 2 * CONNECTIONS)
      throw new StackError(
        'ERR_HOST',
        `${TITLES[mode]}: only ${router.forwarded} of ${2 * CONNECTIONS} packets passed`,
      )
    return router
  }

  private get forwarded(): number {
    return this.stack.counters()['ip']!['packets-forwarded']!
  }

  /** Sends one packet per connection through the router. */
  sendRound(): void {
    const { arena, outside, packets, runtime } = this
    runtime.refresh()
    for (let i = 0; i < packets.length; i++) {
      const mp = allocb(arena, PACKET_BYTES, HEADROOM_BYTES)!
      const packet = packets[i]!
      const { bytes } = mp.dblk
      for (let k = 0; k < PACKET_BYTES; k++) bytes[mp.wptr + k] = packet[k]!
      mp.wptr += PACKET_BYTES
      putnext(outside.bottom, mp)
    }
    runtime.turn()
  }

  close(): void {
    this.stack.close()
    this.outside.close()
    this.inside.close()
    while (this.runtime.turn());
    this.arena.assertWhole()
  }
}

/** Builds a TCP segment. Its checksum does not matter, because routers do not verify it. */
function segment(connection: number, to: number): Uint8Array {
  const bytes = new Uint8Array(PACKET_BYTES)
  const client = CLIENT_WORD + (connection % CLIENTS) + 1
  emitIpv4(bytes, 0, 0, PACKET_BYTES, connection, 0, 64, IPPROTO_TCP, client, to)
  emitTcp(bytes, IPV4_HEADER_SIZE, 10_000 + connection, PORT, 1, 1, TCP_HEADER_SIZE, ACK, 1_000)
  return bytes
}

function createArm(mode: ForwardingMode): Arm {
  let router: Router | null = null
  const part = {
    start: async () => {
      router = await Router.open(mode)
    },
    stop: async () => {
      router?.close()
      router = null
    },
  }
  const forwardFor = async (seconds: number, signal: AbortSignal | undefined): Promise<number> => {
    signal?.throwIfAborted()
    let count = 0
    const start = performance.now()
    let elapsed = 0
    while (elapsed < seconds * 1_000) {
      router!.sendRound()
      count += CONNECTIONS
      elapsed = performance.now() - start
    }
    await new Promise<void>(resolve => setImmediate(resolve))
    return (count / elapsed) * 1_000
  }
  return {
    name: mode,
    title: TITLES[mode],
    parts: [part],
    run: async ({ seconds, signal, warmupSeconds }) => {
      await forwardFor(warmupSeconds, signal)
      return { [FIGURE]: await forwardFor(seconds, signal) }
    },
  }
}

export function packetsScenario(): MeasuredScenario {
  const requirement = (arm: ForwardingMode, atLeast: number) => ({
    figure: FIGURE,
    arm,
    against: 'forward',
    limit: { atLeast },
  })
  return {
    name: 'packets',
    title: `${CONNECTIONS.toLocaleString('en')} connections, ${BACKENDS} backends`,
    demands: [requirement('direct', 0.7), requirement('nat', 0.5)],
    arms: (['forward', 'direct', 'nat'] as const).map(createArm),
  }
}
