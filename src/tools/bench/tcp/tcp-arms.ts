/** The arms of the `bench tcp` scenarios. Each arm makes its own namespaces once. */

import { readFile } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { StackError } from '../../../stack/base/errors.ts'
import type { TcpSettings } from '../../../stack/transport/settings.ts'
import type { EndCopies } from '../end/meter.ts'
import { PORT_CHARGEN, PORT_DISCARD, PORT_ECHO } from '../end/services.ts'
import { BASELINE_ARGUMENTS, type BaselineStack } from '../harness/baselines.ts'
import { type Arm, type LoadTimes, loadTimeoutMs, TIMEOUT_MS } from '../harness/harness.ts'
import { ensurePair, LEFT_STACK, RIGHT_KERNEL, RIGHT_STACK, tuneKernel } from '../harness/network.ts'
import { atEnd, FAR, HOUR, LINGER_US, NEAR, outputIn, type PeerSite, runPeer, TUN } from '../harness/peers.ts'
import { EndProcess, NodeProcess, PeerProcess } from '../harness/processes.ts'
import type { BenchSite } from '../harness/site.ts'
import { type EmptyKind, emptyTitle, writeEmptyModules } from '../modules/empty-modules.ts'

/** Runs bulk transfers in both directions and ping-pong, from kernel sockets to the far end. */
async function bulkLoads(
  peerSite: PeerSite,
  address: string,
  times: LoadTimes,
  offload = true,
): Promise<Record<string, number>> {
  const load = (mode: string, port: number, ...flags: string[]) =>
    runPeer(atEnd(peerSite, 'near'), 'tcp-load', [mode, address, String(port), ...flags], times)
  const into = await load('send', PORT_DISCARD)
  // A reader that keeps up is woken for each large segment, and then the host's wake-ups decide the rate.
  // Without `--whole`, the sender could pay for a wake-up per segment, and the rate would vary by half between rounds.
  const outOf = await load('receive', PORT_CHARGEN, ...(offload ? ['--whole'] : []))
  const turns = await load('pingpong', PORT_ECHO)
  return {
    'receive Gbit/s': into['gbitPerSecond']!,
    'send Gbit/s': outOf['gbitPerSecond']!,
    'ping-pong p50 µs': turns['p50Us']!,
    'ping-pong p99 µs': turns['p99Us']!,
  }
}

/** Runs `tun-tcp`, the minimal TCP endpoint on the device. */
export const tunTcp = (site: BenchSite, peerSite: PeerSite, ...args: readonly string[]): PeerProcess =>
  new PeerProcess(atEnd(peerSite, 'far'), 'tun-tcp', [TUN, FAR, `--linger=${LINGER_US}`, ...args], () =>
    site.bringUp(peerSite, `${NEAR}/24`),
  )

/** A namespace with a device in it. */
export function deviceSite(site: BenchSite, label: string): PeerSite {
  const peerSite = site.namespace(label)
  tuneKernel(peerSite)
  return peerSite
}

export function ceilingArm(site: BenchSite, offload: boolean): Arm {
  const peerSite = deviceSite(site, offload ? 'ceiling' : 'plainceiling')
  return {
    name: 'ceiling',
    title: 'C on a TUN device',
    parts: [tunTcp(site, peerSite, ...(offload ? [] : ['--no-offload']))],
    run: times => bulkLoads(peerSite, FAR, times, offload),
  }
}

export function baselineArm(site: BenchSite, { name, title }: BaselineStack, offload: boolean): Arm {
  const peerSite = atEnd(deviceSite(site, offload ? name : `plain${name}`), 'far')
  const args = [...(name === 'gvisor' && !offload ? ['--no-offload'] : []), ...BASELINE_ARGUMENTS]
  const peer = new PeerProcess(peerSite, `tun-${name}`, args, () => site.bringUp(peerSite, `${NEAR}/24`))
  return {
    name,
    title,
    isBaseline: true,
    parts: [peer],
    run: times => bulkLoads(peerSite, FAR, times, offload),
  }
}

