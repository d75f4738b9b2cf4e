/** Many connections: open and close rate, and behaviour under a SYN flood (RFC 4987). */

import { setTimeout as delay } from 'node:timers/promises'
import { setSysctl } from '../../../stack/host/sysctl.ts'
import { PORT_DISCARD } from '../end/services.ts'
import type { Arm } from '../harness/harness.ts'
import { residentBytes } from '../harness/heap.ts'
import { ensurePair, RIGHT_KERNEL } from '../harness/network.ts'
import { atEnd, FAR, type PeerSite, runPeer } from '../harness/peers.ts'
import type { BenchSite } from '../harness/site.ts'
import { deviceSite, makeNode, NODE, service, tunTcp } from './tcp-arms.ts'

/** Number of concurrent connections. */
const CONCURRENCY = 64
const LEGITIMATE_CLIENTS = 16
/** Seconds that the flood runs before the legitimate clients start and after they finish. */
const FLOOD_MARGIN_SECONDS = 1

/** Lets the kernel reuse the ports of connections that closed a second ago. */
export function enablePortReuse({ shim, namespace }: PeerSite): void {
  setSysctl(shim, namespace, 'net.ipv4.tcp_tw_reuse', 1)
  setSysctl(shim, namespace, 'net.ipv4.tcp_max_tw_buckets', 1_000)
  setSysctl(shim, namespace, 'net.ipv4.ip_local_port_range', '1024 65000')
}

/** Opens and closes connections to the discard service of C, the node or the kernel. */
export function churnArm(site: BenchSite, name: 'ceiling' | 'node' | 'kernel'): Arm {
  const churn = (peerSite: PeerSite, address: string): Arm['run'] => {
    enablePortReuse(peerSite)
    const args = ['churn', address, String(PORT_DISCARD), `--connections=${CONCURRENCY}`]
    return async times => {
      const reported = await runPeer(atEnd(peerSite, 'near'), 'tcp-load', args, times)
      return { 'connections/s': reported['perSecond']!, failed: reported['failed']! }
    }
  }
  if (name === 'ceiling') {
    const peerSite = deviceSite(site, 'churnceiling')
    return { name, title: 'C on a TUN device', parts: [tunTcp(site, peerSite)], run: churn(peerSite, FAR) }
  }
  if (name === 'node') {
    const { node, peerSite } = makeNode(site, 'churn')
    return { ...NODE, parts: [node], run: churn(peerSite, FAR) }
  }
  const { left, right } = ensurePair(site, 'churn')
  const parts = [service(right, 'sink', RIGHT_KERNEL, PORT_DISCARD)]
  return { name, title: 'kernel sockets over veth', parts, run: churn(left, RIGHT_KERNEL) }
}

/** Floods SYNs at the device's full rate while legitimate clients connect. */
export function floodArm(site: BenchSite): Arm {
  const { node, peerSite } = makeNode(site, 'flood')
  enablePortReuse(peerSite)
  const args = [FAR, String(PORT_DISCARD)]
  const poll = async () => ({ rss: residentBytes(node.pid), tcp: await node.tcpCounters() })
  return {
    ...NODE,
    parts: [node],
    run: async ({ seconds, warmupSeconds, signal }) => {
      const flood = (floodSeconds: number) =>
        runPeer(atEnd(peerSite, 'near'), 'syn-flood', args, {
          seconds: floodSeconds,
          warmupSeconds: 0,
          signal,
        })
      // Warm up first, so that memory any load would touch is not charged to the flood.
      await flood(0.5)
      const before = await poll()
      const floodSeconds = seconds + warmupSeconds + 2 * FLOOD_MARGIN_SECONDS
      const flooding = flood(floodSeconds)
      await delay(FLOOD_MARGIN_SECONDS * 1_000)
      const churn = ['churn', ...args, `--connections=${LEGITIMATE_CLIENTS}`]
      const honest = await runPeer(peerSite, 'tcp-load', churn, { seconds, warmupSeconds, signal })
      const sent = await flooding
      const after = await poll()
      const delta = (name: string): number => (after.tcp[name] ?? 0) - (before.tcp[name] ?? 0)
      return {
        'SYNs sent/s': sent['perSecond']!,
        'SYNs taken/s': delta('syn-in') / floodSeconds,
        'cookies/s': delta('syn-cookies-sent') / floodSeconds,
        'honest connections/s': honest['perSecond']!,
        'honest connections': honest['connections']!,
        failed: honest['failed']!,
        'grown MB': (after.rss - before.rss) * 1e-6,
      }
    },
  }
}
