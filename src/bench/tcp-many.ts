/** Many connections: open and close rate, memory use when idle, and behaviour under a SYN flood (RFC 4987). */

import { setTimeout as delay } from 'node:timers/promises'
import { setSysctl } from '../host/sysctl.ts'
import type { Arm } from './harness.ts'
import { residentBytes } from './heap.ts'
import { atEnd, FAR, type PeerSite, runPeer, TUN } from './peers.ts'
import { PORT_DISCARD, PORT_ECHO } from './services.ts'
import type { BenchSite } from './site.ts'
import { makeNode, NODE, service } from './tcp-arms.ts'
import { pairOf, RIGHT_KERNEL } from './tcp-site.ts'

/** Number of concurrent connections. */
const AT_ONCE = 64
const HONEST = 16
const HELD = 100_000
/** Connections held per load process, to stay below its descriptor limit (20,000 in many containers). */
const HELD_BY_ONE = 12_500
/** Source addresses for the held connections, one per process. */
const SOURCES = Array.from({ length: HELD / HELD_BY_ONE }, (_, i) => `10.77.1.${10 + i}`)
/** Seconds that the flood runs before the legitimate clients start and after they finish. */
const AROUND_SECONDS = 1

/** Lets the kernel reuse the ports of connections that closed a second ago. */
function manyPorts({ shim, namespace }: PeerSite): void {
  setSysctl(shim, namespace, 'net.ipv4.tcp_tw_reuse', 1)
  setSysctl(shim, namespace, 'net.ipv4.tcp_max_tw_buckets', 1_000)
  setSysctl(shim, namespace, 'net.ipv4.ip_local_port_range', '1024 65000')
}

/** Opens and closes connections to the discard service of the node or the kernel. */
export function churnArm(site: BenchSite, name: 'node' | 'kernel'): Arm {
  const churn = (place: PeerSite, address: string): Arm['run'] => {
    manyPorts(place)
    const args = ['churn', address, String(PORT_DISCARD), `--connections=${AT_ONCE}`]
    return async times => {
      const reported = await runPeer(atEnd(place, 'near'), 'tcp-load', args, times)
      return { 'connections/s': reported['perSecond']!, failed: reported['failed']! }
    }
  }
  if (name === 'node') {
    const { node, place } = makeNode(site, 'churn')
    return { ...NODE, parts: [node], run: churn(place, FAR) }
  }
  const { left, right } = pairOf(site, 'churn')
  const parts = [service(right, 'sink', RIGHT_KERNEL, PORT_DISCARD)]
  return { name, title: 'kernel sockets over veth', parts, run: churn(left, RIGHT_KERNEL) }
}

/** Holds idle connections. Measures the memory they add to an empty node, and checks that every echo returns. */
export function holdArm(site: BenchSite): Arm {
  const { node, place } = makeNode(site, 'hold')
  manyPorts(place)
  return {
    ...NODE,
    parts: [node],
    run: async times => {
      site.control(place.namespace, control => {
        for (const source of SOURCES) control.addAddress(TUN, `${source}/24`)
      })
      const empty = await node.heap('collected')
      const args = [
        'hold',
        FAR,
        String(PORT_ECHO),
        `--connections=${HELD_BY_ONE}`,
        `--interval=${times.seconds}`,
      ]
      const loads = SOURCES.map(source =>
        runPeer(atEnd(place, 'near'), 'tcp-load', [...args, `--source=${source}`], {
          ...times,
          warmupSeconds: 0,
        }),
      )
      // Opening takes a few seconds, so sample the heap in the middle of the echo phase.
      const looking = delay(times.seconds * 500 + 15_000).then(() => node.heap('collected'))
      const [full, ...told] = await Promise.all([looking, ...loads])
      const sum = (name: string): number => told.reduce((all, each) => all + each[name]!, 0)
      return {
        held: sum('open'),
        'bytes a connection': (full.usedBytes - empty.usedBytes) / sum('open'),
        unanswered: sum('unanswered') + sum('lost'),
        'worst echo ms': Math.max(...told.map(each => each['worstMs']!)),
      }
    },
  }
}

/** Floods SYNs at the device's full rate while legitimate clients connect. */
export function floodArm(site: BenchSite): Arm {
  const { node, place } = makeNode(site, 'flood')
  manyPorts(place)
  const args = [FAR, String(PORT_DISCARD)]
  const look = async () => ({ rss: residentBytes(node.pid), tcp: await node.tcpCounters() })
  return {
    ...NODE,
    parts: [node],
    run: async ({ seconds, warmupSeconds, signal }) => {
      const flood = (floodSeconds: number) =>
        runPeer(atEnd(place, 'near'), 'syn-flood', args, { seconds: floodSeconds, warmupSeconds: 0, signal })
      // Warm up first, so that memory any load would touch is not charged to the flood.
      await flood(0.5)
      const before = await look()
      const floodSeconds = seconds + warmupSeconds + 2 * AROUND_SECONDS
      const flooding = flood(floodSeconds)
      await delay(AROUND_SECONDS * 1_000)
      const churn = ['churn', ...args, `--connections=${HONEST}`]
      const honest = await runPeer(place, 'tcp-load', churn, { seconds, warmupSeconds, signal })
      const sent = await flooding
      const after = await look()
      const counted = (name: string): number => (after.tcp[name] ?? 0) - (before.tcp[name] ?? 0)
      return {
        'SYNs sent/s': sent['perSecond']!,
        'SYNs taken/s': counted('syn-in') / floodSeconds,
        'cookies/s': counted('syn-cookies-sent') / floodSeconds,
        'honest connections/s': honest['perSecond']!,
        failed: honest['failed']!,
        'grown MB': (after.rss - before.rss) * 1e-6,
      }
    },
  }
}