/** Our node with its small services, as `putnext node run` starts it. */
export function makeNode(
  site: BenchSite,
  label: string,
  offload = true,
  tcp: Partial<TcpSettings> = {},
  modules: readonly EmptyKind[] = [],
): { peerSite: PeerSite; node: NodeProcess } {
  const peerSite = deviceSite(site, label)
  const directory = site.directoryOf(label)
  const keys = writeEmptyModules(directory, modules)
  const link = {
    ...keys.link,
    name: TUN,
    driver: 'tun' as const,
    netns: peerSite.namespace,
    offload: offload ? ('auto' as const) : ('off' as const),
    addresses: [`${FAR}/24`],
    kernel: { addresses: [`${NEAR}/24`] },
  }
  const services = {
    echo: { port: PORT_ECHO },
    discard: { port: PORT_DISCARD },
    chargen: { port: PORT_CHARGEN },
  }
  const config = { version: 1 as const, name: label, links: [link], services, tcp, ...keys.node }
  return { peerSite, node: new NodeProcess({ directory, config, end: 'far' }) }
}

export const NODE = { name: 'node', title: 'Putnext node' } as const

export function nodeArm(site: BenchSite, offload: boolean): Arm {
  const { peerSite, node } = makeNode(site, offload ? 'node' : 'plainnode', offload)
  return { ...NODE, parts: [node], run: times => bulkLoads(peerSite, FAR, times, offload) }
}

/** A node with an empty module, or with none. */
export function moduleArm(site: BenchSite, kind?: EmptyKind): Arm {
  const name = kind ?? 'none'
  const { peerSite, node } = makeNode(site, `mod${name}`, true, {}, kind && [kind])
  const title = kind === undefined ? NODE.title : emptyTitle(kind)
  return { name, title, parts: [node], run: times => bulkLoads(peerSite, FAR, times) }
}

/** One stream in each direction. A `fresh` node is started anew for each, and measured from its first byte. */
export function agedArm(site: BenchSite, name: 'fresh' | 'warm'): Arm {
  const { peerSite, node } = makeNode(site, name)
  const rate = async (mode: string, port: number, times: LoadTimes): Promise<number> => {
    const load = runPeer(atEnd(peerSite, 'near'), 'tcp-load', [mode, FAR, String(port), '--whole'], times)
    return (await load)['gbitPerSecond']!
  }
  const restart = async (): Promise<void> => {
    if (name === 'warm') return
    await node.stop()
    await node.start()
  }
  const run: Arm['run'] = async (given, round) => {
    const times = name === 'fresh' ? { ...given, warmupSeconds: 0 } : given
    if (round > 0) await restart()
    const into = await rate('send', PORT_DISCARD, times)
    await restart()
    return { 'receive Gbit/s': into, 'send Gbit/s': await rate('receive', PORT_CHARGEN, times) }
  }
  return { name, title: `Putnext node, ${name}`, parts: [node], run }
}

/** The arm with a stack on a device, in a process that reports its copy counts. */
export function stackArm(site: BenchSite): Arm {
  const peerSite = deviceSite(site, 'stack')
  const end = new EndProcess(atEnd(peerSite, 'far'), {
    stack: { namespace: peerSite.namespace },
    program: { by: 'messages', peer: NEAR, isServer: true },
  })
  const copied = async (): Promise<number> => {
    const { stack, edge } = await end.ask<EndCopies>({ ask: 'copies' })
    return stack + edge
  }
  return {
    name: 'stack',
    title: 'Putnext stack, messages',
    parts: [end],
    run: async times => {
      const before = await copied()
      const figures = await bulkLoads(peerSite, FAR, times)
      return { ...figures, 'copied bytes': (await copied()) - before }
    },
  }
}

/** More packets than a handshake and the kernel's own messages bring. */
const FLOWING_PACKETS = 100

/** Waits until a peer reads acknowledgments from its device. On a busy machine that can take longer than a load. */
async function waitForFlow({ pid }: PeerProcess): Promise<void> {
  // The tenth column counts the packets that the kernel has given to the device.
  const column = new RegExp(`${TUN}:(?:\\s*\\d+\\s){9}\\s*(\\d+)`)
  const packets = async () =>
    Number(column.exec(await readFile(`/proc/${pid}/net/dev`, 'latin1').catch(() => ''))?.[1])
  const end = performance.now() + TIMEOUT_MS
  for (; performance.now() < end; await delay(5)) {
    const count = await packets()
    if (count >= FLOWING_PACKETS) return
    if (Number.isNaN(count)) throw new StackError('ERR_HOST', 'tun-tcp ended during the measurement')
  }
  throw new StackError('ERR_HOST', 'no data flows between the two tun-tcp programs')
}

/** The arm with `tun-tcp` at both ends. */
export function ceilingPairArm(site: BenchSite): Arm {
  const { left, right } = ensurePair(site, 'cc')
  const linger = `--linger=${LINGER_US}`
  const far = new PeerProcess(right, 'tun-tcp', [TUN, RIGHT_STACK, linger], () =>
    site.bringUp(right, '10.77.3.1/24'),
  )
  const near = new PeerProcess(left, 'tun-tcp', [TUN, LEFT_STACK, linger, `--connect=${RIGHT_STACK}`], () =>
    site.bringUp(left, '10.77.2.1/24'),
  )
  return {
    name: 'ceiling',
    title: 'C to C over two TUN devices',
    parts: [far, near],
    // The peer reports its rate since it connected, and only when it ends. So each round starts the two again.
    run: async ({ seconds, warmupSeconds }, round) => {
      if (round > 0) for (const peer of [far, near]) await peer.start()
      await delay((seconds + warmupSeconds) * 1_000)
      await waitForFlow(near)
      const reported = await near.stop()
      await far.stop()
      return { 'Gbit/s': Number(reported?.['gbitPerSecond']) }
    },
  }
}

/** A service on kernel sockets. */
export const service = (
  peerSite: PeerSite | null,
  mode: string,
  address: string,
  port: number,
): PeerProcess => new PeerProcess(peerSite, 'tcp-load', [mode, address, String(port), HOUR])

/** The kernel's sockets at both ends of a veth pair. */
export function kernelArm(site: BenchSite, label: string): Arm {
  const { left, right } = ensurePair(site, label)
  return {
    name: 'kernel',
    title: 'kernel sockets over veth',
    parts: [
      service(right, 'sink', RIGHT_KERNEL, PORT_DISCARD),
      service(right, 'source', RIGHT_KERNEL, PORT_CHARGEN),
      service(right, 'echo', RIGHT_KERNEL, PORT_ECHO),
    ],
    run: times => bulkLoads(left, RIGHT_KERNEL, times),
  }
}

/** The same with one load only, as {@link pairArm} has it. */
export function kernelPairArm(site: BenchSite, label: string): Arm {
  const { left } = ensurePair(site, label)
  const args = ['send', RIGHT_KERNEL, String(PORT_DISCARD)]
  return {
    ...kernelArm(site, label),
    run: async times => ({ 'Gbit/s': (await runPeer(left, 'tcp-load', args, times))['gbitPerSecond']! }),
  }
}

/** iperf3(1) over a veth pair, as the usual reference. Runs only if it is installed. */
export function iperf3Arm(site: BenchSite): Arm {
  const { left, right } = ensurePair(site, 'iperf')
  return {
    name: 'iperf3',
    title: 'iperf3 over veth',
    parts: [new PeerProcess(right, 'iperf3', ['-s', '--forceflush'])],
    run: async ({ seconds, warmupSeconds, signal }) => {
      const times = ['-t', String(Math.ceil(seconds)), '-O', String(Math.round(warmupSeconds))]
      const limitMs = loadTimeoutMs({ seconds, warmupSeconds })
      const reported = await outputIn(left, 'iperf3', ['-c', RIGHT_KERNEL, ...times, '-J'], limitMs, signal)
      const { end } = JSON.parse(reported) as { end: { sum_received: { bits_per_second: number } } }
      return { 'Gbit/s': end.sum_received.bits_per_second * 1e-9 }
    },
  }
}
